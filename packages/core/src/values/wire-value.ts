// Encodes the values of views, and those that a client and a gateway exchange.
// Types that JSON lacks are wrapped in a type tag
// such as `{ $date: … }`, as in stored state. Only plain data is allowed: an actor ref, an error or a regular
// expression could reveal cluster internals to a client, or let a client inject a value that no schema
// expects.

/* oxlint-disable no-restricted-globals -- this file uses `Date` for values, not to read the clock */

import { fromBase64, toBase64 } from './base64.ts';
import { typeTag } from './object-kind.ts';
import { convertValue, type SpecialKind, type ValueFormat, ValueRejection } from './value-rule.ts';

/**
 * Encodes a value that JSON can't represent, given its type tag and its content.
 * @experimental
 */
export type Tag = (name: string, content: unknown) => unknown;

const wrapInTag: Tag = (name, content) => ({ [name]: content });

const findTag = (keys: readonly string[]): string | undefined =>
  keys.length === 1 && keys[0]?.[0] === '$' ? keys[0] : undefined;

/** Encodes the types that both clients and stores have. */
export function encodeTagged(value: unknown, kind: SpecialKind, tag: Tag = wrapInTag): unknown {
  if (kind === 'undefined') return tag('$undefined', true);
  if (kind === 'number') return value === 0 ? value : tag('$number', String(value));
  if (kind === 'bigint') return tag('$bigint', String(value));
  if (kind === 'date') return tag('$date', Date.prototype.toJSON.call(value));
  if (kind === 'map' || kind === 'set') return tag(`$${kind}`, value);
  const type = kind === 'error' ? 'Error' : kind === 'ref' ? kind : typeTag(value as object);
  if (type === 'Uint8Array') return tag('$bytes', toBase64(value as Uint8Array));
  throw new ValueRejection(`it has the unsupported type ${type}`);
}

/**
 * Returns the format of a client's values.
 * @experimental
 */
export const wireFormat = (tag: Tag = wrapInTag, omitsUndefinedFields = false): ValueFormat => ({
  encode: (value, kind) => encodeTagged(value, kind, tag),
  escape: (fields) => tag('$object', fields),
  omitsUndefinedFields,
});

const taggedWireFormat = wireFormat();

/**
 * Returns a copy of a value in a form that can be passed to `JSON.stringify`.
 * @throws {@link ValueRejection}
 * @experimental
 */
export function toWire(value: unknown, format: ValueFormat = taggedWireFormat): unknown {
  return convertValue(value, format);
}

/**
 * Restores a value from the output of `JSON.parse`. It is the inverse of {@link toWire}.
 * @throws if a type tag is unknown or its content is invalid.
 * @experimental
 */
export function fromWire(json: unknown): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return json.map(fromWire);
  const tag = findTag(Object.keys(json));
  const content: unknown = tag ? (json as Record<string, unknown>)[tag] : json;
  switch (tag) {
    case undefined:
    case '$object':
      // `Object.entries` would split a string or an array into thousands of fields.
      if (typeof content !== 'object' || Array.isArray(content))
        throw new TypeError('an invalid $object tag');
      return Object.fromEntries(
        Object.entries(content as object).map(([key, part]) => [key, fromWire(part)]),
      );
    case '$number':
      return Number(content);
    case '$undefined':
      return undefined;
    case '$bigint':
      return BigInt(String(content));
    case '$date':
      return new Date(String(content));
    case '$bytes':
      return fromBase64(String(content));
    case '$map':
      return new Map((content as unknown[]).map(fromWire) as [unknown, unknown][]);
    case '$set':
      return new Set((content as unknown[]).map(fromWire));
  }
  throw new TypeError(`the unknown tag ${tag}`);
}
