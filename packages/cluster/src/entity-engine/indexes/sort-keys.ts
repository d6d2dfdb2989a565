// Encodes index values as sort keys: bytes that sort in the order null, false, true, numbers, dates, and
// strings by code point. A sort key holds the values of a list's fields, followed by the id. No encoded value
// is a prefix of another, so all keys with the same leading values form one range. Stores persist these
// bytes, so the format can't change.

import { hash } from 'node:crypto';
import type { IndexRange, IndexValue } from '@actor/core/plugin';

/** The bounds of a query's range on one field. Both bounds have the same type. */
export interface Bounds {
  /** The lower bound, which is included. */
  readonly from?: IndexValue | undefined;
  /** The upper bound, which is excluded. */
  readonly before?: IndexValue | undefined;
}

const typeTags = { null: 1, boolean: 2, number: 3, date: 4, text: 5 } as const;
/** A byte that is greater than the first byte of any encoded value. */
const byteAboveAllTags = 0xff;
/**
 * The number of leading bytes of a string that determine its sort order. With this limit, a sort key of four
 * strings and an id fits in the store's `placeMaxBytes`.
 */
const stringPrefixMaxBytes = 256;
const stringHashBytes = 16;
/**
 * The bytes that end a complete string and a truncated string in a sort key. `stringByteOffset` is added to each
 * byte of the string, so that it sorts above both. That can't overflow, because UTF-8 never uses the highest
 * byte values.
 */
const [completeStringTerminator, truncatedStringTerminator, stringByteOffset] = [0, 1, 2];

/**
 * Returns the sort key of the values.
 * @param rest - an encoded suffix to append
 */
export function encodeSortKey(values: readonly IndexValue[], rest: ArrayLike<number> = []): Uint8Array {
  return concatBytes([...values.map(encodeValue), rest]);
}

/**
 * Returns the range of the sort keys that start with the `fixed` values and continue with a value within the
 * bounds. If only one bound is given, the range includes only values of that bound's type. For example,
 * `before: someDate` does not match null.
 */
export function sortKeyRange(
  fixed: readonly IndexValue[],
  { from, before }: Bounds = {},
): Pick<IndexRange, 'from' | 'before'> {
  const start = encodeSortKey(fixed);
  const [lower, upper] = [from, before].map((end) => (end === undefined ? undefined : encodeValue(end)));
  const tag = (lower ?? upper)?.[0];
  return {
    from: concatBytes([start, lower ?? (tag === undefined ? [] : [tag])]),
    before: concatBytes([start, upper ?? [tag === undefined ? byteAboveAllTags : tag + 1]]),
  };
}

/** Returns the smallest sort key that is greater than the given one. */
export const nextSortKey = (sortKey: Uint8Array): Uint8Array => concatBytes([sortKey, [0]]);

export const isSortKeyInRange = (
  sortKey: Uint8Array,
  { from, before }: Pick<IndexRange, 'from' | 'before'>,
): boolean => Buffer.compare(from, sortKey) <= 0 && Buffer.compare(sortKey, before) < 0;

function encodeValue(value: IndexValue): ArrayLike<number> {
  if (value === null) return [typeTags.null];
  if (typeof value === 'boolean') return [typeTags.boolean, Number(value)];
  if (typeof value === 'string') return encodeString(value);
  return encodeNumber(typeof value === 'number' ? typeTags.number : typeTags.date, Number(value));
}

/**
 * Encodes a number. IEEE 754 doubles sort as bytes once a positive number has its sign bit set and a negative
 * one has all bits inverted.
 */
function encodeNumber(tag: number, value: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(9);
  bytes[0] = tag;
  bytes.writeDoubleBE(Math.abs(value), 1);
  bytes[1] = bytes.readUInt8(1) | 0x80;
  if (value < 0) for (let at = 1; at < bytes.length; at += 1) bytes[at] = ~bytes.readUInt8(at);
  return bytes;
}

/**
 * Encodes a string as UTF-8, treating a lone surrogate as a code point. `TextEncoder` would make all lone
 * surrogates equal.
 */
function encodeString(text: string): readonly number[] {
  const bytes: number[] = [typeTags.text];
  for (let at = 0; at < text.length && bytes.length <= 1 + stringPrefixMaxBytes; at += 1) {
    const point = text.codePointAt(at) ?? 0;
    const more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x1_0000 ? 2 : 3;
    bytes.push(stringByteOffset + (more === 0 ? point : ((0xff80 >> more) & 0xff) | (point >> (6 * more))));
    for (let left = more - 1; left >= 0; left -= 1)
      bytes.push(stringByteOffset + (0x80 | ((point >> (6 * left)) & 0x3f)));
    if (more === 3) at += 1;
  }
  if (bytes.length > 1 + stringPrefixMaxBytes) {
    const whole = hash('sha256', Buffer.from(text, 'utf16le'), 'buffer');
    return [
      ...bytes.slice(0, 1 + stringPrefixMaxBytes),
      truncatedStringTerminator,
      ...whole.subarray(0, stringHashBytes),
    ];
  }
  bytes.push(completeStringTerminator);
  return bytes;
}

function concatBytes(parts: readonly ArrayLike<number>[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
