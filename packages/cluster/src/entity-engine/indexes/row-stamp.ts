// Computes the "stamp" of an index row: one extra field whose name identifies the index definition that
// computed the row, and whose value is a checksum of the computed fields.
//
// Without the stamp, a node could not tell whether `fields` omits a field for this state, or an older
// definition never computed it. The checksum also detects values that another application version has
// overwritten. Stores persist stamps, so their format can't change.

import { hash } from 'node:crypto';
import { isRowStamp } from '@actor/core/plugin';
import type { AnyFields } from './query.ts';

const versionDigits = 3;
const [definitionHashDigits, fieldsFunctionHashDigits] = [7, 4];

/**
 * Returns the name of the stamp field, which identifies an index definition in a row. It is `#` followed by
 * three hexadecimal parts: the state version, a hash of the whole definition, and a hash of the source text
 * of the `fields` function alone.
 */
export function buildStampFieldName(
  stateVersion: number,
  fieldsSource: string,
  others: readonly string[],
): string {
  const version = stateVersion.toString(16).padStart(versionDigits, '0').slice(-versionDigits);
  const definition = hash('sha256', JSON.stringify([fieldsSource, ...others]), 'hex');
  const fields = hash('sha256', fieldsSource, 'hex');
  return `#${version}${definition.slice(0, definitionHashDigits)}${fields.slice(0, fieldsFunctionHashDigits)}`;
}

/**
 * Returns true if none of the index definitions that computed this row had the same
 * `fields` function as the definition that `stamp` identifies. Functions are compared by a hash of their
 * source text. Returns false if the row doesn't record which definitions computed it.
 */
export function isFromOtherFieldsFunction(fields: AnyFields, stamp: string): boolean {
  const stamps = Object.keys(fields).filter(isRowStamp);
  return stamps.length > 0 && !stamps.some((other) => other.endsWith(stamp.slice(-fieldsFunctionHashDigits)));
}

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
