// Tracks the outbox messages that one loaded entity has received: from their delivery to the actor, until a write has
// consumed them or they have been removed from their queues.

import { ActorError } from '@actor/core';
import { queuedReceipt, type TakenMessage } from '@actor/core/internal';
import { parseEntityKey } from '../persistence/entity-key.ts';
import type { HandledMessage } from '../persistence/outbox-marker.ts';
import type { QueuedDelivery } from './queued-delivery.ts';

/** The stored outcome of a queued message that the entity has handled. */
export interface MessageOutcome {
  readonly delivery: QueuedDelivery;
  /**
   * True if the write deletes the message. Otherwise it records the message as handled, and a later queue
   * update deletes the message or replaces it with the report of its failure.
   */
  readonly isConsumed: boolean;
  /** The encoded reason why the message was not applied, or the reply to an ask, for that later update. */
  readonly failure?: string | undefined;
}

export interface HandledEntry {
  readonly message: HandledMessage;
  /** True once a write has recorded the message as handled. */
  isStored: boolean;
}

export class ReceivedMessages {
  // Many entities need only one of these collections, so each is created with its first entry.
  /** The messages that have been passed to the actor, by receipt. */
  #deliveries: Map<string, QueuedDelivery> | undefined;
  /** The messages that the next write consumes, as requested with `consumeWithNextWrite`. */
  #deliveriesToConsume: QueuedDelivery[] | undefined;
  /** The messages that the entity has handled but that may still be in their queues, by id. */
  #handledById: Map<string, HandledEntry> | undefined;

  get hasDeliveries(): boolean {
    return (this.#deliveries?.size ?? 0) > 0;
  }

  get isAnyInHandler(): boolean {
    return [...(this.#deliveries?.values() ?? [])].some(({ isInHandler }) => isInHandler);
  }

  /** Tracks a delivery until the returned function is called. */
  track(delivery: QueuedDelivery): () => void {
    const receipt = queuedReceipt(delivery.key);
    const deliveries = (this.#deliveries ??= new Map());
    deliveries.set(receipt, delivery);
    return () => void deliveries.delete(receipt);
  }

  /** @throws {@link ActorError} ACTOR_TERMINATED if the delivery has ended. */
  requireDelivery(receipt: string): QueuedDelivery {
    const delivery = this.#deliveries?.get(receipt);
    if (delivery === undefined) throw deliveryEndedError();
    return delivery;
  }

  takeOver(receipt: string): TakenMessage {
    const delivery = this.requireDelivery(receipt);
    const sender = delivery.startOptions && parseEntityKey(delivery.message.sender);
    const requireUnconsumed = (): void => {
      if (delivery.closed || delivery.write !== undefined) throw deliveryEndedError();
    };
    return {
      sentMs: delivery.message.sentMs,
      sender: sender && { kind: sender.type, id: sender.id },
      startOptions: delivery.startOptions,
      hasOnFailure: delivery.hasOnFailure,
      requireUnconsumed,
      consumeWithNextWrite: () => {
        requireUnconsumed();
        delivery.startWrite();
        delivery.onWriteQueued();
        (this.#deliveriesToConsume ??= []).push(delivery);
      },
    };
  }

  /** Returns the deliveries that a write with these receipts consumes, including those that wait for the next write. */
  takeConsumed(receipts: readonly string[]): readonly QueuedDelivery[] {
    const consumed = this.#deliveriesToConsume ?? [];
    this.#deliveriesToConsume = undefined;
    for (const receipt of receipts) {
      const delivery = this.#deliveries?.get(receipt);
      // A handler that saves twice passes its receipt twice, and only the first write consumes the message.
      if (delivery !== undefined && delivery.write === undefined) consumed.push(delivery);
    }
    return consumed;
  }

  /** Ends the deliveries that wait for a write which will never start. Their messages stay in the queues. */
  cancelConsumption(): void {
    for (const delivery of this.#deliveriesToConsume ?? [])
      delivery.endWrite({ error: deliveryEndedError() });
    this.#deliveriesToConsume = undefined;
  }

  get hasHandled(): boolean {
    return (this.#handledById?.size ?? 0) > 0;
  }

  get handled(): readonly HandledMessage[] {
    return [...(this.#handledById?.values() ?? [])].map(({ message }) => message);
  }

  get durablyHandled(): readonly HandledMessage[] {
    return [...(this.#handledById?.values() ?? [])].flatMap(({ message, isStored }) =>
      isStored ? message : [],
    );
  }

  addHandled(entry: HandledEntry): void {
    (this.#handledById ??= new Map()).set(entry.message.id, entry);
  }

  forgetHandled(id: string): void {
    this.#handledById?.delete(id);
  }
}

function deliveryEndedError(): ActorError {
  const why = "A queued message can't be consumed after its delivery has ended.";
  return new ActorError('ACTOR_TERMINATED', why, { outcome: 'none' });
}
