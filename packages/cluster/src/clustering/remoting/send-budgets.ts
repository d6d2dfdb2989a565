// Counts what a session has queued for its peer, separately for each kind of traffic. A value is judged only by its own
// budget, so traffic that fills the send queue delays other traffic, but doesn't get it rejected or starve it.

/** The size from which the payload of a message counts as medium. */
export const mediumPayloadMinBytes: number = 8 * 1024;

/** The queued bytes of one kind of traffic. */
export class SendBudget {
  /** The bytes in the open batch and in the unacknowledged ones. */
  bytes = 0;
  /** The unacknowledged batches that hold some of those bytes. */
  frames = 0;
  /** The unsent bytes of large payloads, which are queued outside the batches. */
  largeBytes = 0;
  #openBytes = 0;

  /** Counts bytes that were written to the open batch. */
  add(bytes: number): void {
    this.bytes += bytes;
    this.#openBytes += bytes;
  }

  /** Returns the bytes of the batch that is being closed. Pass them to `release` when it is acknowledged. */
  closeBatch(): number {
    const bytes = this.#openBytes;
    this.#openBytes = 0;
    if (bytes > 0) this.frames += 1;
    return bytes;
  }

  release(bytes: number): void {
    this.bytes -= bytes;
    if (bytes > 0) this.frames -= 1;
  }
}

export class SendBudgets {
  readonly smallMessages: SendBudget = new SendBudget();
  /** The messages with a medium or a large payload. */
  readonly largerMessages: SendBudget = new SendBudget();
  readonly replies: SendBudget = new SendBudget();
  readonly streamValues: SendBudget = new SendBudget();
  readonly #all = [this.smallMessages, this.largerMessages, this.replies, this.streamValues];

  /** The bytes in batches that a send window limits, which are those of messages and stream values. */
  get windowedBytes(): number {
    return this.smallMessages.bytes + this.largerMessages.bytes + this.streamValues.bytes;
  }

  closeBatch(): readonly number[] {
    return this.#all.map((budget) => budget.closeBatch());
  }

  /** @param bytes - the result of `closeBatch` */
  release(bytes: readonly number[]): void {
    this.#all.forEach((budget, at) => budget.release(bytes[at] ?? 0));
  }
}
