// Times the next sweep of the deduplication keys of deleted entities. The keys expire by the wall clock, so a sweep is
// also due once that clock has jumped past its time.

import type { Runtime, Timer } from '@actor/core';
import { keyRetentionMs } from './deleted-keys.ts';

const clockCheckMs = 10_000;

export class SweepTimer {
  readonly #runtime: Runtime;
  readonly #sweep: () => void;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(runtime: Runtime, sweep: () => void) {
    this.#runtime = runtime;
    this.#sweep = sweep;
  }

  /** Schedules a sweep for when the keys that exist now have expired, unless one is already scheduled. */
  schedule(): void {
    if (this.#timer === undefined && !this.#isStopped)
      this.#wait(this.#runtime.wallMs() + keyRetentionMs, keyRetentionMs / clockCheckMs);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** @param checksLeft - Limits the wait if the wall clock is set back. */
  #wait(dueMs: number, checksLeft: number): void {
    this.#timer = this.#runtime.after(clockCheckMs, () => {
      if (checksLeft > 1 && this.#runtime.wallMs() < dueMs) return this.#wait(dueMs, checksLeft - 1);
      this.#timer = undefined;
      this.#sweep();
    });
  }
}
