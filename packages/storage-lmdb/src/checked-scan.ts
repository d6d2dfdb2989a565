// Checks that a read of an LMDB file has missed no record. A damaged key stays at its position in the file, but no
// longer sorts there, so LMDB passes over the record or stops at it, without an error. A read therefore also verifies
// the record on each side of its range, whose header checksum covers its key.

import type { ActorError } from '@actor/core';
import { storageCorrupt } from '@actor/core/plugin';

import { isLocalSlot } from './eviction-ring.ts';
import type { KeyedRecord, KeyRange } from './record-file.ts';
import { readHeader } from './record.ts';

export interface CursorSource {
  /**
   * Yields the records from `start` on, or those before it in descending order. Without `start`, it begins at an end
   * of the file. It ends early at a key of length 0, which is how a zeroed record reads.
   */
  open(start: Buffer | undefined, isDescending: boolean): Iterable<KeyedRecord>;
  isEmpty(): boolean;
}

const damagedKey = (): ActorError => storageCorrupt('a key is damaged, so records may be missing');

/** Throws ACTOR_STORAGE_CORRUPT if there is a record, and its key doesn't match its checksum. */
export function assertIntactKey(record: KeyedRecord | undefined): void {
  if (record === undefined || isLocalSlot(record)) return;
  if (readHeader(record.key, record.value) === undefined) throw damagedKey();
}

/** Passes records on, for a caller that compares their keys before it verifies their data. */
export function* withIntactKeys(records: Iterable<KeyedRecord>): Iterable<KeyedRecord> {
  for (const record of records) {
    assertIntactKey(record);
    yield record;
  }
}

/** Like `source.open`, but throws if a key is out of order, or if the records end before the file does. */
export function* scanFrom(source: CursorSource, start: Buffer, isDescending: boolean): Iterable<KeyedRecord> {
  const isAhead = (key: Buffer): boolean => key.compare(start) < 0 === isDescending;
  const order = isDescending ? -1 : 1;
  let previous: Buffer | undefined;
  for (const record of source.open(start, isDescending)) {
    if (previous === undefined ? !isAhead(record.key) : record.key.compare(previous) !== order)
      throw damagedKey();
    previous = record.key;
    yield record;
  }
  const [last] = source.open(undefined, !isDescending);
  const isAtEnd = last === undefined ? source.isEmpty() : (previous?.equals(last.key) ?? !isAhead(last.key));
  if (!isAtEnd) throw damagedKey();
}

/** Verifies and returns the first key of `scanFrom`. */
export function verifyNeighbor(
  source: CursorSource,
  start: Buffer,
  isDescending: boolean,
): Buffer | undefined {
  const [neighbor] = scanFrom(source, start, isDescending);
  assertIntactKey(neighbor);
  return neighbor?.key;
}

/** Verifies that a key which a lookup didn't find is really absent. */
export function assertAbsent(source: CursorSource, key: Buffer): void {
  verifyNeighbor(source, key, true);
  // A damaged branch page can send a lookup to the leaf before the right one.
  if (verifyNeighbor(source, key, false)?.equals(key) === true) throw damagedKey();
}

/** Yields all records of a range. The caller verifies their checksums, so that it can name or delete a corrupt one. */
export function* scanRange(
  source: CursorSource,
  { from, before }: KeyRange,
  isDescending: boolean,
): Iterable<KeyedRecord> {
  const start = isDescending ? before : from;
  verifyNeighbor(source, start, !isDescending);
  for (const record of scanFrom(source, start, isDescending)) {
    if (isDescending ? record.key.compare(from) < 0 : record.key.compare(before) >= 0) {
      assertIntactKey(record);
      return;
    }
    yield record;
  }
}
