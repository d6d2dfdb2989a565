// Erases the stored replies of a deleted entity. A reply is also the record of its key, so it is replaced with a marker
// that expires with it: a repeat of its ask is then rejected, instead of running on a fresh entity.
//
// The write that deletes the entity erases the first page. If there are more, its tombstone has a note that says so.

import type { Runtime } from '@actor/core';
import type { Item, ItemChange, ItemRange, StateItems, WriteChanges } from '@actor/core/plugin';
import { retryStoreCall } from '../../primitives/store-calls.ts';
import { cleanupMessage } from '../collections/item-cleanup.ts';
import { ItemNames, replyGeneration } from '../collections/item-names.ts';
import { changeOverheadBytes, changesMaxBytes, replyOverheadBytes } from './staged-changes.ts';
import type { AddedChanges } from '../persistence/commit.ts';
import { parseEntityKey } from '../persistence/entity-key.ts';
import { shortenKeyHash } from '../persistence/key-hashes.ts';
import type { StateStorage } from '../persistence/state-holder.ts';
import { encodeReplyItem, erasedRequest } from '../deduplication/reply-item.ts';
import { isCompactName, parseReplyName, type ReplyWindows } from '../deduplication/reply-windows.ts';

/**
 * The note is stored among the tombstone's deduplication keys. The prefix is followed by the name of the reply to the
 * deleting call, if there is one, in hexadecimal. This is a stored format.
 */
const notePrefix = '$replies ';
export const isErasureNote = (receipt: string): boolean => receipt.startsWith(notePrefix);

const keyOf = (name: Uint8Array): string => shortenKeyHash(parseReplyName(name).hash);

const repliesPerWriteMax = 400;
/** The cleanup of a window that is due this soon may run before the write, so the write requests it again. */
const writeDelayMaxMs = 600_000;

export interface ReplyErasureOptions extends Pick<StateStorage, 'store' | 'format'> {
  readonly entityKey: string;
  readonly items: StateItems;
  readonly windows: ReplyWindows;
  readonly runtime: Runtime;
}

export class ReplyErasure {
  /** False once the last page has been read. */
  hasMore = true;
  readonly #options: ReplyErasureOptions;
  /** The ranges that have not been read. Undefined before the first page. */
  #ranges: ItemRange[] | undefined;

  constructor(options: ReplyErasureOptions) {
    this.#options = options;
  }

  /** Returns the note for a deletion that writes these items, which are those of the reply to the deleting call. */
  static noteFor([own]: readonly ItemChange[]): string {
    return notePrefix + Buffer.from(own?.name ?? []).toString('hex');
  }

  /** Returns true if a write with these changes has room for a page. */
  fitsBeside(changes: WriteChanges | undefined): boolean {
    const { send = [], items = [] } = changes ?? {};
    const contents = [...send.map(({ content }) => content), ...items.map(({ value }) => value)];
    const bytes = contents.reduce((sum, content) => sum + (content?.length ?? 0) + replyOverheadBytes, 0);
    return bytes <= Math.min(changesMaxBytes, this.#writeMaxBytes) / 8;
  }

  /** Returns the changes that erase the next page of replies, or undefined if it has only markers. */
  async nextPage(note: string = notePrefix): Promise<AddedChanges | undefined> {
    const { format, entityKey, runtime } = this.#options;
    const erased = { type: parseEntityKey(entityKey).type, request: erasedRequest };
    const [marker, compactMarker] = [
      encodeReplyItem(format, erased, false),
      encodeReplyItem(format, erased, true),
    ];
    const markerOf = (name: Uint8Array): Uint8Array => (isCompactName(name) ? compactMarker : marker);
    const bytesPerReply = format.sizeOf(marker) + changeOverheadBytes + replyOverheadBytes;
    const fitting = Math.floor(this.#writeMaxBytes / 2 / bytesPerReply);
    const spared = note === notePrefix ? undefined : keyOf(Buffer.from(note.slice(notePrefix.length), 'hex'));
    const items = (await this.#read(Math.max(1, Math.min(repliesPerWriteMax, fitting))))
      .filter(({ name, value }) => keyOf(name) !== spared && Buffer.compare(value, markerOf(name)) !== 0)
      .map(({ name }) => ({ name, value: markerOf(name) }));
    const names = new ItemNames(entityKey, replyGeneration);
    // The next cleanup of the type removes a late compact marker.
    const windows = items.flatMap(({ name }) => (isCompactName(name) ? [] : parseReplyName(name).dueMs));
    const send = [...new Set(windows)]
      .filter((dueMs) => dueMs < runtime.wallMs() + writeDelayMaxMs)
      .map((dueMs) => cleanupMessage(names.keyWindowRange(dueMs), runtime, dueMs));
    return items.length === 0 ? undefined : { send, items, onStored() {} };
  }

  get #writeMaxBytes(): number {
    const { valueMaxBytes, replications } = this.#options.store;
    return Math.min(valueMaxBytes, ...replications.map(({ entryMaxBytes = Infinity }) => entryMaxBytes));
  }

  /** Reads the next replies. It continues with the next range only if it has reached the end of one. */
  async #read(count: number): Promise<readonly Item[]> {
    const { entityKey, items, windows, runtime } = this.#options;
    const ranges = (this.#ranges ??= await retryStoreCall(runtime, () =>
      windows.findRanges(items, entityKey),
    ));
    const found: Item[] = [];
    while (ranges[0] !== undefined && found.length < count) {
      const [range] = ranges;
      const options = { limit: count - found.length, maxBytes: changesMaxBytes };
      const page = await retryStoreCall(runtime, () => items.range(range, options));
      found.push(...page.items);
      const last = page.hasMore ? page.items.at(-1) : undefined;
      if (last !== undefined) {
        ranges[0] = { ...range, from: Buffer.concat([last.name, Uint8Array.of(0)]) };
        break;
      }
      ranges.shift();
    }
    this.hasMore = ranges.length > 0;
    return found;
  }
}
