// Remembers which outbox messages have failed on this node. Any other message that waits for a retry has failed on
// another node or before a restart. This node may run newer code that fixes the failure, so it gives that message one
// extra attempt at once. An operator requests another extra attempt by moving the message's due time past the one
// that this node has stored.

import type { Runtime } from '@actor/core';
import type { QueuedMessage } from '@actor/core/plugin';
import { attemptsMax, retryDelayMs } from './retry-policy.ts';

const messagesMax = 100_000;
/** How long a failure is remembered. That is twice the longest backoff, so the regular retry is due by then. */
const rememberedForMs = retryDelayMs(attemptsMax);

/** Returns the due time that gives a waiting message one extra attempt. */
export const dueMsForExtraAttempt = (dueMs: number): number => dueMs + 1;

export class LocalFailures {
  readonly #runtime: Runtime;
  /** The monotonic time of each message's last failure and the due time that it has stored, oldest first. */
  readonly #failuresById = new Map<string, { readonly failedAtMs: number; readonly dueMs: number }>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  add(id: string, dueMs: number): void {
    this.#failuresById.delete(id);
    if (this.#hasCapacity()) this.#failuresById.set(id, { failedAtMs: this.#runtime.monotonicMs(), dueMs });
  }

  /**
   * Returns true if the message has not failed on this node, or if its due time was raised since. An unknown message
   * gets no extra attempt while the map is full, because its failure couldn't be recorded, and the attempt would
   * repeat.
   */
  allowsExtraAttempt({ id, dueMs }: Pick<QueuedMessage, 'id' | 'dueMs'>): boolean {
    const failure = this.#failuresById.get(id);
    return failure === undefined ? this.#hasCapacity() : dueMs >= dueMsForExtraAttempt(failure.dueMs);
  }

  #hasCapacity(): boolean {
    const expiredMs = this.#runtime.monotonicMs() - rememberedForMs;
    for (const [id, { failedAtMs }] of this.#failuresById) {
      if (failedAtMs > expiredMs) break;
      this.#failuresById.delete(id);
    }
    return this.#failuresById.size < messagesMax;
  }
}
