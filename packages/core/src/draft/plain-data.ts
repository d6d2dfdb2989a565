// Defines the plain data that a state consists of, and copies and compares its leaves: dates and bytes.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { isSubclass, objectKind, typeTag } from '../values/object-kind.ts';

export type ContainerKind = 'object' | 'array' | 'map' | 'set';
/** `leaf` is a date or bytes. `opaque` is anything whose changes a draft can't see, such as a class instance. */
export type DataKind = ContainerKind | 'leaf' | 'ref' | 'opaque';
export type Fields = Record<string | symbol, unknown>;
type Bytes = ArrayBuffer | ArrayBufferView;

const viewTypes = new Map<string, new (memory: ArrayBuffer) => ArrayBufferView>(
  [
    ...[Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
    ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView],
  ].map((type) => [type.name, type]),
);

export const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Returns the kind of an object from any realm. */
export function dataKind(value: object): DataKind {
  const kind = objectKind(value);
  switch (kind) {
    case 'plain':
      return 'object';
    case 'array':
    case 'map':
    case 'set':
      return isSubclass(value) ? 'opaque' : kind;
    case 'date':
      // Fake timers replace the global `Date` with a subclass.
      return isSubclass(value) && Object.getPrototypeOf(value) !== Date.prototype ? 'opaque' : 'leaf';
    case 'array-buffer':
      return isSubclass(value) ? 'opaque' : 'leaf';
    case 'view':
      return viewTypes.has(typeTag(value)) ? 'leaf' : 'opaque';
    case 'ref':
      return 'ref';
    case 'regexp':
    case 'error':
      return 'opaque';
    case 'other': {
      const prototype: unknown = Object.getPrototypeOf(value);
      return prototype === null || Object.getPrototypeOf(prototype) === null ? 'object' : 'opaque';
    }
  }
}

/** Sets an own property, even if its key is `__proto__`. */
export function setField(fields: object, key: PropertyKey, value: unknown): void {
  if (key !== '__proto__') (fields as Fields)[key] = value;
  else Object.defineProperty(fields, key, { value, writable: true, enumerable: true, configurable: true });
}

export const isBytes = (leaf: object): leaf is Bytes => 'byteLength' in leaf;

const isBuffer = (value: object): boolean =>
  (globalThis as Partial<typeof globalThis>).Buffer?.isBuffer(value) === true;

const toUint8Array = (bytes: Bytes): Uint8Array =>
  ArrayBuffer.isView(bytes)
    ? new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    : new Uint8Array(bytes);

/** Returns a copy of a date or bytes that shares no memory with the original. */
export function copyLeaf(leaf: object): object {
  if (!isBytes(leaf)) return new Date((leaf as Date).getTime());
  // Reading `buffer` makes the engine move a short array out of its heap, which is slow.
  if (Object.getPrototypeOf(leaf) === Uint8Array.prototype) return (leaf as Uint8Array).slice();
  const memory = toUint8Array(leaf).slice().buffer;
  if (isBuffer(leaf)) return Buffer.from(memory);
  const type = viewTypes.get(typeTag(leaf));
  return type === undefined ? memory : new type(memory);
}

/** Returns true if `other` is a leaf with the same type and content. */
export function isSameLeaf(leaf: object, other: unknown): boolean {
  if (!isObject(other) || dataKind(other) !== 'leaf' || typeTag(leaf) !== typeTag(other)) return false;
  if (!isBytes(leaf)) return Object.is((leaf as Date).getTime(), (other as Date).getTime());
  if (isBuffer(leaf) !== isBuffer(other) || leaf.byteLength !== (other as Bytes).byteLength) return false;
  const left = toUint8Array(leaf);
  const right = toUint8Array(other as Bytes);
  for (let at = 0; at < left.length; at += 1) if (left[at] !== right[at]) return false;
  return true;
}
