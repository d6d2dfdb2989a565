// The outbox messages and collection changes that an entity has staged for one write.

import type { ItemChange, NewMessage } from '@actor/core/plugin';

export class StagedChanges {
  readonly messages: NewMessage[] = [];
  readonly items: Map<string, ItemChange> = new Map();
  /** The number of the last appended item, by collection. */
  readonly appended: Map<string, number> = new Map();
  /**
   * The receipts of the queued messages that the next write must remove from the queue, as requested with
   * `consumeWithNextWrite`.
   */
  readonly receipts: string[] = [];
  bytes = 0;

  get count(): number {
    return this.messages.length + this.items.size;
  }

  /** Adds the changes of a later transaction. */
  merge(later: StagedChanges): void {
    this.messages.push(...later.messages);
    for (const [key, item] of later.items) this.items.set(key, item);
    for (const [collection, count] of later.appended) this.appended.set(collection, count);
    this.bytes += later.bytes;
  }
}
