// Erases the stored replies of a deleted entity. A reply is also the record of its key, so it is replaced with a marker
// that expires with it: a repeat of its ask is then rejected, instead of running on a fresh entity.
//
// The write that deletes the entity erases the first page. If there are more, its tombstone has a note that says so.

import type { Runtime } from '@actor/core';
import type { ItemChange, ItemRange, StateItems, WriteChanges } from '@actor/core/plugin';
import { retryStoreCall } from '../../primitives/store-calls.ts';
import { cleanupMessage } from '../collections/item-cleanup.ts';
import { ItemNames, replyGeneration } from '../collections/item-names.ts';
import { changeOverheadBytes, changesMaxBytes, replyOverheadBytes } from './staged-changes.ts';
import type { AddedChanges } from '../persistence/commit.ts';
import { parseEntityKey } from '../persistence/entity-key.ts';
import { shortenKeyHash } from '../persistence/key-hashes.ts';
import type { StateStorage } from '../persistence/state-holder.ts';
import { erasedRequest, type ReplyItem } from '../deduplication/stored-replies.ts';

/**
 * The note is stored among the tombstone's deduplication keys. The prefix is followed by the name of the reply to the
 * deleting call, if there is one, in hexadecimal. This is a stored format.
 */
const notePrefix = '$replies ';
export const isErasureNote = (receipt: string): boolean => receipt.startsWith(notePrefix);

const keyOf = (name: Uint8Array): string => shortenKeyHash(ItemNames.parseDeduplicationKey(name).hash);

const repliesPerWriteMax = 400;
/** The cleanup of a window that is due this soon may run before the write, so the write requests it again. */
const writeDelayMaxMs = 600_000;

export interface ReplyErasureOptions extends Pick<StateStorage, 'store' | 'format'> {
  readonly entityKey: string;
  readonly items: StateItems;
  readonly runtime: Runtime;
}

export class ReplyErasure {
  /** False once the last page has been read. */
  hasMore = true;
  readonly #options: ReplyErasureOptions;
  readonly #names: ItemNames;
  #range: ItemRange;

  constructor(options: ReplyErasureOptions) {
    this.#options = options;
    this.#names = new ItemNames(options.entityKey, replyGeneration);
    this.#range = this.#names.allItemsRange;
  }

  /** Returns the note for a deletion that writes these items, which include the reply to the deleting call. */
  static noteFor(items: readonly ItemChange[]): string {
    const own = items.find(({ name }) => ItemNames.generationOf(name) === replyGeneration);
    return notePrefix + Buffer.from(own?.name ?? []).toString('hex');
  }

  /** Returns true if a write with these changes has room for a page. */
  fitsBeside(changes: WriteChanges | undefined): boolean {
    const { send = [], items = [] } = changes ?? {};
    const contents = [...send.map(({ content }) => content), ...items.map(({ value }) => value)];
    const bytes = contents.reduce((sum, content) => sum + (content?.length ?? 0) + replyOverheadBytes, 0);
    return bytes <= Math.min(changesMaxBytes, this.#options.store.valueMaxBytes) / 8;
  }

  /** Returns the changes that erase the next page of replies, or undefined if it has only markers. */
  async nextPage(note: string = notePrefix): Promise<AddedChanges | undefined> {
    const { store, format, entityKey, items: stored, runtime } = this.#options;
    const marker: ReplyItem = { type: parseEntityKey(entityKey).type, request: erasedRequest };
    const value = format.encodePayload(marker);
    const bytesPerReply = format.sizeOf(value) + changeOverheadBytes + replyOverheadBytes;
    const fitting = Math.floor(store.valueMaxBytes / 2 / bytesPerReply);
    const limit = Math.max(1, Math.min(repliesPerWriteMax, fitting));
    const page = await retryStoreCall(runtime, () =>
      stored.range(this.#range, { limit, maxBytes: changesMaxBytes }),
    );
    this.hasMore = page.hasMore;
    const last = page.items.at(-1);
    if (last !== undefined)
      this.#range = { ...this.#range, from: Buffer.concat([last.name, Uint8Array.of(0)]) };
    const spared = keyOf(Buffer.from(note.slice(notePrefix.length), 'hex'));
    const items = page.items
      .filter((item) => keyOf(item.name) !== spared && Buffer.compare(item.value, value) !== 0)
      .map(({ name }) => ({ name, value }));
    const send = [...new Set(items.map(({ name }) => ItemNames.parseDeduplicationKey(name).dueMs))]
      .filter((dueMs) => dueMs < runtime.wallMs() + writeDelayMaxMs)
      .map((dueMs) => cleanupMessage(this.#names.keyWindowRange(dueMs), runtime, dueMs));
    return items.length === 0 ? undefined : { send, items, onStored() {} };
  }
}
