// A stamp is one extra field of a row. Its name identifies the index definition that computed the row, and its value is a checksum of the
// fields that were computed. Without it, a node can't tell a field that `fields` omits for this state from one that was never computed.
// The checksum also detects values that another application version has overwritten since. Stores persist both: the format can't change.

import { hash } from 'node:crypto';
import type { AnyFields } from './query.ts';

/** Returns the name of the stamp for an index definition, which is given as strings. `isRowStamp` is true for it. */
export const stampName = (definition: readonly string[]): string =>
  `#${hash('sha256', JSON.stringify(definition), 'hex').slice(0, 10)}`;

/** Returns the sum of an FNV-1a hash of each field, so the order of the fields doesn't matter. */
export function checksumOf(fields: AnyFields): number {
  let sum = 0;
  for (const [name, value] of Object.entries(fields)) {
    const text = typeof value === 'object' && value !== null ? `${value.getTime()}` : `${value}`;
    sum += fnv(fnv(fnv(0x811c9dc5, name), typeof value), text);
  }
  return sum >>> 0;
}

function fnv(start: number, text: string): number {
  let value = start;
  for (let at = 0; at < text.length; at += 1) value = Math.imul(value ^ text.charCodeAt(at), 0x01000193);
  return value;
}
