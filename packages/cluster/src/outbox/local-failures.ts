// Remembers which outbox messages have failed on this node. Any other message that waits for a retry has failed on
// another node or before a restart. This node may run a fix, so it gives that message one extra attempt at once.

import type { Runtime } from '@actor/core';
import { attemptsMax, retryDelayMs } from './retry-policy.ts';

const messagesMax = 100_000;
/** This is twice the longest backoff, so the message is due by then. */
const rememberedForMs = retryDelayMs(attemptsMax);

export class LocalFailures {
  readonly #runtime: Runtime;
  /** The monotonic time of each message's last failure, oldest first. */
  readonly #failedAtMsById = new Map<string, number>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  add(id: string): void {
    this.#failedAtMsById.delete(id);
    if (this.#hasCapacity()) this.#failedAtMsById.set(id, this.#runtime.monotonicMs());
  }

  /** Returns true if the message has not failed here. Without capacity it returns false, or extra attempts would repeat. */
  allowsExtraAttempt(id: string): boolean {
    return !this.#failedAtMsById.has(id) && this.#hasCapacity();
  }

  #hasCapacity(): boolean {
    const expiredMs = this.#runtime.monotonicMs() - rememberedForMs;
    for (const [id, failedAtMs] of this.#failedAtMsById) {
      if (failedAtMs > expiredMs) break;
      this.#failedAtMsById.delete(id);
    }
    return this.#failedAtMsById.size < messagesMax;
  }
}
