// Delays a run's write while the run reads a view, so that the write also stores the result and what follows from it.
// A function that awaits the end of a stream makes its next request a tick later, so the write also waits for that tick.
// Nothing is lost meanwhile, because no reply, call or step leaves the run before its write.

import type { Runtime, Timer } from '@actor/core';

/** The longest delay of one write, however many reads follow each other. */
const delayMaxMs = 250;

export class WriteDelay {
  readonly #runtime: Runtime;
  readonly #onElapsed: () => void;
  #timer: Timer | undefined;
  #hasElapsed = false;
  #tick: 'awaited' | 'passed' | undefined;

  constructor(runtime: Runtime, onElapsed: () => void) {
    this.#runtime = runtime;
    this.#onElapsed = onElapsed;
  }

  /** Returns true if the next write should still wait for one of these tasks, or for the function. The first such call starts the delay. */
  holdFor(
    executions: Iterable<{ readonly isRead: boolean }>,
    scheduler?: { readonly isIdle: boolean },
  ): boolean {
    if (scheduler?.isIdle === true && this.#tick !== 'passed') {
      if (this.#tick === undefined)
        this.#runtime.macrotask(() => {
          this.#tick &&= 'passed';
          this.#onElapsed();
        });
      this.#tick = 'awaited';
      return true;
    }
    if (![...executions].some(({ isRead }) => isRead)) return false;
    this.#timer ??= this.#runtime.after(delayMaxMs, () => {
      this.#hasElapsed = true;
      this.#onElapsed();
    });
    return !this.#hasElapsed;
  }

  /** Ends the delay, because the write has started or the run has stopped. */
  reset(): void {
    this.#timer?.cancel();
    this.#timer = this.#tick = undefined;
    this.#hasElapsed = false;
  }
}
