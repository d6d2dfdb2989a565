// The entity's end of a link: the deliveries that wait for one node, in order.

import type { Delivery } from './messages.ts';
import { pieceMaxBytes, weightOf } from './pieces.ts';

const weightOfDelivery = (delivery: Delivery): number => ('piece' in delivery ? weightOf(delivery.piece) : 0);

export class SendQueue {
  bytes = 0;
  readonly #deliveries: Delivery[] = [];
  #wake = (): void => {};

  push(delivery: Delivery): void {
    this.#deliveries.push(delivery);
    this.bytes += weightOfDelivery(delivery);
    this.#wake();
  }

  /** Yields batches of about one piece's size until the signal aborts. The first is empty, and confirms the link. */
  async *batches(signal: AbortSignal): AsyncGenerator<readonly Delivery[]> {
    signal.addEventListener('abort', () => this.#wake());
    yield [];
    while (!signal.aborted) {
      if (this.#deliveries.length > 0) yield this.#takeBatch();
      else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  #takeBatch(): readonly Delivery[] {
    let [count, bytes] = [0, 0];
    for (const delivery of this.#deliveries) {
      if (bytes >= pieceMaxBytes) break;
      bytes += weightOfDelivery(delivery);
      count += 1;
    }
    this.bytes -= bytes;
    return this.#deliveries.splice(0, count);
  }
}
