// Tracks the runs of one workflow that are working or waiting for an entity's reply, and not for a time or a message.
// An overloaded node accepts only as much new work as they leave room for.

import type { Runtime } from '@actor/core';
import { QueueEstimate } from '@actor/core/internal';

/** Runs end in bursts, because they share writes. */
const rateWindowMs = 3_000;

export class BusyRuns {
  readonly queue: QueueEstimate = new QueueEstimate(rateWindowMs);
  readonly #runtime: Runtime;
  readonly #sinceMsById = new Map<string, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  has(id: string): boolean {
    return this.#sinceMsById.has(id);
  }

  update(id: string, isBusy: boolean): void {
    if (isBusy === this.has(id)) return;
    const [sinceMs, nowMs] = [this.#sinceMsById.get(id), this.#runtime.monotonicMs()];
    if (sinceMs === undefined) {
      this.#sinceMsById.set(id, nowMs);
      this.queue.add(nowMs);
    } else {
      this.#sinceMsById.delete(id);
      this.queue.remove(sinceMs);
      this.queue.noteServed(sinceMs, nowMs);
    }
  }
}
