// Decides which asks a node rejects because workflow runs are behind. The calls of accepted runs are never rejected, so
// the node makes room for them by rejecting new runs, and the asks that compete with those calls.

import type { QueueEstimate } from '@actor/core/internal';
import { Overload } from './overload.ts';
import { isFull, type QueueLimit } from './queue-limit.ts';
import type { Ask } from './ticket.ts';

/** A run passes the node's queue many times, so even a short one delays it. */
const nodeLimit: QueueLimit = { waitFraction: 0.04, lengthMin: 3 };
/** After a wave of runs has ended, their rate is overestimated by up to a factor of two. */
const runLimit: QueueLimit = { waitFraction: 0.3, lengthMin: 6 };
/** The start of a run is shed last, because the asks that have prepared it would be wasted. */
const runLimitForStarts: QueueLimit = { waitFraction: 0.4, lengthMin: 8 };
const inboxWaitFraction = 0.15;
/** Longer timeouts get no longer queues, because the runs would then end in waves that are too far apart to measure. */
const timeoutMaxMs = 5_000;
/** An overload must outlast the gaps between waves of runs. */
const quietMs = 10_000;
const saturatedLoad = 0.75;

/** The recent utilization of the node's event loop, from 0 to 1. */
export interface LoopLoad {
  readonly load: number;
}

export class RunOverloads {
  readonly #overloads = new Map<QueueEstimate, Overload>();
  readonly #nodeQueue: QueueEstimate;
  readonly #loop: LoopLoad | undefined;

  constructor(nodeQueue: QueueEstimate, loop: LoopLoad | undefined) {
    this.#nodeQueue = nodeQueue;
    this.#loop = loop;
  }

  /** Starts an overload if the runs are behind. A caller also times out if its run sleeps or waits for a message. */
  noteTimeout(runs: QueueEstimate, timeoutMs: number, nowMs: number): void {
    if (runs.length < runLimit.lengthMin || runs.meanAgeMs(nowMs) < timeoutMs * inboxWaitFraction) return;
    const overload = this.#overloads.get(runs) ?? new Overload(quietMs);
    this.#overloads.set(runs, overload);
    overload.noteTimeout(timeoutMs, nowMs);
  }

  /** @param callsWaitSinceMs - the time since which calls of runs have been waiting in the inbox of the ask's entity */
  sheds({ arrivalMs: nowMs, timeoutMs, runQueue }: Ask, callsWaitSinceMs: number = nowMs): boolean {
    const cappedMs = Math.min(timeoutMs, timeoutMaxMs);
    let isShed = false;
    for (const [runs, overload] of this.#overloads) {
      if (!overload.affects(timeoutMs, nowMs)) continue;
      // On a node with capacity to spare, runs are slow because of their own steps.
      const isBusy =
        (this.#loop?.load ?? 0) > saturatedLoad || isFull(this.#nodeQueue, nodeLimit, cappedMs, nowMs);
      const isBehind =
        nowMs - callsWaitSinceMs > cappedMs * inboxWaitFraction ||
        (isBusy && isFull(runs, runs === runQueue ? runLimitForStarts : runLimit, cappedMs, nowMs));
      // Another node may be the one that sheds, until the busiest entity is on this one.
      if (isBehind || runs.length >= runLimit.lengthMin) overload.prolong(nowMs);
      isShed ||= isBehind;
    }
    return isShed;
  }
}
