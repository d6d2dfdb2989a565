// Tracks one attempt to hand a queued message to its receiver's actor, and the write that consumes the message.

import type { ActorError, Answer } from '@actor/core';
import type { MessageContent, QueuedMessage } from '@actor/core/plugin';
import { LazyResult } from '../../primitives/lazy-result.ts';
import { Delivery } from '../reminders/delivery.ts';

/** The result of the write that consumes a message: undefined if it was stored. */
type WriteResult = { readonly error: unknown } | undefined;

/** The deliveries that one actor holds. */
export interface DeliveryOrder {
  /** Called synchronously if a delivery ends before a write has consumed its message. */
  withdrawAfter(delivery: QueuedDelivery): void;
}

export class QueuedDelivery extends Delivery {
  readonly isQueued = true;
  readonly message: QueuedMessage;
  readonly source: string;
  /** True if the receiver's write can delete the message, because both are in the same store. */
  readonly isInOwnStore: boolean;
  /** True for a queued ask, once its content has been decoded. */
  isAsk = false;
  startOptions: MessageContent['startOptions'];
  hasOnFailure = false;
  /** The length of the reply or refusal, if the receiver holds that in its state until the message leaves its queue. */
  heldOutcomeLength = 0;
  readonly #handlerReleased = new LazyResult<ActorError | undefined>();
  #write: LazyResult<WriteResult> | undefined;
  #isStored = false;
  #isWriteQueued = false;
  readonly #order: DeliveryOrder;

  constructor(message: QueuedMessage, source: string, isInOwnStore: boolean, order: DeliveryOrder) {
    super(message.id, message.sentMs);
    this.message = message;
    this.source = source;
    this.isInOwnStore = isInOwnStore;
    this.#order = order;
  }

  /**
   * Resolves when the handler has ended or has stashed the message, or the delivery was cancelled. The value is
   * the error of a delivery that has failed.
   */
  get handlerReleased(): Promise<ActorError | undefined> {
    return this.#handlerReleased.promise;
  }

  /** The write that consumes the message. Undefined until the handler saves. */
  get write(): Promise<WriteResult> | undefined {
    return this.#write?.promise;
  }

  /** True once the write that consumes the message has succeeded. */
  get isStored(): boolean {
    return this.#isStored;
  }

  /** True if the handler has ended, and the message belongs to a write that the actor finishes in the background. */
  get isWriteQueued(): boolean {
    return this.#isWriteQueued;
  }

  get isInHandler(): boolean {
    return this.stage === 'started' && !this.closed && !this.#isWriteQueued;
  }

  onWriteQueued(): void {
    this.#isWriteQueued = true;
    this.#handlerReleased.settle(undefined);
  }

  /** Records that a write is about to consume the message. */
  startWrite(): void {
    this.#write ??= new LazyResult();
  }

  /** Forgets a write that was rolled back together with its handler. */
  cancelWrite(): void {
    this.#write = undefined;
  }

  /** Records the result of that write. Only the first call has an effect. */
  endWrite(result: WriteResult): void {
    if (this.#write?.isSettled !== false) return;
    this.#isStored = result === undefined;
    this.#write.settle(result);
  }

  override onAside(): void {
    super.onAside();
    // If the handler saved before it stashed the message, that save has already recorded the message as
    // handled. Cancel the delivery, so that unstashing doesn't handle the message a second time.
    if (this.#write !== undefined) this.withdraw();
    this.#handlerReleased.settle(undefined);
  }

  protected override close(answer: Answer, failure?: ActorError): void {
    if (this.closed) return;
    super.close(answer, failure);
    if (!this.#isStored) this.#order.withdrawAfter(this);
    this.#handlerReleased.settle(failure);
  }
}
