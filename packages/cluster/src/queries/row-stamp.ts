// A stamp is one extra field of a row. Its name identifies the index definition that computed the row, and its value is a checksum of the
// fields that were computed. Without it, a node can't tell a field that `fields` omits for this state from one that was never computed.
// The checksum also detects values that another application version has overwritten since. Stores persist both: the format can't change.

import { hash } from 'node:crypto';
import { isRowStamp } from '@actor/core/plugin';
import type { AnyFields } from './query.ts';

const versionDigits = 3;
const [definitionDigits, fieldsDigits] = [7, 4];

/**
 * Returns the name of a stamp, in hexadecimal: the state version, a hash of the whole index definition, and a hash of the source text of
 * `fields` alone. `isRowStamp` is true for it.
 */
export function stampName(stateVersion: number, fieldsSource: string, others: readonly string[]): string {
  const version = stateVersion.toString(16).padStart(versionDigits, '0').slice(-versionDigits);
  const definition = hash('sha256', JSON.stringify([fieldsSource, ...others]), 'hex');
  const fields = hash('sha256', fieldsSource, 'hex');
  return `#${version}${definition.slice(0, definitionDigits)}${fields.slice(0, fieldsDigits)}`;
}

/** Returns whether the row has stamps, and each of them comes from another `fields` function than this stamp. */
export function isOfOtherFields(fields: AnyFields, stamp: string): boolean {
  const stamps = Object.keys(fields).filter(isRowStamp);
  return stamps.length > 0 && !stamps.some((other) => other.endsWith(stamp.slice(-fieldsDigits)));
}

/** Returns the state version in the name of a stamp. */
export const versionOfStamp = (name: string): number => Number.parseInt(name.slice(1, 1 + versionDigits), 16);

/** Returns the state version of each stamp among the fields of a row. */
export const stampedVersions = (fields: AnyFields): number[] =>
  Object.keys(fields).filter(isRowStamp).map(versionOfStamp);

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
