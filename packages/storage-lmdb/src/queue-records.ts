// Reads and writes the queued messages in the state file. A message has two records: a small entry, and a body
// with its content. Skipping or postponing a message therefore doesn't touch its content.
//
// The keys of both records contain the message's sequence number and id, so a corrupt message can still be
// named in an error and deleted. Nothing else is stored per receiver.

import type { ActorError } from '@actor/core';
import {
  type FilterableMessage,
  type MessageRef,
  type NewMessage,
  queueCountMax,
  type QueuedMessage,
  type QueueHead,
  type QueueHeadsOptions,
  queuePosition,
  type QueueReadOptions,
  type QueueUpdate,
  SenderFilter,
  storageCorrupt,
  takePage,
} from '@actor/core/plugin';

import { withIntactKeys } from './checked-scan.ts';
import type { KeyRange, RecordReader } from './record-file.ts';
import { copyMessage, QueueCache } from './queue-cache.ts';
import {
  encodeDataRecord,
  encodeJsonRecord,
  hasIntegerFields,
  readJson,
  tryReadData,
  undefinedIfCorrupt,
} from './record.ts';
import { prefixRange, tableKey, tablePrefixes } from './state-keys.ts';
import type { WriteBatch } from './write-batch.ts';

/** The JSON of a message's entry. */
interface Entry extends Pick<QueuedMessage, 'receiver' | 'sender' | 'sentMs' | 'attempts' | 'dueMs'> {
  readonly contentBytes: number;
}

/**
 * The JSON header of the record that holds a message's content. It duplicates the receiver and send time from
 * the message's metadata record, so that `heads` can still list the receiver if that record is corrupt.
 */
type BodyHeader = Pick<NewMessage, 'receiver' | 'sentMs'>;

interface FoundEntry extends FilterableMessage {
  readonly key: Buffer;
  /** Undefined if the record is corrupt. */
  readonly entry: Entry | undefined;
}

const sequenceOffset = 33;
const idOffset = 41;
const idMaxBytes = 32;
const queuePositionHexLength = 64;
const newlineByte = 10;
const allMessageEntriesRange = prefixRange(tableKey(tablePrefixes.messageEntries));
const lastSequenceKey = tableKey(tablePrefixes.lastSequence);

/** The queue of a state file. Its reads see the last commit. */
export class QueueRecords {
  readonly #file: RecordReader;
  readonly #isStrict: boolean;
  readonly #cache = new QueueCache();
  readonly #senderFilter = new SenderFilter();

  /**
   * @param isStrict - true if `heads` throws for a receiver whose messages can't be read. Otherwise it skips that
   * receiver, because an error would stop delivery to all others.
   */
  constructor(file: RecordReader, isStrict: boolean) {
    this.#file = file;
    this.#isStrict = isStrict;
  }

  /** @throws {@link ActorError} ACTOR_STORAGE_CORRUPT, with the receiver, sequence number and id in `details`. */
  read(receiver: string, options: QueueReadOptions): QueuedMessage[] {
    const isFiltered = Boolean(
      options.after || options.exceptSenders?.length || options.exceptSequences?.length,
    );
    const cached = isFiltered ? undefined : this.#cache.get(receiver);
    if (cached !== undefined)
      return takePage(cached, options, ({ content }) => content.length).page.map(copyMessage);
    const prefix = receiverKeyPrefix(receiver);
    const entries = this.#senderFilter.read(receiver, options, (first) => this.#entriesFrom(prefix, first));
    // A corrupt entry counts as empty, so that the read reports it unless the page ends before it.
    const { page, hasMore } = takePage(entries, options, ({ entry }) => entry?.contentBytes ?? 0);
    const messages = page.map((found) => this.#readMessage(receiver, found));
    if (!isFiltered && !hasMore) this.#cache.fill(receiver, messages);
    return messages;
  }

  #readMessage(receiver: string, { sequence, id, key, entry }: FoundEntry): QueuedMessage {
    const body = entry && this.#readBody(key);
    if (entry === undefined || body === undefined) throw corruptMessageError(receiver, { sequence, id });
    const { sender, sentMs, attempts, dueMs, contentBytes } = entry;
    const content = body.subarray(body.length - contentBytes);
    return { sequence, id, receiver, sender, sentMs, attempts, dueMs, content };
  }

  *#entriesFrom(prefix: Buffer, first: number): Iterable<FoundEntry> {
    const from = entryKey(prefix, { sequence: Math.max(1, Math.floor(first)), id: '' });
    for (const { key, value } of this.#file.range({ from, before: prefixRange(prefix).before })) {
      const { sequence, id } = parseMessageRef(key);
      const entry = readJson(key, value) as Entry | undefined;
      yield { sequence, id, sender: entry?.sender, key, entry };
    }
  }

  heads(after: string, limit: number, options?: QueueHeadsOptions): QueueHead[] {
    const digits = after.slice(0, queuePositionHexLength).padEnd(queuePositionHexLength, '0');
    const start = tableKey(tablePrefixes.messageEntries, Buffer.from(digits, 'hex'));
    // Receivers are listed in the order of their hashes, starting after the cursor `after`. If the cursor is
    // a full hash, skip that receiver. If it is shorter, every hash that starts with it sorts after it and is
    // included.
    let from = after.length < queuePositionHexLength ? start : prefixRange(start).before;
    const heads: QueueHead[] = [];
    while (heads.length < limit) {
      const key = this.#isStrict ? this.#firstIntactKeyFrom(from) : this.#file.firstKeyFrom(from);
      if (key?.[0] !== tablePrefixes.messageEntries) break;
      const range = prefixRange(key.subarray(0, sequenceOffset));
      const head = undefinedIfCorrupt(() => this.#headOf(range, options));
      if (head !== undefined) heads.push(head);
      else if (this.#isStrict) throw storageCorrupt("a receiver's messages can't be read");
      from = range.before;
    }
    return heads;
  }

  count(receiver: string): number {
    return this.#file.countUpTo(prefixRange(receiverKeyPrefix(receiver)), queueCountMax);
  }

  insert(batch: WriteBatch, { id, receiver, sender, sentMs, content }: NewMessage): void {
    const sequence = this.#readLastSequence(batch) + 1;
    batch.putJson(lastSequenceKey, { sequence });
    const key = entryKey(receiverKeyPrefix(receiver), { sequence, id });
    putEntry(batch, key, { receiver, sender, sentMs, attempts: 0, dueMs: 0, contentBytes: content.length });
    const header = Buffer.from(`${JSON.stringify({ receiver, sentMs } satisfies BodyHeader)}\n`);
    const bodyKey = bodyKeyOf(key);
    batch.put(bodyKey, encodeDataRecord(bodyKey, Buffer.concat([header, content])));
    const message = { sequence, id, receiver, sender, sentMs, attempts: 0, dueMs: 0, content };
    batch.afterCommit(() => this.#cache.add(message));
  }

  /** Applies changes to a receiver's messages. Only `postpone` needs an intact entry. */
  update(batch: WriteBatch, receiver: string, updates: readonly QueueUpdate[]): void {
    if (updates.length === 0) return;
    const prefix = receiverKeyPrefix(receiver);
    for (const update of updates) {
      // Skip an id that is too long to belong to any stored message. Looking it up would fail, because the id
      // is part of the LMDB key, whose length is limited.
      if (update.id.length > idMaxBytes) continue;
      const key = entryKey(prefix, update);
      if (update.kind === 'postpone') {
        const { attempts, dueMs } = update;
        const record = batch.get(key);
        if (record !== undefined)
          putEntry(batch, key, { ...requireEntry(receiver, key, record), attempts, dueMs });
        batch.afterCommit(() => this.#cache.drop(receiver));
        continue;
      }
      // A deletion needs no lookup, because removing a record that doesn't exist has no effect.
      if (update.kind === 'replace' && batch.get(key) === undefined) continue;
      batch.remove(key);
      batch.remove(bodyKeyOf(key));
      batch.afterCommit(() => this.#cache.delete(receiver, update));
      if (update.kind === 'replace') this.insert(batch, update.message);
    }
  }

  #firstIntactKeyFrom(from: Buffer): Buffer | undefined {
    const [first] = withIntactKeys(this.#file.range({ ...allMessageEntriesRange, from }));
    return first?.key;
  }

  /** Summarizes one receiver's messages. Returns undefined if all of their records are corrupt. */
  #headOf(range: KeyRange, options: QueueHeadsOptions | undefined): QueueHead | undefined {
    for (const { key, value } of this.#file.range(range)) {
      const entry = readJson(key, value) as Entry | undefined;
      const header = entry ?? this.#readBodyHeader(key);
      if (header === undefined) continue;
      const [newest] = options === undefined ? [] : this.#file.range(range, true);
      return {
        receiver: header.receiver,
        position: key.toString('hex', 1, sequenceOffset),
        id: parseMessageRef(key).id,
        sentMs: header.sentMs,
        dueMs: entry?.dueMs ?? 0,
        count: this.#file.countUpTo(range, options?.countMax ?? queueCountMax),
        ...(newest && { newestSequence: parseMessageRef(newest.key).sequence }),
      };
    }
    return undefined;
  }

  /** Returns the body that belongs to an entry's key, or undefined if it is missing or corrupt. */
  #readBody(key: Buffer): Uint8Array | undefined {
    const bodyKey = bodyKeyOf(key);
    return tryReadData(bodyKey, this.#file.get(bodyKey));
  }

  #readBodyHeader(key: Buffer): BodyHeader | undefined {
    const body = this.#readBody(key);
    return (
      body && (JSON.parse(Buffer.from(body.subarray(0, body.indexOf(newlineByte))).toString()) as BodyHeader)
    );
  }

  /** Reads the last sequence number. If its record is missing or corrupt, the highest one in the queue is used. */
  #readLastSequence(batch: WriteBatch): number {
    const stored = undefinedIfCorrupt(() => batch.text(lastSequenceKey, 'the last sequence number'));
    if (hasIntegerFields(stored, 'sequence')) return stored.sequence;
    let highest = 0;
    for (const key of this.#file.keys(allMessageEntriesRange))
      highest = Math.max(highest, parseMessageRef(key).sequence);
    return highest;
  }
}

/** Returns the prefix of the keys of a receiver's entries. */
function receiverKeyPrefix(receiver: string): Buffer {
  const prefix = Buffer.allocUnsafe(sequenceOffset);
  prefix[0] = tablePrefixes.messageEntries;
  prefix.write(queuePosition(receiver), 1, 'hex');
  return prefix;
}

function entryKey(prefix: Buffer, { sequence, id }: MessageRef): Buffer {
  const key = Buffer.allocUnsafe(idOffset + id.length);
  key.set(prefix);
  key.writeDoubleBE(sequence, sequenceOffset);
  key.write(id, idOffset, 'latin1');
  return key;
}

function bodyKeyOf(key: Buffer): Buffer {
  const bodyKey = Buffer.from(key);
  bodyKey[0] = tablePrefixes.messageBodies;
  return bodyKey;
}

const parseMessageRef = (key: Buffer): MessageRef => ({
  sequence: key.readDoubleBE(sequenceOffset),
  id: key.toString('latin1', idOffset),
});

/** Writes an entry in encoded form, so that `batch.get` finds it in the same commit. */
function putEntry(batch: WriteBatch, key: Buffer, entry: Entry): void {
  batch.put(key, encodeJsonRecord(key, entry));
}

function requireEntry(receiver: string, key: Buffer, record: Buffer): Entry {
  const entry = readJson(key, record) as Entry | undefined;
  if (entry === undefined) throw corruptMessageError(receiver, parseMessageRef(key));
  return entry;
}

function corruptMessageError(receiver: string, { sequence, id }: MessageRef): ActorError {
  const message = `the queued message ${JSON.stringify(id)} (sequence number ${sequence}) for ${JSON.stringify(receiver)}`;
  return storageCorrupt(`${message} does not match its checksum. Delete it to unblock the receiver's queue`, {
    receiver,
    sequence,
    id,
  });
}
