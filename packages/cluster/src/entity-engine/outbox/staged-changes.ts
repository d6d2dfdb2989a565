// The outbox messages and collection changes that an entity has staged for one write, and the limits on
// their number and size.

import { ActorError } from '@actor/core';
import type { ItemChange, NewMessage } from '@actor/core/plugin';

const changesPerWriteMax = 1_000;
/** The limit for the messages and items of one write, unless the store's `valueMaxBytes` is lower. */
export const changesMaxBytes = 1_000_000;
/** The size that each message and item counts in addition to its names and content. */
export const changeOverheadBytes = 64;
/** An upper estimate of the size of a reply's name and cleanup message. */
export const replyOverheadBytes = 500;

export class StagedChanges {
  readonly messages: NewMessage[] = [];
  readonly items: Map<string, ItemChange> = new Map();
  /** The number of the last appended item, by collection. */
  readonly appended: Map<string, number> = new Map();
  bytes = 0;

  get count(): number {
    return this.messages.length + this.items.size;
  }

  /**
   * Reserves room for `count` more changes, whose names and contents have `bytes` bytes in all.
   * @throws {@link ActorError} ACTOR_STORAGE_FULL if they don't fit into the write.
   */
  reserve(count: number, bytes: number, valueMaxBytes: number): void {
    const limitBytes = Math.min(changesMaxBytes, valueMaxBytes);
    const total = this.bytes + bytes + count * changeOverheadBytes;
    if (total > limitBytes || this.count + count > changesPerWriteMax) {
      const why = `One write can carry at most ${changesPerWriteMax} outbox messages and collection items, with ${limitBytes} bytes in all. Make them smaller, or spread them over several writes.`;
      throw new ActorError('ACTOR_STORAGE_FULL', why, { details: { limitBytes, isValueTooLarge: true } });
    }
    this.bytes = total;
  }

  /** Adds the changes of a later transaction. */
  merge(later: StagedChanges): void {
    this.messages.push(...later.messages);
    for (const [key, item] of later.items) this.items.set(key, item);
    for (const [collection, count] of later.appended) this.appended.set(collection, count);
    this.bytes += later.bytes;
  }
}

/** Returns the number of bytes that one more item and its cleanup message may add to a write. */
export function freeItemBytes(staged: StagedChanges | undefined, valueMaxBytes: number): number {
  const { count = 0, bytes = 0 } = staged ?? {};
  const limitBytes = Math.min(changesMaxBytes, valueMaxBytes);
  return count + 2 > changesPerWriteMax ? 0 : Math.max(0, limitBytes - bytes - replyOverheadBytes);
}
