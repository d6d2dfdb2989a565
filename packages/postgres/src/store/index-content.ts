// Encodes and decodes index rows and reminders for the schema's functions. Fields are stored twice:
// losslessly for `find`, and as plain JSON for SQL reports.

import { Buffer } from 'node:buffer';

import type { IndexHit, IndexRow, IndexValue, Wake } from '@actor/core/plugin';

import { hashBytes, type IndexNames, entityTypeOf, toBinaryKey, toStorableText } from './index-names.ts';

/** A losslessly encoded field value. A date is an array of its milliseconds, and -0 is an empty array. */
type LosslessValue = Exclude<IndexValue, Date> | readonly [number?];
export type LosslessFields = Record<string, LosslessValue | IndexValue>;

export type StoredIndexHit = readonly [place: string, key: string, fields: LosslessFields];
export type StoredIndexRow = readonly [entry: string, parts: readonly string[], places: readonly string[]];
export type StoredReminders = readonly [
  shard: number,
  dueMs: number,
  setMs: number,
  count: number,
  failed: number,
  notes: string,
];

/**
 * The column values for the table `entity_key`, which holds each entity's key and indexed fields.
 * `fields` is JSON. `parts` (the index and field names) and `places` (the entity's sort key in each index)
 * are PostgreSQL array literals.
 */
export interface IndexRowColumns {
  readonly cluster: string;
  readonly key: string;
  readonly name: Buffer;
  readonly shape: Buffer;
  readonly fields: string;
  readonly entry: string;
  readonly parts: string;
  readonly places: string;
  /** Whether the entries in `entity_place` get a copy of the fields. */
  readonly isCovering: boolean;
}

/**
 * The column values for the table `entity_wake`, which holds each entity's reminders and the time at which
 * the next one is due.
 */
export interface ReminderColumns extends Wake {
  readonly scope: Buffer;
  /** The entity's key, encoded as JSON. */
  readonly key: string;
}

/** Formats bytes as a `bytea[]` literal, each after its prefix in hexadecimal. */
export const byteaArrayLiteral = (all: readonly Uint8Array[], prefixes: readonly string[] = []): string =>
  `{${all.map((bytes, at) => String.raw`\\x${prefixes[at] ?? ''}${Buffer.from(bytes).toString('hex')}`).join()}}`;

/** Returns the `entity_key` columns for an index row, or null if the key can't be indexed. */
export function toIndexRowColumns(names: IndexNames, key: string, row: IndexRow): IndexRowColumns | null {
  const kind = entityTypeOf(key);
  if (kind === undefined) return null;
  const { shape, parts, prefixes, labels } = names.shape(
    kind,
    Object.keys(row.places),
    Object.keys(row.fields),
  );
  const exact: string[] = [];
  const plain: string[] = [];
  for (const { name, exactLabel, plainLabel } of labels) {
    const value = row.fields[name] ?? null;
    exact.push(exactLabel + toLosslessJson(value));
    if (plainLabel !== undefined) plain.push(plainLabel + toPlainJson(value));
  }
  return {
    cluster: toStorableText(names.clusterName),
    key: toStorableText(key),
    name: toBinaryKey(names.entityTypePrefix(kind), key),
    shape,
    fields: `{${plain.join()}}`,
    entry: `${JSON.stringify(key)},{${exact.join()}}`,
    parts,
    places: byteaArrayLiteral(Object.values(row.places), prefixes),
    isCovering: row.isCovering ?? true,
  };
}

export function decodeIndexRow([entry, parts, places]: StoredIndexRow): IndexRow {
  const [, fields] = JSON.parse(`[${entry}]`) as [string, LosslessFields];
  const lists = places.map((place, at): [string, Uint8Array] => [
    JSON.parse(parts[at]?.slice(1) ?? '') as string,
    new Uint8Array(decodeBytea(place).subarray(2 * hashBytes)),
  ]);
  return { fields: decodeFields(fields), places: Object.fromEntries(lists) };
}

/**
 * Decodes a page of index query results. Their sort keys share one buffer, because allocating a buffer for
 * each would take most of the time.
 */
export function decodeIndexHits(stored: readonly StoredIndexHit[]): readonly IndexHit[] {
  const { buffer } = new Uint8Array(Buffer.from(stored.map((hit) => hit[0]).join(''), 'hex'));
  let end = 0;
  return stored.map((hit) => {
    const place = new Uint8Array(buffer, end, hit[0].length / 2);
    end += place.length;
    return { key: hit[1], place, fields: decodeFields(hit[2]) };
  });
}

/**
 * Returns the `entity_wake` columns for an entity's reminders. The encoded reminders (`notes`) are copied,
 * because the caller may reuse the buffer.
 */
export function toReminderColumns(names: IndexNames, key: string, wake: Wake): ReminderColumns {
  const { shard, dueMs, setMs, count, failed, notes } = wake;
  const kind = entityTypeOf(key);
  const scope = kind === undefined ? Buffer.alloc(0) : names.entityTypePrefix(kind);
  return { scope, key: JSON.stringify(key), shard, dueMs, setMs, count, failed, notes: Buffer.from(notes) };
}

export function decodeReminders([shard, dueMs, setMs, count, failed, notes]: StoredReminders): Wake {
  return { shard, dueMs, setMs, count, failed, notes: new Uint8Array(Buffer.from(notes, 'base64')) };
}

/** Decodes a bytea value from PostgreSQL's JSON output. */
export const decodeBytea = (text: string): Buffer => Buffer.from(text.slice(2), 'hex');

export function toLosslessJson(value: IndexValue): string {
  if (typeof value === 'object') return value === null ? 'null' : `[${value.getTime()}]`;
  return Object.is(value, -0) ? '[]' : JSON.stringify(value);
}

/** Decodes losslessly encoded fields in place. */
export function decodeFields(fields: LosslessFields): IndexRow['fields'] {
  for (const name in fields) {
    const value = fields[name];
    // oxlint-disable-next-line no-restricted-globals -- this decodes a stored date and does not read the clock
    if (Array.isArray(value)) fields[name] = value.length === 0 ? -0 : new Date(value[0] as number);
  }
  return fields as IndexRow['fields'];
}

function toPlainJson(value: IndexValue): string {
  if (typeof value === 'object') return value === null ? 'null' : `"${formatTimestamp(value)}"`;
  return JSON.stringify(typeof value === 'string' ? toStorableText(value) : value);
}

/** Formats a date for PostgreSQL, which accepts no signed years, has no year 0 and starts at 4713 BC. */
function formatTimestamp(date: Date): string {
  const year = date.getUTCFullYear();
  if (year < -4712) return '-infinity';
  const afterYear = date.toISOString().slice(-20);
  return `${String(year > 0 ? year : 1 - year).padStart(4, '0')}${afterYear}${year > 0 ? '' : ' BC'}`;
}
