// Counts the items of a queue, and tracks how long they have been in it. It takes constant space, and reads no clock.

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
