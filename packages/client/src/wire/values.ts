// Values between a client and a gateway. They are tagged as in stored states, but only data travels: a ref, an error or a regular expression
// would show a client the inside of the cluster, or let it put something there that no schema expects.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { isActorRef } from '@actor/core';
import { fromBase64, toBase64 } from '@actor/core/plugin';

/**
 * Writes what JSON has no form for.
 * @experimental
 */
export type Tag = (name: string, content: unknown) => unknown;

const depthMax = 64;
const tagged: Tag = (name, content) => ({ [name]: content });

const tagOf = (keys: readonly string[]): string | undefined =>
  keys.length === 1 && keys[0]?.[0] === '$' ? keys[0] : undefined;

/**
 * What `JSON.stringify` is given for a value.
 * @throws TypeError for what can't travel.
 * @experimental
 */
export function toWire(value: unknown, tag: Tag = tagged, depth = 0): unknown {
  if (depth > depthMax) throw new TypeError('it nests too deep');
  const inner = (part: unknown): unknown => toWire(part, tag, depth + 1);
  const list = (): unknown[] => Array.from(value as Iterable<unknown>, inner);
  // By name, so that values of other frames and realms count too.
  const type = isActorRef(value) ? 'ref' : Object.prototype.toString.call(value).slice(8, -1);
  switch (type) {
    case 'Null':
    case 'String':
    case 'Boolean':
      return value;
    case 'Number':
      return Number.isFinite(value) ? value : tag('$number', String(value));
    case 'Undefined':
      return tag('$undefined', true);
    case 'BigInt':
      return tag('$bigint', String(value));
    case 'Date':
      return tag('$date', (value as Date).toJSON());
    case 'Uint8Array':
      return tag('$bytes', toBase64(value as Uint8Array));
    case 'Array':
      return list();
    case 'Map':
      return tag('$map', list());
    case 'Set':
      return tag('$set', list());
  }
  const { toJSON } = value as { readonly toJSON?: unknown };
  if (typeof toJSON === 'function' && type !== 'ref' && type !== 'Error') return inner(toJSON.call(value));
  if (type !== 'Object') throw new TypeError(`a value of the type ${type}`);
  const entries = Object.entries(value as object).filter(([, part]) => part !== undefined);
  const fields = Object.fromEntries(entries.map(([key, part]) => [key, inner(part)]));
  return tagOf(Object.keys(fields)) === undefined ? fields : tag('$object', fields);
}

/**
 * The value of what `JSON.parse` gave.
 * @throws for a tag that is unknown, or whose content is wrong.
 * @experimental
 */
export function fromWire(json: unknown): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return json.map(fromWire);
  const tag = tagOf(Object.keys(json));
  const content: unknown = tag === undefined ? json : Reflect.get(json, tag);
  switch (tag) {
    case undefined:
    case '$object':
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
  throw new TypeError(`the tag ${tag}`);
}
