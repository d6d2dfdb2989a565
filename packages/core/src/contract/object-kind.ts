// Classifies objects for every encoder, so that messages, threads and stores agree on what a value is. `instanceof` alone is not enough:
// it is false for objects from another `vm` context, and Jest runs each test file in one.

import { isError } from '../thrown.ts';
import { isActorRef } from './ref.ts';

/**
 * `plain` is an object literal of this realm. `view` is a typed array, a `Buffer` or a `DataView`. `other` is anything that has no
 * encoding of its own: a class instance, an object without a prototype, or an object literal of another realm.
 * @experimental
 */
export type ObjectKind =
  | 'plain'
  | 'array'
  | 'view'
  | 'array-buffer'
  | 'date'
  | 'map'
  | 'set'
  | 'regexp'
  | 'error'
  | 'ref'
  | 'other';

const kindsByTag: ReadonlyMap<string, ObjectKind> = new Map([
  ['ArrayBuffer', 'array-buffer'],
  ['Date', 'date'],
  ['Map', 'map'],
  ['Set', 'set'],
  ['RegExp', 'regexp'],
] as const);

/**
 * Returns the kind of an object from any realm. An instance of a subclass has the kind of its built-in base class.
 * @experimental
 */
export function objectKind(value: object): ObjectKind {
  if (Array.isArray(value)) return 'array';
  if (Object.getPrototypeOf(value) === Object.prototype) return 'plain';
  if (ArrayBuffer.isView(value)) return 'view';
  // oxlint-disable-next-line no-restricted-globals -- no clock is read
  if (value instanceof Date) return 'date';
  if (value instanceof Map) return 'map';
  if (value instanceof Set) return 'set';
  if (value instanceof RegExp) return 'regexp';
  if (value instanceof ArrayBuffer) return 'array-buffer';
  if (isActorRef(value)) return 'ref';
  if (isError(value)) return 'error';
  // A class of this realm that merely calls itself "Map" is not one.
  return value instanceof Object ? 'other' : (kindsByTag.get(typeTag(value)) ?? 'other');
}

/**
 * Returns the built-in type name of an object, such as `Uint8Array`. Realms and subclasses don't change it.
 * @experimental
 */
export function typeTag(value: object): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/**
 * Returns true if the object has a `toJSON` method. A data field with that name doesn't count.
 * @experimental
 */
export function hasToJson(value: object): value is { toJSON(key?: string): unknown } {
  return typeof (value as { toJSON?: unknown }).toJSON === 'function';
}
