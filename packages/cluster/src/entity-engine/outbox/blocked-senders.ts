// Tracks the blocked senders of one queue, so that they don't delay the others. A sender is blocked while its oldest
// message must wait, because its messages are delivered in order.
//
// A pass is one read through the queue by the inbox. Each pass retries a few blocked senders, and tells the store to
// skip the rest. It is safe to forget a sender, because the next pass finds its waiting message again. A cursor would
// be cheaper than a list of senders, but a concurrent write can insert a message before the cursor.

/** The number of blocked senders at which an inbox reads no further, because each read names them all. */
export const blockedSendersMax = 20_000;
/** The limits for the failed retries of one pass. The pass then continues with the other senders. */
const failedRetriesMax = 100;
const failedRetriesMaxMs = 1_000;
/** Up to this many blocked senders are forgotten before each pass, because one read finds them all again. */
const fewSendersMax = 100;
/** How often a larger number of senders is forgotten, because an operator may have made their messages due. */
const refreshIntervalMs = 30_000;
/** The shortest pause between two passes over many senders, unless a retry is overdue. */
const passPauseMs = 1_000;
/** The due time that marks a retry as deferred: it was due, but its pass had reached the limit of failed retries. */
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
    // Release the deferred senders alone. Otherwise the senders at the front of the queue would use up the retries of
    // each pass.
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

  /** Blocks a sender until the wall-clock time `dueMs`. Without a time, its retry is deferred to a later pass. */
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
