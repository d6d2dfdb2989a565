// Decides which asks the entities of a node reject as overload. An ask waits in two queues: behind the other asks
// of its entity, and behind the other entities of the node. Once a caller has timed out because of one, new asks are
// admitted only while it is short. They are rejected before any load or read. `RunOverloads` does the same for workflows.
//
// Tells, streams, outbox messages and reminders are never shed, so they get the capacity first.

import type { Runtime } from '@actor/core';
import { type Envelope, QueueEstimate } from '@actor/core/internal';
import { Backlog } from './backlog.ts';
import { Overload } from './overload.ts';
import { isFull, type QueueLimit } from './queue-limit.ts';
import { type LoopLoad, RunOverloads } from './run-overloads.ts';
import { type Ask, type AskKind, Ticket, type TicketIssuer } from './ticket.ts';

/** See `EntityTypeHooks`. */
interface SheddingHooks {
  readonly isNewWork?: ((message: string, payload: unknown, id: string) => boolean) | undefined;
  readonly resultWaitMs?: ((message: string, payload: unknown) => number | undefined) | undefined;
  readonly runQueue?: QueueEstimate | undefined;
}

/** The entity that an ask is for. */
interface Receiver {
  readonly entityId: string;
  readonly backlog: Backlog;
  /** The time since which calls of workflow runs have been waiting in its inbox, if there are any. */
  readonly callsWaitSinceMs?: number | undefined;
}

const entityLimit: QueueLimit = { waitFraction: 0.2, lengthMin: 2 };
const nodeLimit: QueueLimit = { waitFraction: 0.3, lengthMin: 8 };
/** The part of its timeout after which an admitted ask is not started, which clears the queue that has caused an overload. */
const lateFractions: Record<AskKind, number> = {
  new: 0.5,
  nested: 0.8,
  accepted: Infinity,
  result: Infinity,
};

export class LoadShedder implements TicketIssuer {
  readonly runtime: Runtime;
  readonly #nodeQueue = new QueueEstimate();
  readonly #nodeOverload = new Overload();
  readonly #runOverloads: RunOverloads;

  constructor(runtime: Runtime, loop: LoopLoad | undefined) {
    this.runtime = runtime;
    this.#runOverloads = new RunOverloads(this.#nodeQueue, loop);
  }

  createBacklog(): Backlog {
    return new Backlog(this.#nodeQueue, this.runtime);
  }

  /** Returns false if the message must be rejected. */
  admit(
    { method: { name }, payload, reply }: Envelope,
    entity: Receiver,
    hooks: SheddingHooks | undefined,
    nowMs: number,
  ): boolean {
    // A delivery from a store takes no ticket, and an ask that is routed again already has one.
    if (reply?.kind !== 'ask' || !('ticket' in reply) || reply.ticket !== undefined || reply.closed)
      return true;
    // The library's own requests have a "$".
    const isViewRead = name.endsWith('$get');
    if (!isViewRead && name.includes('$')) return true;
    const backlog = isViewRead ? (entity.backlog.viewReads ??= this.createBacklog()) : entity.backlog;
    const runQueue = isViewRead ? undefined : hooks?.runQueue;
    const resultWaitMs = hooks?.resultWaitMs?.(name, payload);
    const timeoutMs = resultWaitMs ?? reply.deadlineMs - nowMs;
    let kind: AskKind = reply.cause === undefined ? 'new' : 'nested';
    if (hooks?.isNewWork?.(name, payload, entity.entityId) === false)
      kind = resultWaitMs === undefined ? 'accepted' : 'result';
    const ask = { backlog, kind, arrivalMs: nowMs, timeoutMs, runQueue };
    if (kind === 'new') {
      if (this.#sheds(ask, isViewRead ? undefined : entity.callsWaitSinceMs)) return false;
      backlog.startTimeoutMs = timeoutMs;
    }
    reply.ticket = new Ticket(this, reply, ask);
    return true;
  }

  isTooLate({ backlog, kind, arrivalMs, timeoutMs }: Ticket): boolean {
    const overload =
      backlog.overload?.affects(timeoutMs, arrivalMs) === true ? backlog.overload : this.#nodeOverload;
    // The first check saves reading the clock.
    if (!overload.affects(timeoutMs, arrivalMs)) return false;
    const nowMs = this.runtime.monotonicMs();
    const isLate = overload.affects(timeoutMs, nowMs) && nowMs - arrivalMs > timeoutMs * lateFractions[kind];
    if (isLate) overload.prolong(nowMs);
    return isLate;
  }

  noteTimeout({ backlog, kind, arrivalMs, timeoutMs, runQueue, isInBacklog }: Ticket, nowMs: number): void {
    // A queue that has stopped moving has a handler that hangs or a store that is down. Shedding would hide that cause.
    const isCause = (queue: QueueEstimate, limit: QueueLimit, passes = 1): boolean =>
      queue.lastServedMs > (arrivalMs + nowMs) / 2 && isFull(queue, limit, timeoutMs / passes, nowMs);
    if (runQueue !== undefined && kind !== 'accepted')
      this.#runOverloads.noteTimeout(runQueue, Math.max(timeoutMs, backlog.startTimeoutMs), nowMs);
    if (isInBacklog && kind !== 'result') {
      if (isCause(backlog.asks, entityLimit))
        (backlog.overload ??= new Overload()).noteTimeout(timeoutMs, nowMs);
      if (isCause(this.#nodeQueue, nodeLimit, passesOf(backlog)))
        this.#nodeOverload.noteTimeout(timeoutMs, nowMs);
    }
  }

  /** Returns true if a queue has no room for a new ask. It checks all of them, because each prolongs its own overload. */
  #sheds(ask: Ask, callsWaitSinceMs: number | undefined): boolean {
    const { backlog, arrivalMs: nowMs, timeoutMs } = ask;
    const isEntityFull =
      backlog.overload?.affects(timeoutMs, nowMs) === true &&
      isFull(backlog.asks, entityLimit, timeoutMs, nowMs);
    if (isEntityFull) backlog.overload?.prolong(nowMs);
    const isNodeFull =
      this.#nodeOverload.affects(timeoutMs, nowMs) &&
      isFull(this.#nodeQueue, nodeLimit, timeoutMs / passesOf(backlog), nowMs);
    if (isNodeFull) this.#nodeOverload.prolong(nowMs);
    return this.#runOverloads.sheds(ask, callsWaitSinceMs) || isEntityFull || isNodeFull;
  }
}

/** An ask behind others of its entity passes the node's queue at least twice. */
const passesOf = ({ asks }: Backlog): number => (asks.length > 0 ? 2 : 1);
