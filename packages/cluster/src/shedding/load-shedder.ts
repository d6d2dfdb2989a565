// Decides which asks the entities of a node reject as overload. There are three queues: an entity's asks, the entities
// that wait for the node, and the calls of workflow runs in an entity's inbox. Once a caller has timed out because of
// one, new asks are admitted only while that queue is short. They are rejected on arrival, before any load or read.
//
// Tells, streams, outbox messages and reminders are never shed, so they get the capacity first.

import type { Runtime } from '@actor/core';
import type { Envelope } from '@actor/core/internal';
import { Backlog } from './backlog.ts';
import { Overload } from './overload.ts';
import { QueueEstimate } from './queue-estimate.ts';
import { type AskKind, Ticket, type TicketIssuer } from './ticket.ts';

/** See `EntityTypeHooks`. */
export interface SheddingHooks {
  readonly isNewWork?: ((message: string, payload: unknown) => boolean) | undefined;
  readonly resultWaitMs?: ((message: string, payload: unknown) => number | undefined) | undefined;
}

/** The entity that an ask is for. */
interface Receiver {
  readonly backlog: Backlog;
  /** The time since which calls of workflow runs have been waiting in its inbox, if there are any. */
  readonly callsWaitSinceMs?: number | undefined;
}

interface QueueLimit {
  /** The longest wait, as a part of the ask's timeout. */
  readonly waitFraction: number;
  /** A shorter queue always has room, so that there is work to do while the store is being read or written. */
  readonly lengthMin: number;
}

const entityLimit: QueueLimit = { waitFraction: 0.2, lengthMin: 2 };
const nodeLimit: QueueLimit = { waitFraction: 0.3, lengthMin: 8 };
/** A workflow run passes the node's queue many times before its caller gets the result. */
const nodeLimitForRuns: QueueLimit = { waitFraction: 0.04, lengthMin: 3 };
/** The start of a run is shed last, because the asks that have prepared it would be wasted. */
const nodeLimitForStarts: QueueLimit = { waitFraction: 0.08, lengthMin: 8 };
const inboxWaitFraction = 0.1;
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
  readonly #nodeOverloadForRuns = new Overload();
  readonly #inboxOverload = new Overload();

  constructor(runtime: Runtime) {
    this.runtime = runtime;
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
    // The library's own requests have a "$". The read of a view bypasses the mailbox, and waits only for the node.
    const isViewRead = name.endsWith('$get');
    if (!isViewRead && name.includes('$')) return true;
    const receiver = isViewRead ? { backlog: this.createBacklog() } : entity;
    const resultWaitMs = hooks?.resultWaitMs?.(name, payload);
    const timeoutMs = resultWaitMs ?? reply.deadlineMs - nowMs;
    let kind: AskKind = reply.cause === undefined ? 'new' : 'nested';
    if (hooks?.isNewWork?.(name, payload) === false)
      kind = resultWaitMs === undefined ? 'accepted' : 'result';
    const runLimit = hooks?.resultWaitMs === undefined ? nodeLimitForRuns : nodeLimitForStarts;
    if (kind === 'new' && this.#sheds(receiver, runLimit, timeoutMs, nowMs)) return false;
    reply.ticket = new Ticket(this, reply, { backlog: receiver.backlog, kind, arrivalMs: nowMs, timeoutMs });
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

  noteTimeout({ backlog, kind, arrivalMs, timeoutMs, isInBacklog }: Ticket, nowMs: number): void {
    // A queue that has stopped moving has a handler that hangs or a store that is down. Shedding would hide that cause.
    const isCause = (queue: QueueEstimate, limit: QueueLimit, passes = 1): boolean =>
      queue.lastServedMs > (arrivalMs + nowMs) / 2 && isFull(queue, limit, timeoutMs / passes, nowMs);
    if (kind === 'result') {
      this.#inboxOverload.noteTimeout(timeoutMs, nowMs);
      if (isCause(this.#nodeQueue, nodeLimitForRuns)) this.#nodeOverloadForRuns.noteTimeout(timeoutMs, nowMs);
    } else if (isInBacklog) {
      if (isCause(backlog.asks, entityLimit))
        (backlog.overload ??= new Overload()).noteTimeout(timeoutMs, nowMs);
      if (isCause(this.#nodeQueue, nodeLimit, passesOf(backlog)))
        this.#nodeOverload.noteTimeout(timeoutMs, nowMs);
    }
  }

  /** Returns true if a queue has no room for a new ask. It checks all of them, because each prolongs its own overload. */
  #sheds(receiver: Receiver, runLimit: QueueLimit, timeoutMs: number, nowMs: number): boolean {
    const { backlog } = receiver;
    const node = this.#nodeQueue;
    const full: Overload[] = [];
    if (
      backlog.overload?.affects(timeoutMs, nowMs) === true &&
      isFull(backlog.asks, entityLimit, timeoutMs, nowMs)
    )
      full.push(backlog.overload);
    if (
      this.#nodeOverload.affects(timeoutMs, nowMs) &&
      isFull(node, nodeLimit, timeoutMs / passesOf(backlog), nowMs)
    )
      full.push(this.#nodeOverload);
    if (this.#nodeOverloadForRuns.affects(timeoutMs, nowMs) && isFull(node, runLimit, timeoutMs, nowMs))
      full.push(this.#nodeOverloadForRuns);
    if (
      this.#inboxOverload.affects(timeoutMs, nowMs) &&
      nowMs - (receiver.callsWaitSinceMs ?? nowMs) > timeoutMs * inboxWaitFraction
    )
      full.push(this.#inboxOverload);
    for (const overload of full) overload.prolong(nowMs);
    return full.length > 0;
  }
}

/** An ask behind others of its entity passes the node's queue at least twice. */
const passesOf = ({ asks }: Backlog): number => (asks.length > 0 ? 2 : 1);

const isFull = (queue: QueueEstimate, limit: QueueLimit, timeoutMs: number, nowMs: number): boolean =>
  queue.length >= limit.lengthMin && queue.isLongerThan(timeoutMs * limit.waitFraction, nowMs);
