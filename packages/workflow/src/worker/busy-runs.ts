// Tracks the runs of one workflow that are working or waiting for an entity's reply, and not for a time or a message.
// An overloaded node accepts only as much new work as they leave room for.

import type { Runtime } from '@actor/core';
import { QueueEstimate } from '@actor/core/internal';

/** Runs end in bursts, because they share writes. */
const rateWindowMs = 3_000;

export class BusyRuns {
  readonly queue: QueueEstimate = new QueueEstimate(rateWindowMs);
  readonly #runtime: Runtime;
  readonly #runsById = new Map<string, { readonly sinceMs: number; runningSteps: number }>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  has(id: string): boolean {
    return this.#runsById.has(id);
  }

  update(id: string, isBusy: boolean): void {
    if (isBusy === this.has(id)) return;
    const [run, nowMs] = [this.#runsById.get(id), this.#runtime.monotonicMs()];
    if (run === undefined) {
      this.#runsById.set(id, { sinceMs: nowMs, runningSteps: 0 });
      this.queue.add(nowMs);
    } else {
      this.#runsById.delete(id);
      if (run.runningSteps === 0) this.queue.remove(run.sinceMs);
      this.queue.noteServed(run.sinceMs, nowMs);
    }
  }

  /**
   * Takes a run out of the queue until the returned function is called. A run that awaits its own step doesn't wait
   * for the node, so rejecting other work would not make it faster.
   */
  beginStep(id: string): (() => void) | undefined {
    const run = this.#runsById.get(id);
    if (run === undefined) return undefined;
    if (run.runningSteps === 0) this.queue.remove(run.sinceMs);
    run.runningSteps += 1;
    return () => {
      run.runningSteps -= 1;
      if (run.runningSteps === 0 && this.#runsById.get(id) === run) this.queue.add(run.sinceMs);
    };
  }
}
