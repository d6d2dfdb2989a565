// Tracks one attempt to deliver a reminder, and receives the entity's reply. Its deduplication key identifies
// the occurrence, so an entity that saves its state handles the occurrence once, however often it is sent.

import type { ActorError, Answer } from '@actor/core';
import type { ReplySink, Stage, Withdrawal } from '@actor/core/internal';
import { LazyResult } from '../../primitives/lazy-result.ts';

export class Delivery implements ReplySink {
  readonly kind = 'ask';
  readonly cause: undefined = undefined;
  readonly key: string;
  /** The time at which an outbox message was sent, by its sender's clock. Undefined for a reminder. */
  readonly sentMs: number | undefined;
  subject: string | undefined;
  /** The delivery's deadline, which is infinite because a reminder's handler has no timeout. */
  readonly deadlineMs: number = Infinity;
  stage: Stage = 'queued';
  withdrawn: Withdrawal | undefined = undefined;
  closed = false;
  onAbort: ((reason: unknown) => void) | undefined = undefined;
  onClosed: (() => void) | undefined = undefined;
  onAnswer: ((answer: Answer) => void) | undefined = undefined;
  readonly #failure = new LazyResult<ActorError | undefined>();
  #wasStashed = false;

  constructor(key: string, sentMs?: number) {
    this.key = key;
    this.sentMs = sentMs;
  }

  /** Resolves with the error, or with undefined if the reminder was handled or withdrawn. */
  get failure(): Promise<ActorError | undefined> {
    return this.#failure.promise;
  }

  get isStashed(): boolean {
    return this.#wasStashed && this.stage === 'queued' && !this.closed;
  }

  /**
   * Called when the actor stashes the reminder. The delivery counts as queued again, so it can still be
   * cancelled or replaced.
   */
  onAside(): void {
    this.stage = 'queued';
    this.#wasStashed = true;
  }

  resolve(value: unknown): void {
    this.close({ value });
  }

  reject(error: ActorError): void {
    this.close({ error }, error);
  }

  /** Cancels the delivery, unless its handler has already started. */
  withdraw(): void {
    if (this.closed || this.stage === 'started') return;
    this.withdrawn = 'cancelled';
    const { onAbort } = this;
    const reason = new Error('The reminder was cancelled or replaced.');
    this.close({ error: reason });
    onAbort?.(reason);
  }

  protected close(answer: Answer, failure?: ActorError): void {
    if (this.closed) return;
    this.closed = true;
    this.onClosed?.();
    this.onAnswer?.(answer);
    this.#failure.settle(failure);
  }
}
