// The outbox messages and collection changes that an entity has staged for one write, and the limits on
// their number and size. The counted size has the same limit on every store. The stored size, which is larger on a store
// that writes JSON, is limited only by that store's `valueMaxBytes`. Neither includes the Base64 of binary data.

import { ActorError } from '@actor/core';
import type { ItemChange, NewMessage } from '@actor/core/plugin';
import type { ChangeSize } from '../persistence/commit.ts';

const changesPerWriteMax = 1_000;
/** The limit for the counted size of the messages and items of one write. */
export const changesMaxBytes = 1_000_000;
/** The size that each message and item counts in addition to its names and content. */
export const changeOverheadBytes = 64;
/** An upper estimate of the size of a reply's name and cleanup message. */
export const replyOverheadBytes = 500;

export interface StagedItem extends ItemChange {
  /** The size of the value. */
  readonly size: ChangeSize;
}

export class StagedChanges implements ChangeSize {
  readonly messages: NewMessage[] = [];
  readonly items: Map<string, StagedItem> = new Map();
  /** The highest number that a key has had, by collection. */
  readonly appended: Map<string, number> = new Map();
  bytes = 0;
  countedBytes = 0;

  get count(): number {
    return this.messages.length + this.items.size;
  }

  /**
   * Reserves room for `count` more changes, whose names and contents have this size in all.
   * @throws {@link ActorError} ACTOR_STORAGE_FULL if they don't fit into the write.
   */
  reserve(count: number, size: ChangeSize, valueMaxBytes: number): void {
    const bytes = this.bytes + size.bytes + count * changeOverheadBytes;
    const countedBytes = this.countedBytes + size.countedBytes + count * changeOverheadBytes;
    const total = this.count + count;
    if (countedBytes > changesMaxBytes || total > changesPerWriteMax)
      throw tooLargeError(total, countedBytes, Math.min(changesMaxBytes, valueMaxBytes), false);
    if (bytes > valueMaxBytes) throw tooLargeError(total, bytes, valueMaxBytes, true);
    this.bytes = bytes;
    this.countedBytes = countedBytes;
  }

  /** Adds the changes of a later transaction. */
  merge(later: StagedChanges): void {
    this.messages.push(...later.messages);
    for (const [key, item] of later.items) this.items.set(key, item);
    for (const [collection, count] of later.appended) this.appended.set(collection, count);
    this.bytes += later.bytes;
    this.countedBytes += later.countedBytes;
  }
}

/** Returns the size that one more item and its cleanup message may add to a write. */
export function freeItemSize(staged: StagedChanges | undefined, valueMaxBytes: number): ChangeSize {
  const { count = 0, bytes = 0, countedBytes = 0 } = staged ?? {};
  if (count + 2 > changesPerWriteMax) return { bytes: 0, countedBytes: 0 };
  return {
    bytes: Math.max(0, valueMaxBytes - bytes - replyOverheadBytes),
    countedBytes: Math.max(0, changesMaxBytes - countedBytes - replyOverheadBytes),
  };
}

/** @param isStoreLimit - true if the limit is the store's `valueMaxBytes` */
function tooLargeError(count: number, bytes: number, limitBytes: number, isStoreLimit: boolean): ActorError {
  const advice = isStoreLimit
    ? "That is their size in the store's format. Make them smaller, spread them over several writes, or raise valueMaxBytes."
    : 'A message counts as JSON, in which binary data counts its own length. Make them smaller, or spread them over several writes.';
  const why = `One write can carry at most ${changesPerWriteMax} outbox messages and collection items, with ${limitBytes} bytes in all, but this one would have ${count}, with ${bytes} bytes. ${advice}`;
  return new ActorError('ACTOR_STORAGE_FULL', why, { details: { bytes, limitBytes, isValueTooLarge: true } });
}
