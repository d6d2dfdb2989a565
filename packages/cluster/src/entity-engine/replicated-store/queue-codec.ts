// Encodes the log commands and snapshot records for the outbox queue and the collection items, using the
// field types of `field-codec.ts`. Each starts with a type byte, and [brackets] are lists.
//
// - enable command: nothing more
// - write command: receiver | [message] to send | [reference] to consume | [item change] | the state's own
//   command
// - update command: receiver | [kind 1 | reference | a message to replace it, or attempts and due time to
//   postpone it]
// - clear command: from | to | limit
// - snapshot records: the last sequence number; a message | sequence number | attempts | due time; name |
//   value
// - read query: receiver | limit | size limit | after | [sender] and [sequence number] to skip. Its result is
//   [message | sequence number | attempts | due time]. Neither leaves the process.
//
// A message is id | receiver | sender | time sent | content. A reference is sequence number | id. An item
// change is name | whether it has a value 1 | value.

import { isActorError } from '@actor/core';
import {
  type Item,
  type ItemChange,
  type ItemRange,
  type MessageRef,
  type NewMessage,
  type QueuedMessage,
  type QueueReadOptions,
  type QueueUpdate,
  type StateTable,
  storageCorrupt,
  type TableChanges,
} from '@actor/core/plugin';
import { FieldReader, FieldWriter } from './field-codec.ts';
import { commandAllocator } from './state-codec.ts';

export type QueueCommand =
  /**
   * Enables the outbox queue and collection items. From then on, the store also erases the keys of deleted
   * entities.
   */
  | { readonly kind: 'enable' }
  | { readonly kind: 'write'; readonly changes: TableChanges; readonly command: Uint8Array }
  | { readonly kind: 'update'; readonly receiver: string; readonly updates: readonly QueueUpdate[] }
  | { readonly kind: 'clear'; readonly range: ItemRange; readonly limit: number };

/** The type bytes of the commands. They follow those in `index-codec.ts`, because all commands share one log. */
const commandTypes = { enable: 18, write: 19, update: 20, clear: 21 };
/** The type byte of the read query. It follows that of the queries in `index-codec.ts`. */
const readQueryType = 17;
const updateTypes = { delete: 0, replace: 1, postpone: 2 };
const recordTypes = { lastSequence: 0, message: 1, item: 2 };

/** @param content - The rest of the command that a `write` wraps. */
export function encodeQueueCommand(command: QueueCommand, content?: Uint8Array): Uint8Array {
  const writer = new FieldWriter().byte(commandTypes[command.kind]);
  if (command.kind === 'write') {
    const { receiver, send, consume, items } = command.changes;
    writer.string(consume.length > 0 ? receiver : '');
    writer
      .list(send, writeMessage)
      .list(consume, writeRef)
      .list(items, writeItemChange)
      .bytes(command.command, content);
  } else if (command.kind === 'update') {
    writer.string(command.receiver).list(command.updates, writeUpdate);
  } else if (command.kind === 'clear') {
    writer.bytes(command.range.from).bytes(command.range.to).number(command.limit);
  }
  return commandAllocator.own(writer.writtenBytes);
}

/** Decodes a command, or returns undefined for any other or malformed entry. Its bytes are views of the entry. */
export function decodeQueueCommand(entry: Uint8Array): QueueCommand | undefined {
  const type = entry[0] ?? 0;
  if (type < commandTypes.enable || type > commandTypes.clear) return undefined;
  try {
    return readCommand(new FieldReader(entry));
  } catch (error) {
    if (isActorError(error, 'ACTOR_STORAGE_CORRUPT')) return undefined;
    throw error;
  }
}

function readCommand(reader: FieldReader): QueueCommand {
  switch (reader.byte()) {
    case commandTypes.write: {
      const changes = {
        receiver: reader.string(),
        send: reader.list(readMessage),
        consume: reader.list(readRef),
        items: reader.list(readItemChange),
      };
      return { kind: 'write', changes, command: reader.bytes() };
    }
    case commandTypes.update:
      return { kind: 'update', receiver: reader.string(), updates: reader.list(readUpdate) };
    case commandTypes.clear:
      return { kind: 'clear', range: { from: reader.bytes(), to: reader.bytes() }, limit: reader.number() };
    default:
      return { kind: 'enable' };
  }
}

/**
 * Encodes a read of a receiver's messages. Unlike the other queries, it doesn't use V8's serialization, which
 * is too slow for a query that runs for almost every message.
 */
export function encodeReadQuery(receiver: string, options: QueueReadOptions): Uint8Array {
  const { limit, maxBytes, after = 0, exceptSenders = [], exceptSequences = [] } = options;
  return new FieldWriter()
    .byte(readQueryType)
    .string(receiver)
    .number(limit)
    .number(maxBytes)
    .number(after)
    .list(exceptSenders, (writer, sender) => writer.string(sender))
    .list(exceptSequences, (writer, sequence) => writer.number(sequence)).writtenBytes;
}

/** Decodes a read of a receiver's messages, or returns undefined for any other query. */
export function decodeReadQuery(
  query: Uint8Array,
): { readonly receiver: string; readonly options: QueueReadOptions } | undefined {
  if (query[0] !== readQueryType) return undefined;
  const reader = new FieldReader(query.subarray(1));
  return {
    receiver: reader.string(),
    options: {
      limit: reader.number(),
      maxBytes: reader.number(),
      after: reader.number(),
      exceptSenders: reader.list(() => reader.string()),
      exceptSequences: reader.list(() => reader.number()),
    },
  };
}

export const encodeReadResult = (messages: readonly QueuedMessage[]): Uint8Array =>
  new FieldWriter().list(messages, writeQueuedMessage).writtenBytes;

export const decodeReadResult = (result: Uint8Array): readonly QueuedMessage[] =>
  new FieldReader(result).list(readQueuedMessage);

/**
 * Captures the table's outbox messages and collection items for a snapshot, and returns them as
 * length-prefixed records in chunks of about `chunkBytes`. Each chunk is encoded only when it is read.
 */
export function encodeQueueRecords({ queue, items }: StateTable, chunkBytes: number): Iterable<Uint8Array> {
  return encodeChunks(queue.lastSequence, queue.entries(), items.entries(), chunkBytes);
}

function* encodeChunks(
  lastSequence: number,
  messages: Iterable<QueuedMessage>,
  items: Iterable<Item>,
  chunkBytes: number,
): Iterable<Uint8Array> {
  let writer = new FieldWriter();
  function* writeAll<T>(type: number, values: Iterable<T>, write: (value: T) => void): Iterable<Uint8Array> {
    for (const value of values) {
      writer.writeLengthPrefixed(() => {
        writer.byte(type);
        write(value);
      });
      if (writer.length < chunkBytes) continue;
      yield writer.writtenBytes;
      // Allocate a little more than `chunkBytes`, because the last record of a chunk usually ends beyond that
      // size.
      writer = new FieldWriter(chunkBytes + 4_096);
    }
  }
  yield* writeAll(recordTypes.lastSequence, [lastSequence], (sequence) => writer.number(sequence));
  yield* writeAll(recordTypes.message, messages, (message) => writeQueuedMessage(writer, message));
  yield* writeAll(recordTypes.item, items, ({ name, value }) => writer.bytes(name).bytes(value));
  yield writer.writtenBytes;
}

/**
 * Adds a snapshot record, without its length prefix, to the table.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the record is invalid.
 */
export function restoreQueueRecord({ queue, items }: StateTable, record: Uint8Array): void {
  const reader = new FieldReader(record);
  switch (reader.byte()) {
    case recordTypes.lastSequence:
      queue.lastSequence = reader.number();
      return;
    case recordTypes.message:
      return queue.put(readQueuedMessage(reader));
    case recordTypes.item:
      return items.put({ name: reader.bytes(), value: reader.bytes() });
    default:
      throw storageCorrupt('a replicated record has an unknown type');
  }
}

const writeMessage = (
  writer: FieldWriter,
  { id, receiver, sender, sentMs, content }: NewMessage,
): FieldWriter => writer.string(id).string(receiver).string(sender).number(sentMs).bytes(content);

const readMessage = (reader: FieldReader): NewMessage => ({
  id: reader.string(),
  receiver: reader.string(),
  sender: reader.string(),
  sentMs: reader.number(),
  content: reader.bytes(),
});

const writeQueuedMessage = (writer: FieldWriter, message: QueuedMessage): FieldWriter =>
  writeMessage(writer, message).number(message.sequence).number(message.attempts).number(message.dueMs);

function readQueuedMessage(reader: FieldReader): QueuedMessage {
  const { id, receiver, sender, sentMs, content: view } = readMessage(reader);
  const [sequence, attempts, dueMs] = [reader.number(), reader.number(), reader.number()];
  // Copy the content, so that a message that waits for long doesn't keep its whole page in memory.
  return { id, receiver, sender, sentMs, content: new Uint8Array(view), sequence, attempts, dueMs };
}

const writeRef = (writer: FieldWriter, { sequence, id }: MessageRef): FieldWriter =>
  writer.number(sequence).string(id);

const readRef = (reader: FieldReader): MessageRef => ({ sequence: reader.number(), id: reader.string() });

function writeItemChange(writer: FieldWriter, { name, value }: ItemChange): void {
  writer.bytes(name).byte(Number(value !== undefined));
  if (value !== undefined) writer.bytes(value);
}

const readItemChange = (reader: FieldReader): ItemChange => ({
  name: reader.bytes(),
  value: reader.byte() === 1 ? reader.bytes() : undefined,
});

function writeUpdate(writer: FieldWriter, update: QueueUpdate): void {
  writeRef(writer.byte(updateTypes[update.kind]), update);
  if (update.kind === 'replace') writeMessage(writer, update.message);
  if (update.kind === 'postpone') writer.number(update.attempts).number(update.dueMs);
}

function readUpdate(reader: FieldReader): QueueUpdate {
  const [type, ref] = [reader.byte(), readRef(reader)];
  if (type === updateTypes.delete) return { ...ref, kind: 'delete' };
  if (type === updateTypes.replace) return { ...ref, kind: 'replace', message: readMessage(reader) };
  if (type !== updateTypes.postpone) throw storageCorrupt('a replicated update has an unknown type');
  return { ...ref, kind: 'postpone', attempts: reader.number(), dueMs: reader.number() };
}
