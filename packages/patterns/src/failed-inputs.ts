// Counts this node's queues whose next input can't start. Such a queue confirms that at each retry.

import type { Runtime } from '@actor/core';

/** A failure that no retry has confirmed for this long is dropped, because its queue may have moved. */
const failureKeepMs = 150_000;

export class FailedInputs {
  readonly #runtime: Runtime;
  /** The time of each key's last failure, oldest first. */
  readonly #failedMs = new Map<string, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  record(key: string, hasFailed: boolean): void {
    this.#failedMs.delete(key);
    if (hasFailed) this.#failedMs.set(key, this.#runtime.monotonicMs());
  }

  count(): number {
    for (const [key, atMs] of this.#failedMs) {
      if (atMs >= this.#runtime.monotonicMs() - failureKeepMs) break;
      this.#failedMs.delete(key);
    }
    return this.#failedMs.size;
  }
}
