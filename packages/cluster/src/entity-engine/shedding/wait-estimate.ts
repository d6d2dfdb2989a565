// Estimates the wait in a queue from its length and its recent service rate (Little's law). It takes constant space,
// and reads no clock. Rejected asks don't affect it.

import { QueueAges } from '@actor/core/internal';

/** A queue with fewer items never counts as long, so that there is always work to do and to measure. */
const lengthMin = 4;
/** A queue counts as long only once its items have really waited for this fraction of the wait limit. */
const waitedFractionMin = 1 / 16;
/** The time constant of the service rate. A longer one would hide that a store has become slow. */
const rateWindowMs = 1_000;
/** The time constant with which the recent wait decays while no item is served. It must outlast a slow handler. */
const fadeWindowMs = 3_000;
/** The number of items over which the recent wait is averaged. */
const recentCount = 4;

export class WaitEstimate extends QueueAges {
  /** The number of items that will queue again once they have been served. */
  returningCount = 0;
  /** The number of items that no ask has joined, such as writes for tells. Abandoned asks are not among them. */
  backgroundCount = 0;
  #lastServedMs = -Infinity;
  /** The number of served items and the time taken to serve them. Both decay exponentially, up to `#lastServedMs`. */
  #servedCount = 0;
  #busyMs = 0;
  /** The longest recent service time. It is excluded from `#busyMs`, because it may be an outlier. */
  #longestStepMs = 0;
  #recentWaitMs = 0;

  /** @param isFinished - false if the item has left while its work goes on, so that only its wait counts */
  noteServed(arrivalMs: number, nowMs: number, isFinished = true): void {
    const weight = Math.exp((this.#lastServedMs - nowMs) / rateWindowMs);
    const count = this.#servedCount * weight;
    this.#recentWaitMs += (nowMs - arrivalMs - this.#recentWaitMs) / Math.min(count + 1, recentCount);
    // The rate must measure capacity, not load. So leave out idle time, and weight each sample by the queue's length.
    const share = this.length + 1;
    this.#servedCount = isFinished ? count + share : count;
    const stepMs = share * (nowMs - Math.max(arrivalMs, this.#lastServedMs));
    const longestMs = this.#longestStepMs * weight;
    this.#busyMs = this.#busyMs * weight + Math.min(stepMs, longestMs);
    this.#longestStepMs = Math.max(stepMs, longestMs);
    this.#lastServedMs = nowMs;
  }

  /** Returns the mean wait of the last items. It fades to 0 while none is served. */
  recentWaitMs(nowMs: number): number {
    return (
      this.#recentWaitMs * Math.min(1, recentCount * Math.exp((this.#lastServedMs - nowMs) / fadeWindowMs))
    );
  }

  /** Returns true if a new item would wait for longer than `waitMs`, behind the queue and `extraCount` more items. */
  isLongerThan(waitMs: number, nowMs: number, extraCount = 0): boolean {
    if (this.length < lengthMin) return false;
    // Require that served items have really waited. Stuck items delay nothing if the others overtake them. And if no
    // item is served at all, a handler hangs, which shedding would hide.
    const recentMs = this.recentWaitMs(nowMs);
    // Require the same of the queued items: a store that batches or works in parallel may absorb a fresh burst.
    const waitedMs = Math.min(recentMs, this.meanAgeMs(nowMs));
    if (recentMs <= waitMs && waitedMs <= waitMs * waitedFractionMin) return false;
    // Ignore the longest service time, which may be a single pause or slow handler, unless the waits are already long.
    const longestStepMs = recentMs > waitMs / 2 ? this.#longestStepMs : 0;
    return (this.length + extraCount) * (this.#busyMs + longestStepMs) > waitMs * this.#servedCount;
  }
}
