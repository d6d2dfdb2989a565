// Values as bytes that sort as the values do: null, false, true, numbers, dates, texts by code point. A place is the values of a list's fields,
// then the id. The bytes of no value begin with those of another one, so all places with the same first values are one range. Stores keep these
// bytes: the format can't change.

import { hash } from 'node:crypto';
import type { IndexRange, IndexValue } from '@actor/core/plugin';

/** What a query asks of the field after those that it fixes. Both ends have one type. */
export interface Bounds {
  readonly from?: IndexValue | undefined;
  readonly before?: IndexValue | undefined;
}

const tags = { null: 1, boolean: 2, number: 3, date: 4, text: 5 } as const;
/** No value begins with it. */
const aboveAll = 0xff;
/** So much of a text decides its order. Four such values and an id fit `placeMaxBytes`. */
const textMaxBytes = 256;
const hashBytes = 16;
/** A text ends with one of these. Its own bytes are moved above both: UTF-8 leaves room for that. */
const [wholeText, cutText, textShift] = [0, 1, 2];

/** @param rest - the place of the values that follow */
export function placeOf(values: readonly IndexValue[], rest: ArrayLike<number> = []): Uint8Array {
  return joined([...values.map(bytesOf), rest]);
}

/** The places that begin with these values. An open end stops at the last value of the other end's type: no date is "before" null. */
export function rangeOf(
  fixed: readonly IndexValue[],
  { from, before }: Bounds = {},
): Pick<IndexRange, 'from' | 'before'> {
  const start = placeOf(fixed);
  const [lower, upper] = [from, before].map((end) => (end === undefined ? undefined : bytesOf(end)));
  const tag = (lower ?? upper)?.[0];
  return {
    from: joined([start, lower ?? (tag === undefined ? [] : [tag])]),
    before: joined([start, upper ?? [tag === undefined ? aboveAll : tag + 1]]),
  };
}

/** The first place that sorts after this one. */
export const placeAfter = (place: Uint8Array): Uint8Array => joined([place, [0]]);

export const isWithin = (place: Uint8Array, { from, before }: Pick<IndexRange, 'from' | 'before'>): boolean =>
  Buffer.compare(from, place) <= 0 && Buffer.compare(place, before) < 0;

function bytesOf(value: IndexValue): ArrayLike<number> {
  if (value === null) return [tags.null];
  if (typeof value === 'boolean') return [tags.boolean, Number(value)];
  if (typeof value === 'string') return textBytes(value);
  return numberBytes(typeof value === 'number' ? tags.number : tags.date, Number(value));
}

/** IEEE 754 sorts as bytes once the sign of a positive number is set, and all bits of a negative one are turned. */
function numberBytes(tag: number, value: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(9);
  bytes[0] = tag;
  bytes.writeDoubleBE(Math.abs(value), 1);
  bytes[1] = bytes.readUInt8(1) | 0x80;
  if (value < 0) for (let at = 1; at < bytes.length; at += 1) bytes[at] = ~bytes.readUInt8(at);
  return bytes;
}

/** UTF-8, in which half a character counts as a code point: `TextEncoder` would make all halves equal. */
function textBytes(text: string): readonly number[] {
  const bytes: number[] = [tags.text];
  for (let at = 0; at < text.length && bytes.length <= 1 + textMaxBytes; at += 1) {
    const point = text.codePointAt(at) ?? 0;
    const more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x1_0000 ? 2 : 3;
    bytes.push(textShift + (more === 0 ? point : ((0xff80 >> more) & 0xff) | (point >> (6 * more))));
    for (let left = more - 1; left >= 0; left -= 1)
      bytes.push(textShift + (0x80 | ((point >> (6 * left)) & 0x3f)));
    if (more === 3) at += 1;
  }
  if (bytes.length > 1 + textMaxBytes) {
    const whole = hash('sha256', Buffer.from(text, 'utf16le'), 'buffer');
    return [...bytes.slice(0, 1 + textMaxBytes), cutText, ...whole.subarray(0, hashBytes)];
  }
  bytes.push(wholeText);
  return bytes;
}

function joined(parts: readonly ArrayLike<number>[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
