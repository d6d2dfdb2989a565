// Estimates the wait in a queue from its length and the rate at which it has recently moved (Little's law). It takes
// constant space, and reads no clock.

/** The time constant of the moving average of the rate. */
const rateWindowMs = 1_000;

export class QueueEstimate {
  length = 0;
  lastServedMs: number = -Infinity;
  #arrivalSumMs = 0;
  /** The served items, each weighted by its age at `lastServedMs`. */
  #recentlyServed = 0;

  add(arrivalMs: number): void {
    this.length += 1;
    this.#arrivalSumMs += arrivalMs;
  }

  remove(arrivalMs: number): void {
    this.length -= 1;
    this.#arrivalSumMs = this.length === 0 ? 0 : this.#arrivalSumMs - arrivalMs;
  }

  noteServed(nowMs: number): void {
    this.#recentlyServed = this.#servedPerWindow(nowMs) + 1;
    this.lastServedMs = nowMs;
  }

  /** Returns true if a new item would wait for longer than `waitMs`. */
  isLongerThan(waitMs: number, nowMs: number): boolean {
    // The rate of a queue that was short a moment ago is its load, and not its capacity.
    const hasWaited = nowMs - this.#arrivalSumMs / this.length > waitMs / 8;
    return hasWaited && this.length * rateWindowMs > this.#servedPerWindow(nowMs) * waitMs;
  }

  #servedPerWindow(nowMs: number): number {
    return this.#recentlyServed * Math.exp((this.lastServedMs - nowMs) / rateWindowMs);
  }
}
