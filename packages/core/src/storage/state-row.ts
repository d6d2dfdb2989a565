// Encodes index rows for stores that hold bytes. This is a stored format.
//
// ```
// header length (4 bytes) | header | the sort keys, concatenated
// header: JSON of [[[field, value], …], [[index name, length of its sort key], …]]
// ```
//
// A date is written as [milliseconds], and -0 as [].

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import type { IndexRange, IndexRow, IndexValue } from './state-index.ts';

type StoredValue = Exclude<IndexValue, Date> | readonly number[];
type RowHeader = readonly [
  readonly (readonly [string, StoredValue])[],
  readonly (readonly [string, number])[],
];

/** The names of a row's fields and secondary indexes. */
export interface RowShape {
  readonly fields: readonly string[];
  readonly lists: readonly string[];
}

export function encodeRow({ fields, places }: IndexRow): Uint8Array {
  const lists = Object.entries(places);
  const header: RowHeader = [
    Object.entries(fields).map(([name, value]) => [name, encodeValue(value)]),
    lists.map(([name, { length }]) => [name, length]),
  ];
  const text = JSON.stringify(header);
  let at = 4 + Buffer.byteLength(text);
  const bytes = Buffer.allocUnsafe(lists.reduce((sum, [, { length }]) => sum + length, at));
  bytes.writeUInt32BE(at - 4);
  bytes.write(text, 4);
  for (const [, sortKey] of lists) {
    bytes.set(sortKey, at);
    at += sortKey.length;
  }
  return bytes;
}

/** Decodes a row. The sort keys in the result are copies. */
export function decodeRow(row: Uint8Array): IndexRow {
  const bytes = Buffer.from(row.buffer, row.byteOffset, row.length);
  let at = 4 + bytes.readUInt32BE();
  const [fields, lists] = JSON.parse(bytes.toString('utf8', 4, at)) as RowHeader;
  const next = (length: number): Uint8Array => new Uint8Array(bytes.subarray(at, (at += length)));
  return {
    fields: Object.fromEntries(fields.map(([name, value]) => [name, decodeValue(value)])),
    places: Object.fromEntries(lists.map(([name, length]) => [name, next(length)])),
  };
}

/** Returns the sorted field and index names of a row. A missing row has none. */
export const shapeOfRow = (row: IndexRow | undefined): RowShape => ({
  fields: Object.keys(row?.fields ?? {}).toSorted(),
  lists: Object.keys(row?.places ?? {}).toSorted(),
});

/**
 * Returns true if rows with these fields and indexes can't answer the range query, because they lack its
 * index or one of its fields.
 */
export const isShapeBehind = ({ fields, lists }: RowShape, range: IndexRange): boolean =>
  (range.isSparse !== true && !lists.includes(range.list)) ||
  !range.fields.every((field) => fields.includes(field));

const rowStampPattern = /^#[\da-f]{14}$/;

/**
 * Returns true if this is the name of the internal field that the cluster adds to each index row. That field
 * (the stamp) identifies the version of the index definition that computed the row. A store persists it like
 * any other field, but should hide it in human-readable views.
 */
export const isRowStamp = (name: string): boolean => name.startsWith('#') && rowStampPattern.test(name);

/** Returns the entity type of a key, or undefined if the key has none. */
export function kindOfKey(key: string): string | undefined {
  const end = key.indexOf('/');
  return end < 0 ? undefined : key.slice(0, end);
}

/**
 * Returns a text that the keys of the jobs that were enqueued in the same half minute share, or undefined for any other
 * key. A store that hashes keys may keep such keys together, so that their writes change few pages. Stores persist the
 * result, so the rule can't change. Only a cluster of version 9 generates these ids.
 */
export function periodOfKey(key: string): string | undefined {
  return key.endsWith('~q') ? /^[^/]*\/[\da-v]{6}(?=[\da-v]{19}~q$)/.exec(key)?.[0] : undefined;
}

function encodeValue(value: IndexValue): StoredValue {
  if (typeof value === 'object' && value !== null) return [value.getTime()];
  return Object.is(value, -0) ? [] : value;
}

function decodeValue(stored: StoredValue): IndexValue {
  if (stored === null || typeof stored !== 'object') return stored;
  return stored[0] === undefined ? -0 : new Date(stored[0]);
}
