// Groups the deletions of entities that expire in quick succession, so that the store can batch their loads and
// writes. Only the background deletion is delayed: a message for an expired entity checks the deadline itself.

import type { Runtime, Timer } from '@actor/core';

/** The longest time that a deletion waits for others. */
const groupDelayMs = 250;
/** The number of deletions in quick succession that start without waiting. */
const ungroupedMax = 10;

export class ExpiryGroups {
  readonly #runtime: Runtime;
  readonly #sizeMax: number;
  readonly #waiting: (() => void)[] = [];
  #timer: Timer | undefined;
  #lastJoinMs = -Infinity;
  /** The number of deletions since the last gap of `groupDelayMs`. */
  #streakLength = 0;

  constructor(runtime: Runtime, sizeMax: number) {
    this.#runtime = runtime;
    this.#sizeMax = sizeMax;
  }

  /** Returns a promise that resolves when a deletion may start, or undefined if it may start now. */
  join(): Promise<void> | undefined {
    const nowMs = this.#runtime.monotonicMs();
    this.#streakLength = nowMs - this.#lastJoinMs < groupDelayMs ? this.#streakLength + 1 : 1;
    this.#lastJoinMs = nowMs;
    if (this.#streakLength <= ungroupedMax) return undefined;
    return new Promise((resolve) => {
      if (this.#waiting.push(resolve) === this.#sizeMax) this.release();
      else this.#timer ??= this.#runtime.after(groupDelayMs, () => this.release());
    });
  }

  /** Lets the waiting deletions start. */
  release(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
