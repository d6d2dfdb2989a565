// Decides which asks a node rejects because workflow runs are behind. The calls of accepted runs are never rejected, so
// the node makes room for them by rejecting new runs, and the asks that compete with those calls.
//
// An overload lasts while runs wait for longer than the timeout that has started it, or admitted work finds them behind.
// If it only rejects callers who might have been answered in time, it ends.

import type { QueueEstimate } from '@actor/core/internal';
import type { Ask } from './ask.ts';
import { Overload } from './overload.ts';
import type { WaitEstimate } from './wait-estimate.ts';

interface RunLimit {
  /** The longest wait, as a part of the ask's timeout. */
  readonly waitFraction: number;
  /** A shorter queue always has room, so that there is work to do while the store is being read or written. */
  readonly lengthMin: number;
}

/** A run passes the node's queue many times, so even a short one delays it. */
const nodeWaitFraction = 0.04;
/** After a wave of runs has ended, their rate is overestimated by up to a factor of two. */
const runLimit: RunLimit = { waitFraction: 0.3, lengthMin: 6 };
/** The start of a run is shed last, because the asks that have prepared it would be wasted. */
const runLimitForStarts: RunLimit = { waitFraction: 0.4, lengthMin: 8 };
const inboxWaitFraction = 0.15;
/** Longer timeouts get no longer queues, because the runs would then end in waves that are too far apart to measure. */
const timeoutMaxMs = 5_000;
/** An overload must outlast the gaps between waves of runs. */
const quietMs = 10_000;
/** Runs and calls that have waited for less than this part of an admitted ask's timeout don't prolong an overload. */
const caughtUpFraction = 0.05;
const saturatedLoad = 0.75;

/** The recent utilization of the node's event loop, from 0 to 1. */
interface LoopLoad {
  readonly load: number;
}

export class RunOverloads {
  readonly #overloads = new Map<QueueEstimate, Overload>();
  readonly #nodeQueues: WaitEstimate[] = [];
  readonly #loop: LoopLoad | undefined;

  constructor(loop: LoopLoad | undefined) {
    this.#loop = loop;
  }

  /** Adds the node's queue as one entity type measures it. */
  addNodeQueue(queue: WaitEstimate): void {
    this.#nodeQueues.push(queue);
  }

  /** Starts an overload if the runs are behind. A caller also times out if its run sleeps or waits for a message. */
  noteTimeout(runs: QueueEstimate, timeoutMs: number, nowMs: number): void {
    if (!hasWaited(runs, timeoutMs * inboxWaitFraction, nowMs)) return;
    const overload = this.#overloads.get(runs) ?? new Overload(quietMs);
    this.#overloads.set(runs, overload);
    overload.noteTimeout(timeoutMs, nowMs);
  }

  /** @param callsWaitSinceMs - the time since which calls of runs have been waiting in the inbox of the ask's entity */
  sheds({ timeoutMs, runQueue }: Ask, nowMs: number, callsWaitSinceMs: number = nowMs): boolean {
    const cappedMs = Math.min(timeoutMs, timeoutMaxMs);
    const inboxWaitMs = nowMs - callsWaitSinceMs;
    for (const [runs, overload] of this.#overloads) {
      // The runs of waiting calls may be on other nodes, or passivated.
      const haveWaited = (waitMs: number): boolean => inboxWaitMs > waitMs || hasWaited(runs, waitMs, nowMs);
      overload.noteQueue(overload.timeoutMs > 0 && haveWaited(overload.timeoutMs), nowMs);
      if (!overload.affects(timeoutMs)) continue;
      if (inboxWaitMs > cappedMs * inboxWaitFraction) return true;
      const { lengthMin, waitFraction } = runs === runQueue ? runLimitForStarts : runLimit;
      const isFull = runs.length >= lengthMin && runs.isLongerThan(cappedMs * waitFraction, nowMs);
      if (isFull && this.#isBusy(cappedMs, nowMs)) return true;
      const joinsRuns = runs === runQueue || inboxWaitMs > 0;
      overload.noteQueue(joinsRuns && haveWaited(cappedMs * caughtUpFraction), nowMs);
    }
    return false;
  }

  /** On a node with capacity to spare, runs are slow because of their own steps. */
  #isBusy(timeoutMs: number, nowMs: number): boolean {
    const isSaturated = (this.#loop?.load ?? 0) > saturatedLoad;
    return (
      isSaturated || this.#nodeQueues.some((queue) => queue.isLongerThan(timeoutMs * nodeWaitFraction, nowMs))
    );
  }
}

const hasWaited = (runs: QueueEstimate, waitMs: number, nowMs: number): boolean =>
  runs.length >= runLimit.lengthMin && runs.meanAgeMs(nowMs) >= waitMs;
