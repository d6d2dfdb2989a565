// Encodes and decodes the index rows and reminders that a row of `entity` holds itself. See `schema-inline.ts`.
//
// The list `id` takes no column: its sort keys follow from the keys, whose index also lists a type's entities. A row
// whose sort key there is not the expected one is stored in the index tables instead.

import { Buffer } from 'node:buffer';

import type { IndexHit, IndexRow } from '@actor/core/plugin';

import { turnIdBytes, turnScopeBytes } from '../schema/schema-inline.ts';
import {
  byteaArrayLiteral,
  decodeBytea,
  decodeFields,
  type LosslessFields,
  type ReminderColumns,
  toLosslessJson,
} from './index-content.ts';
import { entityTypeOf, type IndexNames, type InlineShape } from './index-names.ts';

export const idList = 'id';

export interface InlineRowColumns {
  readonly shape: InlineShape;
  readonly fields: string;
  readonly place: Buffer | null;
  /** An array literal. */
  readonly places: string | null;
}

export interface InlineReminderColumns {
  readonly turn: Buffer;
  /** The key as JSON, or null if the column `key` has it. */
  readonly key: string | null;
}

/** The `parts` of a shape: the names of its lists, and then those of its fields. */
type Parts = readonly string[];
export type StoredInlineRow = readonly [parts: Parts, key: string, fields: string, places: readonly string[]];
type StoredInlineHit = readonly [key: string, fields: LosslessFields, place: string];
/** The hits of one shape, or their number. */
export type StoredInlinePage = readonly [parts: Parts, hits: readonly StoredInlineHit[] | readonly [number]];

/** Printable ASCII without a backslash, which has the same bytes in every encoding of a database. */
const inlineKeyPattern = /^[ -[\]-~]+$/;
/** The sort key of a text is this tag, its bytes plus the offset, and a zero. */
const [textTag, textOffset] = [5, 2];

/** Returns the columns for an index row, or undefined if it belongs into the index tables. */
export function toInlineRowColumns(
  names: IndexNames,
  key: string,
  row: IndexRow,
): InlineRowColumns | undefined {
  const kind = entityTypeOf(key);
  if (row.isCovering !== false || kind === undefined || !inlineKeyPattern.test(key)) return undefined;
  const lists = Object.keys(row.places);
  const [byId, place, ...places] = Object.values(row.places);
  if (byId === undefined || lists[0] !== idList || Buffer.compare(byId, idSortKey(key)) !== 0)
    return undefined;
  const fields = Object.values(row.fields).flatMap((value, at) =>
    value === null ? [] : `"${at}":${toLosslessJson(value)}`,
  );
  return {
    shape: names.inlineShape(kind, lists, Object.keys(row.fields)),
    fields: `{${fields.join()}}`,
    place: place === undefined ? null : Buffer.from(place),
    places: places.length === 0 ? null : byteaArrayLiteral(places),
  };
}

export function toInlineReminderColumns(
  rowId: Buffer,
  { scope, shard, dueMs, key }: ReminderColumns,
  storesKey: boolean,
): InlineReminderColumns {
  const turn = Buffer.allocUnsafe(turnScopeBytes + 2 + 8 + turnIdBytes).fill(0);
  scope.copy(turn, 0, 0, turnScopeBytes);
  const dueAt = turn.writeUInt16BE(shard, turnScopeBytes);
  rowId.copy(turn, turn.writeBigUInt64BE(BigInt(dueMs) + 2n ** 53n, dueAt), rowId.length - turnIdBytes);
  return { turn, key: storesKey ? null : key };
}

export function decodeInlineRow([parts, key, fields, places]: StoredInlineRow): IndexRow {
  const sortKeys = [idSortKey(key), ...places.map((place) => new Uint8Array(decodeBytea(place)))];
  const lists = namesIn(parts, 'l');
  return {
    fields: nameFields(namesIn(parts, 'f'), JSON.parse(fields) as LosslessFields),
    places: Object.fromEntries(sortKeys.map((sortKey, at) => [lists[at] ?? '', sortKey])),
  };
}

export function decodeInlineHits(list: string, [parts, hits]: StoredInlinePage): readonly IndexHit[] {
  const names = namesIn(parts, 'f');
  return (hits as readonly StoredInlineHit[]).map(([key, fields, place]) => ({
    key,
    place: list === idList ? idSortKey(key) : new Uint8Array(Buffer.from(place, 'hex')),
    fields: nameFields(names, fields),
  }));
}

/** Returns the lowest bytes of an id whose sort key is at least `bound`. */
export function firstIdFrom(bound: Uint8Array): Buffer {
  const [tag = 0] = bound;
  if (tag !== textTag) return tag < textTag ? Buffer.alloc(0) : Buffer.of(0xff);
  const end = bound.findIndex((byte) => byte < textOffset);
  const id = bound.subarray(1, end < 0 ? undefined : end).map((byte) => byte - textOffset);
  const isIdIncluded = end < 0 || (end === bound.length - 1 && bound[end] === 0);
  return Buffer.from(isIdIncluded ? id : [...id, 0]);
}

function idSortKey(key: string): Uint8Array {
  const slash = key.indexOf('/');
  const bytes = new Uint8Array(key.length - slash + 1);
  bytes[0] = textTag;
  for (let at = slash + 1; at < key.length; at += 1) bytes[at - slash] = key.charCodeAt(at) + textOffset;
  return bytes;
}

const namesIn = (parts: Parts, prefix: 'l' | 'f'): readonly string[] =>
  parts.filter((part) => part.startsWith(prefix)).map((part) => JSON.parse(part.slice(1)) as string);

const nameFields = (names: readonly string[], byPosition: LosslessFields): IndexRow['fields'] =>
  decodeFields(Object.fromEntries(names.map((name, at) => [name, byPosition[at] ?? null])));
