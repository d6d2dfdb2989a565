// Classifies objects for every encoder, so that messages, threads and stores agree on what a value is. `instanceof` alone is not enough:
// it is false for objects from another `vm` context, and Jest runs each test file in one.

import { isError } from '../thrown.ts';
import { refBrand } from './ref-brand.ts';

/**
 * The kinds of object that the encoders distinguish. `plain` is an object literal of this realm. `view` is a
 * typed array, a `Buffer` or a `DataView`. `other` is anything that has no encoding of its own: a class
 * instance, an object without a prototype, or an object literal of another realm.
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
  if (refBrand in value) return 'ref';
  if (isError(value)) return 'error';
  // The type tag is trusted only for objects from another realm. A class of this realm could set its
  // `toStringTag` to "Map" without being a Map.
  return value instanceof Object ? 'other' : (kindsByTag.get(typeTag(value)) ?? 'other');
}

/**
 * Returns the built-in type name of an object, such as `Uint8Array`. Realms and subclasses don't change it.
 * @experimental
 */
export function typeTag(value: object): string {
  return Object.prototype.toString.call(value).slice(8, -1);
}

/** Returns true if the object has a `toJSON` method. A data field with that name doesn't count. */
export function hasToJson(value: object): value is { toJSON(key?: string): unknown } {
  return typeof (value as { toJSON?: unknown }).toJSON === 'function';
}

/** Returns true if the result of the object's `toJSON` is sent or stored in its place. */
export function usesToJson(value: object, kind: ObjectKind): value is { toJSON(key?: string): unknown } {
  // The `toJSON` of an error may return a whole request, with its credentials.
  if (kind === 'plain' || kind === 'view' || kind === 'ref' || kind === 'error' || !hasToJson(value))
    return false;
  if (kind === 'other') return true;
  // A built-in type has an encoding of its own, unless a subclass overrides `toJSON`.
  const prototypes = prototypesOf(value);
  return prototypes.length > 1 && value.toJSON !== (prototypes.pop() as Partial<typeof value>).toJSON;
}

/**
 * Returns true if the class of an array, a `Map` or the like extends the built-in one.
 * @experimental
 */
export function isSubclass(value: object): boolean {
  return prototypeOf(value) !== Array.prototype && prototypesOf(value).length !== 1;
}

const prototypeOf = (value: object): object | null => Object.getPrototypeOf(value) as object | null;

/** Returns the prototype chain up to, but excluding, `Object.prototype`. It is empty for a plain object of any realm. */
export function prototypesOf(value: object): object[] {
  const prototypes: object[] = [];
  let prototype = prototypeOf(value);
  for (let above; prototype !== null && (above = prototypeOf(prototype)) !== null; prototype = above)
    prototypes.push(prototype);
  return prototypes;
}
