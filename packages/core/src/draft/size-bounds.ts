// Upper bounds for the encoded size of plain data, which hold in both MessagePack and tagged JSON. A bound is
// Infinity if a store might reject the value, so that only its encoder can decide.
//
// Two properties of MessagePack depend on the whole state, so no bound on a change covers them:
// - It remembers the last 32 lists of keys. In a state with more, a change can make it repeat the keys of
//   unchanged objects.
// - It allows `valuesMax` values. Each takes a byte or more, so a state of up to that many bytes is safe.

import { valueLimits } from '../values/value-rule.ts';
import { isBytes } from './plain-data.ts';

/** A container without its content: the header of a shape, or brackets and a tag such as `{"$object":}`. */
export const containerBytes = 20;
/** The punctuation around one element, field or entry. */
export const slotBytes = 4;
/** A number, a boolean, `null` or `undefined`. The longest is a number like -0.0000012345678901234567. */
const scalarBytes = 25;
/** A date, a 64-bit `bigint`, or the tag around bytes. */
const taggedBytes = 40;
/** The encoders allow 64 levels, and count a map or a set as up to two. */
export const safeDepthMax = 24;
/** Some nodes can't read an object with more keys. */
const safeKeysMax = 65_535;
/** The most values that MessagePack allows in one state, and that one transaction may add to any state. */
export const valuesMax: number = valueLimits.elementsMax;

/** Matches a character that takes more than one byte in JSON. */
const wideCharacterPattern = /[^ !#-[\]-~]/;

export function primitiveBytes(value: unknown): number {
  if (typeof value === 'bigint') return BigInt.asIntN(65, value) === value ? taggedBytes : Infinity;
  if (typeof value !== 'string') return scalarBytes;
  if (!wideCharacterPattern.test(value)) return 5 + value.length;
  return value.isWellFormed() && !value.includes('\0') ? 5 + 6 * value.length : Infinity;
}

export const leafBytes = (leaf: object): number =>
  taggedBytes + (isBytes(leaf) ? Math.ceil((leaf.byteLength * 4) / 3) : 0);

export function keysBytes(keys: readonly string[]): number {
  let bytes = keys.length > safeKeysMax ? Infinity : 0;
  for (const key of keys) bytes += primitiveBytes(key);
  return bytes;
}
