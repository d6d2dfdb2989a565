// The key layout of the state file, with sizes in bytes. This is a stored format: format 1 has the first four lines, format 2 those up to prefix 8, and format 3 those up to 12.
//
//   0                                           the identity record: cluster name and format
//   1 | slot 4                                  the digest of the empty key that is evicted when the slot is reused
//   2 | digest 32 | 0                           a state's metadata
//   2 | digest 32 | version 8                   a value or an event
//   2 | digest 32 | -1, and -2                  a state's index row, and its reminders
//   3 to 7 | key                                an entry of the index, whose keys are in core's `catalog-tables.ts`
//   8                                           present once every key is known; a file without it is scanned
//   9 | position 32 | sequence 8 | id           a queued message's entry, under the hash of its receiver
//  10 | position 32 | sequence 8 | id           a queued message's body
//  11                                           the last sequence number that a message was given
//  12 | name                                    an item
//  13                                           only in a replica: the next slot of the eviction ring
//  14                                           only in a replica: the size that counts towards `totalMaxBytes`
// 255                                           only in a replica: its checkpoint

import { hash } from 'node:crypto';

import type { KeyRange } from './record-file.ts';

export const tablePrefixes = {
  slots: 1,
  states: 2,
  groups: 3,
  ids: 4,
  places: 5,
  tallies: 6,
  wakes: 7,
  allNamed: 8,
  messageEntries: 9,
  messageBodies: 10,
  lastSequence: 11,
  items: 12,
  evictionCursor: 13,
  heldBytes: 14,
  checkpoint: 255,
} as const;

/**
 * The special version numbers under which an entity's metadata (`mark`), index row (`row`) and reminders
 * (`times`) are stored. Real versions start at 1.
 */
export const reservedVersionNumbers = { mark: 0, row: -1, times: -2 } as const;

/**
 * Hashes any string to a fixed-length key. The string is encoded as UTF-16, because UTF-8 would map different
 * lone surrogates to the same bytes.
 */
export const digestOf = (key: string): Buffer => hash('sha256', Buffer.from(key, 'utf16le'), 'buffer');

/** Returns the tag of an entity type in the keys of the index. */
export const kindTagOf = (kind: string): Buffer => digestOf(kind).subarray(0, 12);

export function stateKey(digest: Buffer, version: number): Buffer {
  const key = Buffer.allocUnsafe(41);
  key[0] = tablePrefixes.states;
  key.set(digest, 1);
  key.writeDoubleBE(version, 33);
  return key;
}

export const tableKey = (table: number, ...rest: readonly Uint8Array[]): Buffer =>
  Buffer.concat([Buffer.of(table), ...rest]);

/** Returns the range of all keys with a prefix. */
export function prefixRange(from: Buffer): KeyRange {
  const last = from.findLastIndex((byte) => byte < 255);
  const before = Buffer.from(from.subarray(0, last + 1));
  before[last] = from.readUInt8(last) + 1;
  return { from, before };
}

/** Returns the smallest key that sorts after the given one. */
export const keyAfter = (key: Buffer): Buffer => Buffer.concat([key, Buffer.of(0)]);
