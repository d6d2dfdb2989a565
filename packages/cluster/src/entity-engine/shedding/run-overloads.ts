// Decides which asks a node rejects because workflow runs are behind. The calls of accepted runs are never rejected, so
// the node makes room for them by rejecting new runs, and the asks that compete with those calls.
//
// An overload starts when a caller times out while runs are behind. It is prolonged while runs wait longer than that
// caller's timeout, or while admitted asks queue behind delayed runs or their calls. Rejections don't prolong it,
// because the rejected callers might have been answered in time.

import type { QueueEstimate } from '@actor/core/internal';
import type { Ask } from './ask.ts';
import { Overload } from './overload.ts';
import type { WaitEstimate } from './wait-estimate.ts';

interface RunLimit {
  /** The longest estimated wait in the queue of runs, as a fraction of the ask's timeout. */
  readonly waitFraction: number;
  /** A shorter queue always has room, so that there is work to do while the store is being read or written. */
  readonly lengthMin: number;
}

/**
 * The node is busy if the wait in its queue exceeds this fraction of a timeout. The fraction is small, because a run
 * waits in that queue many times.
 */
const nodeWaitFraction = 0.04;
/** The limit for asks that start no run. It is low, because a burst of finished runs can double the estimated rate. */
const runLimit: RunLimit = { waitFraction: 0.3, lengthMin: 6 };
/** The limit for asks that start a run. It is higher, because rejecting a start wastes the asks that prepared it. */
const runLimitForStarts: RunLimit = { waitFraction: 0.4, lengthMin: 8 };
const inboxWaitFraction = 0.15;
/**
 * The cap on the timeout from which the limits are computed. With longer queues, runs would finish in bursts that are
 * too far apart to measure their rate.
 */
const timeoutMaxMs = 5_000;
/** How long runs must keep up for an overload to end. It must exceed the gaps between bursts of runs. */
const quietMs = 10_000;
/** An admitted ask prolongs an overload only if runs or their calls have waited for this fraction of its timeout. */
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

  /** Starts an overload only if the runs are behind, because a caller also times out while its run sleeps or waits. */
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
      // Check the inbox too: its calls may come from runs that `runs` omits, because they are remote or passivated.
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

  /** Returns true if the event loop or a store is a bottleneck. Otherwise shedding would not make the runs faster. */
  #isBusy(timeoutMs: number, nowMs: number): boolean {
    const isSaturated = (this.#loop?.load ?? 0) > saturatedLoad;
    return (
      isSaturated || this.#nodeQueues.some((queue) => queue.isLongerThan(timeoutMs * nodeWaitFraction, nowMs))
    );
  }
}

const hasWaited = (runs: QueueEstimate, waitMs: number, nowMs: number): boolean =>
  runs.length >= runLimit.lengthMin && runs.meanAgeMs(nowMs) >= waitMs;
