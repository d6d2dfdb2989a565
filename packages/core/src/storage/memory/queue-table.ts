// The message queue of a `StateTable`, which is deterministic and in memory. Scans and snapshots need the messages
// in one map, ordered by the receiver's position and then by sequence number. Most messages are consumed within
// milliseconds, though, and hashing and sorting them would cost more than the rest of their writes. New messages
// therefore wait in one list per receiver, and are sorted only once they are needed in order or have become too many.

import { packBytes, type PackedBytes, unpackBytes, viewBytes } from './packed-bytes.ts';
import { SenderFilter } from '../records/sender-filter.ts';
import { takePage } from '../records/table-reads.ts';
import { SnapshotMap } from './snapshot-map.ts';
import {
  type MessageRef,
  type NewMessage,
  type QueuedMessage,
  type QueueHead,
  queuePosition,
  type QueueReadOptions,
  type QueueUpdate,
} from '../state-queue.ts';
import type { WriteChanges } from '../write-changes.ts';

interface Entry extends Omit<QueuedMessage, 'content'> {
  readonly content: PackedBytes;
}

interface SortedEntry {
  /** The receiver's position, followed by the sequence number in hexadecimal. */
  readonly key: string;
  readonly entry: Entry;
}

/** The number of unsorted messages at which they are sorted. It limits how long that can block the process. */
export const unsortedMessagesMax = 2_000;
/**
 * The number of bytes that each message adds to the store's size, in addition to its strings and content. All
 * replicas of a store must use the same number, so that they agree on when the store is full.
 */
const messageOverheadBytes = 256;
const queuePositionChars = 64;
/** A character that sorts after every hexadecimal digit. */
const charAfterHexDigits = 'g';

const messageSortKey = (position: string, sequence: number): string =>
  position + sequence.toString(16).padStart(14, '0');

const messageSizeBytes = ({ id, receiver, sender, content }: NewMessage | Entry): number =>
  id.length + receiver.length + sender.length + content.length + messageOverheadBytes;

function toMessage(entry: Entry, content: Uint8Array): QueuedMessage {
  const { id, receiver, sender, sentMs, sequence, attempts, dueMs } = entry;
  return { id, receiver, sender, sentMs, content, sequence, attempts, dueMs };
}

/** Implements the operations of `StateQueue` synchronously. It copies all bytes that it stores or returns. */
export class QueueTable {
  /** The last sequence number that was assigned, for any receiver. A copy of the table must continue from it. */
  lastSequence = 0;
  #sorted = new SnapshotMap<SortedEntry>();
  /** The newest messages by receiver, oldest first. Each is newer than all sorted ones, and no list is empty. */
  readonly #unsorted = new Map<string, Entry[]>();
  readonly #senderFilter = new SenderFilter();
  #unsortedCount = 0;
  #heldBytes = 0;

  /** The bytes that count towards `totalMaxBytes`. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  read(receiver: string, options: QueueReadOptions): readonly QueuedMessage[] {
    // The filter looks messages up one by one, which is fast only among the sorted ones.
    if (options.exceptSenders?.length) this.#sortAll();
    const entries = this.#senderFilter.read(receiver, options, (first) => this.#entriesFrom(receiver, first));
    const { page } = takePage(entries, options, ({ content }) => content.length);
    return page.map((entry) => toMessage(entry, unpackBytes(entry.content)));
  }

  /** Yields a receiver's messages in order, starting at a sequence number. */
  *#entriesFrom(receiver: string, first: number): Iterable<Entry> {
    if (!this.#sorted.isEmpty) {
      const position = queuePosition(receiver);
      const [from, to] = [messageSortKey(position, first), position + charAfterHexDigits];
      for (const { entry } of this.#sorted.range(from, to)) yield entry;
    }
    for (const entry of this.#unsorted.get(receiver) ?? []) if (entry.sequence >= first) yield entry;
  }

  heads(after: string, limit: number): readonly QueueHead[] {
    this.#sortAll();
    const heads: QueueHead[] = [];
    let from =
      after.length < queuePositionChars ? after : after.slice(0, queuePositionChars) + charAfterHexDigits;
    while (heads.length < limit) {
      const [oldest] = this.#sorted.range(from, charAfterHexDigits);
      if (oldest === undefined) break;
      const { receiver, id, sentMs, dueMs } = oldest.entry;
      const position = oldest.key.slice(0, queuePositionChars);
      from = position + charAfterHexDigits;
      heads.push({ receiver, id, sentMs, dueMs, position, count: this.#sorted.count(position, from) });
    }
    return heads;
  }

  count(receiver: string): number {
    const position = queuePosition(receiver);
    const unsortedCount = this.#unsorted.get(receiver)?.length ?? 0;
    return this.#sorted.count(position, position + charAfterHexDigits) + unsortedCount;
  }

  update(receiver: string, updates: readonly QueueUpdate[]): void {
    for (const update of updates) {
      const entry = this.#find(receiver, update);
      if (entry === undefined) continue;
      if (update.kind === 'postpone') {
        this.#sortAll();
        this.#putSorted({ ...entry, attempts: update.attempts, dueMs: update.dueMs });
      } else this.#delete(entry);
      if (update.kind === 'replace') this.#insert(update.message);
    }
  }

  /**
   * Prepares the queue changes of one write by the entity `receiver`. `apply` deletes the messages that the
   * entity has consumed and inserts those that it sends, without checking any limit. Call it before any other
   * change to the queue.
   *
   * `growth` is the number of bytes by which that would grow the queue, and is negative if it frees space.
   * Messages whose receiver starts with "$" are the cluster's own bookkeeping, and are not counted. Deleting
   * an entity sends such a message, and a deletion must succeed even if the store is full.
   */
  prepare(receiver: string, { send, consume }: WriteChanges): { readonly growth: number; apply(): void } {
    const consumed = this.#findAll(receiver, consume);
    let growth = 0;
    for (const message of send) if (!message.receiver.startsWith('$')) growth += messageSizeBytes(message);
    for (const entry of consumed) growth -= messageSizeBytes(entry);
    const apply = (): void => {
      for (const entry of consumed) this.#delete(entry);
      for (const message of send) this.#insert(message);
    };
    return { growth, apply };
  }

  /** Adds a message that was read from another table. */
  put(message: QueuedMessage): void {
    this.#sortAll();
    this.#putSorted({ ...message, content: packBytes(message.content) });
    this.#heldBytes += messageSizeBytes(message);
  }

  /** Returns an independent table with the same messages. The two share their memory until one changes. */
  copy(): QueueTable {
    this.#sortAll();
    const copy = new QueueTable();
    copy.#sorted = this.#sorted.copy();
    copy.#heldBytes = this.#heldBytes;
    copy.lastSequence = this.lastSequence;
    return copy;
  }

  /** Returns a snapshot of all messages, which later changes don't affect. The bytes must not be changed. */
  entries(): Iterable<QueuedMessage> {
    this.#sortAll();
    return this.#sorted.snapshot(({ entry }) => toMessage(entry, viewBytes(entry.content)));
  }

  #insert(message: NewMessage): void {
    const { id, receiver, sender, sentMs } = message;
    this.lastSequence += 1;
    const [sequence, content] = [this.lastSequence, packBytes(message.content)];
    const entry = { id, receiver, sender, sentMs, content, sequence, attempts: 0, dueMs: 0 };
    const unsorted = this.#unsorted.get(receiver);
    if (unsorted === undefined) this.#unsorted.set(receiver, [entry]);
    else unsorted.push(entry);
    this.#heldBytes += messageSizeBytes(message);
    this.#unsortedCount += 1;
    if (this.#unsortedCount >= unsortedMessagesMax) this.#sortAll();
  }

  #sortAll(): void {
    if (this.#unsortedCount === 0) return;
    for (const [receiver, entries] of this.#unsorted) {
      const position = queuePosition(receiver);
      for (const entry of entries) this.#putSorted(entry, position);
    }
    this.#unsorted.clear();
    this.#unsortedCount = 0;
  }

  #putSorted(entry: Entry, position = queuePosition(entry.receiver)): void {
    this.#sorted.set({ key: messageSortKey(position, entry.sequence), entry });
  }

  #delete(entry: Entry): void {
    const { receiver, sequence } = entry;
    this.#heldBytes -= messageSizeBytes(entry);
    const unsorted = this.#unsorted.get(receiver) ?? [];
    const at = unsorted.indexOf(entry);
    if (at < 0) return void this.#sorted.delete(messageSortKey(queuePosition(receiver), sequence));
    this.#unsortedCount -= 1;
    if (unsorted.length === 1) this.#unsorted.delete(receiver);
    else unsorted.splice(at, 1);
  }

  #find(receiver: string, { sequence, id }: MessageRef): Entry | undefined {
    const entry =
      this.#unsorted.get(receiver)?.find((one) => one.sequence === sequence) ??
      this.#sorted.get(messageSortKey(queuePosition(receiver), sequence))?.entry;
    return entry?.id === id ? entry : undefined;
  }

  /** Returns each existing message once, even if several references name it. */
  #findAll(receiver: string, refs: readonly MessageRef[]): readonly Entry[] {
    const entries = refs.map((ref) => this.#find(receiver, ref)).filter((entry) => entry !== undefined);
    return entries.length > 1 ? [...new Set(entries)] : entries;
  }
}
