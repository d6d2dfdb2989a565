// Keeps each sender's order among the outbox messages that an actor holds at the same time. An actor holds
// several if it has stashed some, and `unstashAll` then puts all of them into its mailbox.
//
// When a delivery ends and its message is still in the queue, the later deliveries of the same sender are
// withdrawn before their handlers can start. The inbox then reads them from the queue again, in order.

import type { DeliveryOrder, QueuedDelivery } from './queued-delivery.ts';

/** The deliveries that were passed to the actor, and whose results the inbox has not acted on yet. */
export class OpenDeliveries implements DeliveryOrder {
  readonly #deliveries = new Set<QueuedDelivery>();

  add(delivery: QueuedDelivery): void {
    this.#deliveries.add(delivery);
  }

  delete(delivery: QueuedDelivery): void {
    this.#deliveries.delete(delivery);
  }

  /** Returns true if a delivery of this sender has ended without consuming its message. */
  blocks(sender: string): boolean {
    for (const { closed, isStored, message } of this.#deliveries)
      if (closed && !isStored && message.sender === sender) return true;
    return false;
  }

  /** Withdraws the deliveries of the same sender's later messages, unless their handlers have started. */
  withdrawAfter({ message: { sender, sequence } }: QueuedDelivery): void {
    for (const other of this.#deliveries)
      if (other.message.sender === sender && other.message.sequence > sequence) other.withdraw();
  }
}
