// Encodes the values of views, and those that a client and a gateway exchange.
// Types that JSON lacks are wrapped in a type tag
// such as `{ $date: … }`, as in stored state. Only plain data is allowed: an actor ref, an error or a regular
// expression could reveal cluster internals to a client, or let a client inject a value that no schema
// expects.

/* oxlint-disable no-restricted-globals -- this file uses `Date` for values, not to read the clock */

import { refBrand } from './ref-brand.ts';
import { fromBase64, toBase64 } from './base64.ts';

/**
 * Encodes a value that JSON can't represent, given its type tag and its content.
 * @experimental
 */
export type Tag = (name: string, content: unknown) => unknown;

const depthMax = 64;
const wrapInTag: Tag = (name, content) => ({ [name]: content });

const findTag = (keys: readonly string[]): string | undefined =>
  keys.length === 1 && keys[0]?.[0] === '$' ? keys[0] : undefined;

/**
 * Converts a value into a form that can be passed to `JSON.stringify`.
 * @throws TypeError if the value has an unsupported type or is nested too deeply.
 * @experimental
 */
export function toWire(value: unknown, tag: Tag = wrapInTag, depth = 0): unknown {
  if (typeof value === 'string' || Number.isFinite(value)) return value;
  if (depth > depthMax) throw new TypeError('it is nested too deeply');
  const encodeChild = (part: unknown): unknown => toWire(part, tag, depth + 1);
  const encodeItems = (): unknown[] => Array.from(value as Iterable<unknown>, encodeChild);
  const isRef = typeof value === 'object' && value !== null && refBrand in value;
  // Compare type names instead of using `instanceof`, so that values from other iframes and realms are
  // recognized.
  const type = isRef ? 'ref' : Object.prototype.toString.call(value).slice(8, -1);
  switch (type) {
    case 'Null':
    case 'String':
    case 'Boolean':
      return value;
    case 'Number':
      return tag('$number', String(value));
    case 'Undefined':
      return tag('$undefined', true);
    case 'BigInt':
      return tag('$bigint', String(value));
    case 'Date':
      return tag('$date', (value as Date).toJSON());
    case 'Uint8Array':
      return tag('$bytes', toBase64(value as Uint8Array));
    case 'Array':
      return encodeItems();
    case 'Map':
      return tag('$map', encodeItems());
    case 'Set':
      return tag('$set', encodeItems());
  }
  const { toJSON } = value as { readonly toJSON?: unknown };
  if (typeof toJSON === 'function' && type !== 'ref' && type !== 'Error')
    return encodeChild(toJSON.call(value));
  if (type !== 'Object') throw new TypeError(`unsupported type ${type}`);
  const entries = Object.entries(value as object).filter(([, part]) => part !== undefined);
  const fields = Object.fromEntries(entries.map(([key, part]) => [key, encodeChild(part)]));
  return findTag(Object.keys(fields)) ? tag('$object', fields) : fields;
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
