// Computes the "stamp" of an index row: one extra field whose name identifies the state version and the lists for
// which the row was computed, and whose value is a checksum of the computed fields.
//
// Without the stamp, a node could not tell whether a row lacks the sort key of a sparse list on purpose. The checksum
// detects values that another application version has overwritten. Stores persist stamps, so their format can't change.

import { hash } from 'node:crypto';
import { isRowStamp } from '@actor/core/plugin';
import type { AnyFields } from './query.ts';

const versionDigits = 3;
const listsHashDigits = 7;
/** Releases up to 4187d223 have a hash of the source text of `fields` in this place. */
const stampSuffix = '0000';

/**
 * Returns the name of the stamp field, which identifies an index definition in a row. It is `#` followed by
 * the state version and a hash of the lists, in hexadecimal, and a suffix.
 */
export function buildStampFieldName(stateVersion: number, lists: readonly string[]): string {
  const version = stateVersion.toString(16).padStart(versionDigits, '0').slice(-versionDigits);
  return `#${version}${hash('sha256', JSON.stringify(lists), 'hex').slice(0, listsHashDigits)}${stampSuffix}`;
}

export const isEarlierStamp = (name: string): boolean => !name.endsWith(stampSuffix);

export const withoutStamps = (fields: AnyFields): AnyFields =>
  Object.fromEntries(Object.entries(fields).filter(([name]) => !isRowStamp(name)));

/** Returns the state version that is encoded in the name of an index row's stamp field. */
export const versionOfStamp = (name: string): number => Number.parseInt(name.slice(1, 1 + versionDigits), 16);

/** Returns the state versions of all index definitions that have added their stamp field to a row. */
export const stateVersionsInStamps = (fields: AnyFields): number[] =>
  Object.keys(fields).filter(isRowStamp).map(versionOfStamp);

/**
 * Returns a checksum of an index row's fields. It is the sum of an FNV-1a hash of each field, so the order of
 * the fields doesn't matter.
 */
export function checksumOf(fields: AnyFields): number {
  let sum = 0;
  for (const [name, value] of Object.entries(fields)) {
    const text = typeof value === 'object' && value !== null ? `${value.getTime()}` : `${value}`;
    sum += fnv1aHash(fnv1aHash(fnv1aHash(0x811c9dc5, name), typeof value), text);
  }
  return sum >>> 0;
}

function fnv1aHash(start: number, text: string): number {
  let value = start;
  for (let at = 0; at < text.length; at += 1) value = Math.imul(value ^ text.charCodeAt(at), 0x01000193);
  return value;
}
