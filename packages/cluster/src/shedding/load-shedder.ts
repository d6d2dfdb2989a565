// Decides which asks the entities of a node reject as overload. There are four queues: an entity's asks, the entities
// that wait for the node, a workflow's busy runs, and the calls of runs in an entity's inbox. Once a caller has timed
// out because of one, new asks are admitted only while it is short. They are rejected before any load or read.
//
// Tells, streams, outbox messages and reminders are never shed, so they get the capacity first.

import type { Runtime } from '@actor/core';
import { type Envelope, QueueEstimate } from '@actor/core/internal';
import { Backlog } from './backlog.ts';
import { LoopSaturation } from './loop-saturation.ts';
import { Overload } from './overload.ts';
import { type Ask, type AskKind, Ticket, type TicketIssuer } from './ticket.ts';

/** See `EntityTypeHooks`. */
export interface SheddingHooks {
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

interface QueueLimit {
  /** The longest wait, as a part of the ask's timeout. */
  readonly waitFraction: number;
  /** A shorter queue always has room, so that there is work to do while the store is being read or written. */
  readonly lengthMin: number;
}

const entityLimit: QueueLimit = { waitFraction: 0.2, lengthMin: 2 };
const nodeLimit: QueueLimit = { waitFraction: 0.3, lengthMin: 8 };
/** A run passes the node's queue many times, so a far shorter one delays it. */
const nodeLimitForRuns: QueueLimit = { waitFraction: 0.04, lengthMin: 3 };
/** After a wave of runs has ended, their rate is overestimated by up to a factor of two. */
const runLimit: QueueLimit = { waitFraction: 0.3, lengthMin: 6 };
/** The start of a run is shed last, because the asks that have prepared it would be wasted. */
const runLimitForStarts: QueueLimit = { waitFraction: 0.4, lengthMin: 8 };
const inboxWaitFraction = 0.15;
/** Runs arrive and end in waves, and their overload must outlast the gaps. */
const runQuietMs = 10_000;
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
  readonly #runOverloads = new Map<QueueEstimate, Overload>();
  readonly #loop: LoopSaturation;

  constructor(runtime: Runtime) {
    this.runtime = runtime;
    this.#loop = new LoopSaturation(runtime);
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
    this.#loop.sample(nowMs);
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
    if (runQueue !== undefined && kind !== 'accepted') {
      const waitedMs = Math.max(timeoutMs, backlog.startTimeoutMs);
      const overload = this.#runOverloads.get(runQueue) ?? new Overload(runQuietMs);
      this.#runOverloads.set(runQueue, overload);
      overload.noteTimeout(waitedMs, nowMs);
    }
    if (isInBacklog && kind !== 'result') {
      if (isCause(backlog.asks, entityLimit))
        (backlog.overload ??= new Overload()).noteTimeout(timeoutMs, nowMs);
      if (isCause(this.#nodeQueue, nodeLimit, passesOf(backlog)))
        this.#nodeOverload.noteTimeout(timeoutMs, nowMs);
    }
  }

  /** Returns true if a queue has no room for a new ask. It checks all of them, because each prolongs its own overload. */
  #sheds({ backlog, arrivalMs: nowMs, timeoutMs, runQueue }: Ask, callsWaitSinceMs = nowMs): boolean {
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
    for (const [runs, overload] of this.#runOverloads) {
      if (!overload.affects(timeoutMs, nowMs)) continue;
      // On a node with capacity to spare, runs are slow because of their own steps.
      const isBusy = this.#loop.isSaturated || isFull(node, nodeLimitForRuns, timeoutMs, nowMs);
      // Another node may be the one that sheds, until the busiest entity is on this one.
      if (runs.length >= runLimit.lengthMin) overload.prolong(nowMs);
      if (
        nowMs - callsWaitSinceMs > timeoutMs * inboxWaitFraction ||
        (isBusy && isFull(runs, runs === runQueue ? runLimitForStarts : runLimit, timeoutMs, nowMs))
      )
        full.push(overload);
    }
    for (const overload of full) overload.prolong(nowMs);
    return full.length > 0;
  }
}

/** An ask behind others of its entity passes the node's queue at least twice. */
const passesOf = ({ asks }: Backlog): number => (asks.length > 0 ? 2 : 1);

const isFull = (queue: QueueEstimate, limit: QueueLimit, timeoutMs: number, nowMs: number): boolean =>
  queue.length >= limit.lengthMin && queue.isLongerThan(timeoutMs * limit.waitFraction, nowMs);
