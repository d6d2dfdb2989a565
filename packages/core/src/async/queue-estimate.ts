// Estimates the wait in a queue from its length and the rate at which it has recently moved (Little's law). It takes
// constant space, and reads no clock.

/** A queue counts as long only once its items have really waited for this part of the estimate. */
const waitedFractionMin = 1 / 8;

/** The length of a queue, and the mean age of its items. @experimental */
export class QueueAges {
  length = 0;
  #arrivalSumMs = 0;

  add(arrivalMs: number): void {
    this.length += 1;
    this.#arrivalSumMs += arrivalMs;
  }

  remove(arrivalMs: number): void {
    this.length -= 1;
    this.#arrivalSumMs = this.length === 0 ? 0 : this.#arrivalSumMs - arrivalMs;
  }

  /** Returns the mean time for which the items have been in the queue, which must not be empty. */
  meanAgeMs(nowMs: number): number {
    return nowMs - this.#arrivalSumMs / this.length;
  }
}

/** The length, rate and waits of one queue. @experimental */
export class QueueEstimate extends QueueAges {
  lastServedMs: number = -Infinity;
  readonly #windowMs: number;
  /** The number of served items and the sum of their waits, each weighted by its age at `lastServedMs`. */
  #servedCount = 0;
  #servedWaitMs = 0;

  /** @param windowMs - the time constant of the moving averages */
  constructor(windowMs = 1_000) {
    super();
    this.#windowMs = windowMs;
  }

  noteServed(arrivalMs: number, nowMs: number): void {
    const weight = this.#weightAt(nowMs);
    this.#servedCount = this.#servedCount * weight + 1;
    this.#servedWaitMs = this.#servedWaitMs * weight + nowMs - arrivalMs;
    this.lastServedMs = nowMs;
  }

  /** Returns true if a new item would wait for longer than `waitMs`. */
  isLongerThan(waitMs: number, nowMs: number): boolean {
    const weight = this.#weightAt(nowMs);
    const servedCount = this.#servedCount * weight;
    const waitedMs = Math.min(
      // The rate of a queue that was short a moment ago is its load, and not its capacity.
      this.meanAgeMs(nowMs),
      // Items that are stuck delay nothing if the others pass them quickly.
      (this.#servedWaitMs * weight) / Math.max(1, servedCount),
    );
    return waitedMs > waitMs * waitedFractionMin && this.length * this.#windowMs > servedCount * waitMs;
  }

  #weightAt(nowMs: number): number {
    return Math.exp((this.lastServedMs - nowMs) / this.#windowMs);
  }
}
