// The binary formats of the replicated state store. Numbers below are sizes in bytes. Integers are
// big-endian, and 8-byte fields are doubles, which hold every safe integer.
//
// - command: type 1 | key hash 32 | epoch 8 | version 8 | valueMaxBytes 8 | totalMaxBytes 8 | content, which is
//   a state, an event or a patch
// - query: type 1 | key hash 32
// - state: owner 8 | epoch 8 | version 8 | flags 1 | { length 4 | bytes } for each of key name (UTF-16),
//   index row, reminders and value that is present, and for each event
// - snapshot: { length 4 | key hash 32 | state } for each key. Once the queue is enabled, an end marker and the
//   records of `queue-codec.ts` follow.
//
// Key names, index rows and reminders are stored only after the state index has been enabled. Snapshots then
// start with a marker record that is too short to hold a key. The marker changes once the queue is enabled.

import { hash } from 'node:crypto';

import {
  ByteArena,
  type Fence,
  type Listing,
  type OwnedState,
  type StateLimits,
  type StateRefusal,
  type StateWrite,
  storageCorrupt,
} from '@actor/core/plugin';

interface FencedCommand {
  readonly key: string;
  readonly fence: Fence;
  /** The proposer's limits. They are part of the command, so that replicas with different options reach the same decision. */
  readonly limits: StateLimits;
}

export type StateCommand =
  | { readonly kind: 'claim'; readonly key: string; readonly epoch: number }
  | (FencedCommand & { readonly kind: 'write'; readonly write: StateWrite })
  /** A save whose value is given as a patch against the stored one. See value-patch.ts. */
  | (FencedCommand & { readonly kind: 'patch'; readonly patch: Uint8Array })
  /**
   * Updates only a key's index row (`row`) or its reminders (`times`), and not its state. This command is
   * wrapped in a `listed` command (see index-codec.ts), which holds the new data. An update of reminders
   * checks only the epoch in `fence`, not the version.
   */
  | (FencedCommand & { readonly kind: 'row' | 'times' });

/**
 * The result of a command. `taken` means success. `unknown` means that this release doesn't support the
 * command. `unnamed` means that the command must be sent again with the key's name instead of only its hash.
 * `partial` means that a `clear` command has left items in its range. `other-storage` means that the proposer is
 * wrong about whether the store is in memory or on disk.
 */
export type CommandResult = 'taken' | StateRefusal | 'unknown' | 'unnamed' | 'partial' | 'other-storage';

export interface StateQuery {
  /** The type of the query. `owner` returns a state that has only its owner. */
  readonly kind: 'owner' | 'state';
  readonly key: string;
}

/**
 * The marker at the start of a snapshot. `upgraded` means that the state index is enabled. `queue` means that
 * the outbox queue and collection items are enabled as well, and that the keys of deleted entities are
 * erased. `disk` means that the data is in another group.
 */
export type SnapshotMark = keyof typeof snapshotMarkers;

const commandKinds = ['claim', 'save', 'append', 'delete', 'row', 'times', 'patch'] as const;
const queryKinds = ['owner', 'state'] as const;
const resultCodes: readonly CommandResult[] = [
  'taken',
  'outdated',
  'too-large',
  'full',
  'unknown',
  'unnamed',
  'partial',
  'other-storage',
];
const flagBits = { value: 1, name: 2, row: 4, times: 8 };
const snapshotMarkers = { upgraded: '\0\0\0\x04rows', queue: '\0\0\0\x04msgs', disk: '\0\0\0\x04disk' };
const endOfStatesMarker = '\0\0\0\x04ends';

const hashedKeyBytes = 32;
const claimCommandBytes = 1 + hashedKeyBytes + 8;
const writeHeaderBytes = claimCommandBytes + 24;
const stateHeaderBytes = 25;

/**
 * Hashes a key to a fixed length. It hashes the UTF-16 bytes, which also distinguish strings with lone
 * surrogates.
 */
export const hashKey = (key: string): string => hash('sha256', Buffer.from(key, 'utf16le'), 'binary');

export const noContent: Uint8Array = new Uint8Array(0);

/** Returns the state, event or patch that a command carries. */
export function contentOf(command: StateCommand): Uint8Array {
  if (command.kind === 'patch') return command.patch;
  return command.kind === 'write' && command.write.kind !== 'delete' ? command.write.bytes : noContent;
}

/**
 * Encodes a command. Its content is also the end of each command that wraps this one. To copy a large state only once,
 * pass `noContent` here, and the content to the outermost encoder.
 */
export function encodeCommand(command: StateCommand, content: Uint8Array = contentOf(command)): Uint8Array {
  const { kind, key } = command;
  if (kind === 'claim') {
    const bytes = allocateWithKey(claimCommandBytes, commandKinds.indexOf(kind), key);
    bytes.writeDoubleBE(command.epoch, 1 + hashedKeyBytes);
    return bytes;
  }
  const { fence, limits } = command;
  const write = kind === 'write' ? command.write : { kind };
  const bytes = allocateWithKey(writeHeaderBytes + content.length, commandKinds.indexOf(write.kind), key);
  const counts = [fence.epoch, fence.version, limits.valueMaxBytes, limits.totalMaxBytes];
  for (const [at, count] of counts.entries()) bytes.writeDoubleBE(count, 1 + hashedKeyBytes + 8 * at);
  bytes.set(content, writeHeaderBytes);
  return bytes;
}

/**
 * Decodes a command, or returns undefined if this release doesn't support it. The content is a view of the
 * entry.
 */
export function decodeCommand(entry: Uint8Array): StateCommand | undefined {
  const bytes = asBuffer(entry);
  const kind = commandKinds[bytes[0] ?? commandKinds.length];
  if (kind === undefined || bytes.length < (kind === 'claim' ? claimCommandBytes : writeHeaderBytes))
    return undefined;
  const key = readHashedStateKey(bytes, 1);
  const count = (at: number): number => bytes.readDoubleBE(1 + hashedKeyBytes + 8 * at);
  if (kind === 'claim') return { kind, key, epoch: count(0) };
  const fence = { epoch: count(0), version: count(1) };
  const limits = { valueMaxBytes: count(2), totalMaxBytes: count(3) };
  if (kind === 'row' || kind === 'times') return { kind, key, fence, limits };
  if (kind === 'patch') return { kind, key, patch: entry.subarray(writeHeaderBytes), fence, limits };
  const write = kind === 'delete' ? { kind } : { kind, bytes: entry.subarray(writeHeaderBytes) };
  return { kind: 'write', key, write, fence, limits };
}

export const encodeResult = (result: CommandResult): Uint8Array => Uint8Array.of(resultCodes.indexOf(result));
export const decodeResult = (bytes: Uint8Array): CommandResult =>
  resultCodes[bytes[0] ?? resultCodes.length] ?? 'unknown';

export const encodeQuery = ({ kind, key }: StateQuery): Uint8Array =>
  allocateWithKey(1 + hashedKeyBytes, queryKinds.indexOf(kind), key);

export function decodeQuery(query: Uint8Array): StateQuery | undefined {
  const kind = queryKinds[query[0] ?? queryKinds.length];
  if (kind === undefined || query.length !== 1 + hashedKeyBytes) return undefined;
  return { kind, key: readHashedStateKey(asBuffer(query), 1) };
}

export function encodeState(state: OwnedState): Buffer {
  const bytes = Buffer.allocUnsafe(encodedStateBytes(state));
  writeState(bytes, 0, state);
  return bytes;
}

/**
 * Decodes the state of a key. The content is copied.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the bytes are invalid.
 */
export function decodeState(state: Uint8Array): OwnedState {
  const { value, events, ...mark } = parseState(asBuffer(state), 0, state.length);
  return { ...mark, value: value?.slice(), events: events.map((event) => event.slice()) };
}

/**
 * Encodes a snapshot as length-prefixed records, in chunks of up to `pieceBytes`. A larger record gets a
 * chunk of its own. Records share buffers, because garbage-collecting one buffer per key would take longer
 * than the encoding itself.
 */
export function* encodeEntries(
  entries: Iterable<readonly [string, OwnedState]>,
  pieceBytes: number,
  mark: SnapshotMark | undefined,
): Iterable<Uint8Array> {
  let piece = Buffer.allocUnsafe(pieceBytes);
  let end = mark === undefined ? 0 : piece.write(snapshotMarkers[mark], 'latin1');
  for (const [key, state] of entries) {
    const length = hashedKeyBytes + encodedStateBytes(state);
    if (end + 4 + length > piece.length) {
      yield piece.subarray(0, end);
      piece = Buffer.allocUnsafe(Math.max(pieceBytes, 4 + length));
      end = 0;
    }
    piece.writeUInt32BE(length, end);
    piece.write(key, end + 4, 'latin1');
    writeState(piece, end + 4 + hashedKeyBytes, state);
    end += 4 + length;
  }
  yield piece.subarray(0, end);
  if (mark === 'queue') yield Buffer.from(endOfStatesMarker, 'latin1');
}

/**
 * Decodes a snapshot whose chunks may be split anywhere, and yields the entries that each chunk completes.
 * Their content is a view of the chunk.
 * @param marked - Called before the first entry, if the snapshot starts with a format marker.
 * @param onQueueRecord - Called for each record after the states, without its length prefix.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the snapshot is invalid.
 */
export async function* decodeEntries(
  pieces: AsyncIterable<Uint8Array>,
  marked?: (mark: SnapshotMark) => void,
  onQueueRecord?: (record: Uint8Array) => void,
): AsyncIterable<Iterable<readonly [string, OwnedState]>> {
  let buffered: Uint8Array[] = [];
  let bufferedBytes = 0;
  let wantedBytes = 4;
  let isAfterStates = false;
  for await (const piece of pieces) {
    buffered.push(piece);
    bufferedBytes += piece.length;
    if (bufferedBytes < wantedBytes) continue;
    const bytes = Buffer.concat(buffered);
    const entries: (readonly [string, OwnedState])[] = [];
    const lengthAt = (at: number): number => 4 + (at + 4 <= bytes.length ? bytes.readUInt32BE(at) : 0);
    let at = 0;
    for (; at + 4 <= bytes.length && at + lengthAt(at) <= bytes.length; at += lengthAt(at)) {
      const state = at + 4 + hashedKeyBytes;
      const end = at + lengthAt(at);
      const text = end < state ? bytes.toString('latin1', at, end) : undefined;
      if (isAfterStates) onQueueRecord?.(bytes.subarray(at + 4, end));
      else if (text === endOfStatesMarker) isAfterStates = true;
      else if (text === snapshotMarkers.upgraded) marked?.('upgraded');
      else if (text === snapshotMarkers.queue) marked?.('queue');
      else if (text === snapshotMarkers.disk) marked?.('disk');
      else entries.push([readHashedStateKey(bytes, at + 4), parseState(bytes, state, end)]);
    }
    yield entries;
    buffered = [bytes.subarray(at)];
    bufferedBytes = bytes.length - at;
    wantedBytes = lengthAt(at);
  }
  if (bufferedBytes > 0) throw corruptStateError();
}

/** Parses a state record. The content is a view of `bytes`. */
function parseState(bytes: Buffer, start: number, end: number): OwnedState {
  let at = start + stateHeaderBytes;
  if (at > end) throw corruptStateError();
  /** Skips one length-prefixed part, and returns the offset at which its bytes start. */
  const skipPart = (): number => {
    const first = at + 4;
    at = first + (first <= end ? bytes.readUInt32BE(at) : Infinity);
    if (at > end) throw corruptStateError();
    return first;
  };
  const read = (): Uint8Array => {
    const first = skipPart();
    return new Uint8Array(bytes.buffer, bytes.byteOffset + first, at - first);
  };
  const flags = bytes[start + 24] ?? 0;
  const text = (flag: number, encoding: BufferEncoding): string | undefined =>
    flags & flag ? bytes.toString(encoding, skipPart(), at) : undefined;
  const name = text(flagBits.name, 'utf16le');
  const listing =
    name === undefined
      ? undefined
      : { name, row: text(flagBits.row, 'latin1'), times: text(flagBits.times, 'latin1') };
  const value = flags & flagBits.value ? read() : undefined;
  const events: Uint8Array[] = [];
  while (at < end) events.push(read());
  const fence = { epoch: bytes.readDoubleBE(start + 8), version: bytes.readDoubleBE(start + 16) };
  return { owner: bytes.readDoubleBE(start), fence, value, events, listing };
}

/**
 * The allocator for encoded commands. Node's shared buffer pool is avoided: a command may wait seconds for a
 * leader, and each small command could keep a whole pool block from being freed.
 */
export const commandAllocator: ByteArena = new ByteArena();

function allocateWithKey(length: number, kind: number, key: string): Buffer {
  const bytes = commandAllocator.allocate(length);
  bytes[0] = kind;
  bytes.write(key, 1, 'latin1');
  return bytes;
}

export const lengthPrefixedSize = (part: Uint8Array | string | undefined): number =>
  part === undefined ? 0 : 4 + part.length;

const encodedListingBytes = ({ name, row, times }: Listing): number =>
  4 + 2 * name.length + lengthPrefixedSize(row) + lengthPrefixedSize(times);

function encodedStateBytes({ value, events, listing }: OwnedState): number {
  let bytes =
    stateHeaderBytes + lengthPrefixedSize(value) + (listing === undefined ? 0 : encodedListingBytes(listing));
  for (const event of events) bytes += 4 + event.length;
  return bytes;
}

/** Writes a state record, which takes `encodedStateBytes(state)` bytes. */
function writeState(
  bytes: Buffer,
  start: number,
  { owner, fence, value, events, listing }: OwnedState,
): void {
  bytes.writeDoubleBE(owner, start);
  bytes.writeDoubleBE(fence.epoch, start + 8);
  bytes.writeDoubleBE(fence.version, start + 16);
  let flags = value === undefined ? 0 : flagBits.value;
  let at = start + stateHeaderBytes;
  if (listing !== undefined) {
    const { name, row, times } = listing;
    flags |=
      flagBits.name | (row === undefined ? 0 : flagBits.row) | (times === undefined ? 0 : flagBits.times);
    at = writeString(bytes, at, name, 'utf16le');
    if (row !== undefined) at = writeString(bytes, at, row, 'latin1');
    if (times !== undefined) at = writeString(bytes, at, times, 'latin1');
  }
  bytes[start + 24] = flags;
  const write = (part: Uint8Array): void => {
    bytes.writeUInt32BE(part.length, at);
    bytes.set(part, at + 4);
    at += 4 + part.length;
  };
  if (value !== undefined) write(value);
  for (const event of events) write(event);
}

/** Writes a length-prefixed string and returns its end offset. */
function writeString(bytes: Buffer, at: number, text: string, encoding: BufferEncoding): number {
  const length = bytes.write(text, at + 4, encoding);
  return bytes.writeUInt32BE(length, at) + length;
}

const readHashedStateKey = (bytes: Buffer, at: number): string =>
  bytes.toString('latin1', at, at + hashedKeyBytes);

export const asBuffer = ({ buffer, byteOffset, byteLength }: Uint8Array): Buffer =>
  Buffer.from(buffer, byteOffset, byteLength);

const corruptStateError = (): Error => storageCorrupt('a replicated state is invalid');
