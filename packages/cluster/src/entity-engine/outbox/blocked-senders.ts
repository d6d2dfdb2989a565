// Tracks the senders whose oldest message in one queue must wait, so that they cost the other senders little.
//
// The inbox reads a queue in passes. Each pass retries a few of these senders, and skips the rest by name. Skipping all
// messages of a sender never changes their order, so the names are only a cache. A cursor would be cheaper, but is
// unsafe: in a store with concurrent writes, a message can appear behind it.

/** The number of blocked senders at which an inbox reads no further, because each read names them all. */
export const blockedSendersMax = 20_000;
/** The limits for the failed retries of one pass. The pass then continues with the other senders. */
const failedRetriesMax = 100;
const failedRetriesMaxMs = 1_000;
/** One read finds this many blocked senders, so they needn't be remembered. */
const fewSendersMax = 100;
/** The interval at which the senders are found again, because an operator may have made their messages due. */
const refreshIntervalMs = 30_000;
/** The shortest pause between two passes over many senders, unless a retry is overdue. */
const passPauseMs = 1_000;
/** The due time of a retry for which the last pass had no room. */
const deferredMs = 0;

export class BlockedSenders {
  /** The wall-clock time of each sender's next attempt. It is infinite if the message needs a newer application version. */
  readonly #dueMsBySender = new Map<string, number>();
  #refreshedAtMs = -Infinity;
  #failedRetries = 0;
  #failedRetriesMs = 0;

  /** Starts a pass. Releases the senders whose turn it is, and returns the others. */
  startPass(wallMs: number, monotonicMs: number): Set<string> {
    const all = this.#dueMsBySender;
    this.#failedRetries = this.#failedRetriesMs = 0;
    if (all.size === 0) {
      this.#refreshedAtMs = monotonicMs;
      return new Set();
    }
    if (all.size <= fewSendersMax || monotonicMs - this.#refreshedAtMs > refreshIntervalMs) {
      this.#refreshedAtMs = monotonicMs;
      for (const [sender, dueMs] of all) if (dueMs > wallMs) all.delete(sender);
    }
    const due = [...all].filter(([, dueMs]) => dueMs <= wallMs).sort(([, a], [, b]) => a - b);
    // A pass follows the order of the queue, so the senders at its front would take the turn of the deferred ones again.
    const deferred = due.filter(([, dueMs]) => dueMs === deferredMs);
    for (const [sender] of (deferred.length > 0 ? deferred : due).slice(0, failedRetriesMax))
      all.delete(sender);
    return new Set(all.keys());
  }

  /** False once the failed retries have used up their share of this pass. */
  get mayRetry(): boolean {
    return this.#failedRetries < failedRetriesMax && this.#failedRetriesMs < failedRetriesMaxMs;
  }

  recordFailedRetry(tookMs: number): void {
    this.#failedRetries += 1;
    this.#failedRetriesMs += tookMs;
  }

  /** Blocks a sender until a wall-clock time, or without one, until a later pass has room for its retry. */
  block(sender: string, dueMs: number = deferredMs): void {
    this.#dueMsBySender.set(sender, dueMs);
  }

  /** Returns the time until the next pass, or Infinity if no sender waits for a time. */
  waitMs(wallMs: number): number {
    let waitMs = Infinity;
    for (const dueMs of this.#dueMsBySender.values()) waitMs = Math.min(waitMs, dueMs - wallMs);
    if (waitMs <= 0) return 0;
    return this.#dueMsBySender.size > fewSendersMax ? Math.max(waitMs, passPauseMs) : waitMs;
  }
}
