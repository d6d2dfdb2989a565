// Copies dates and bytes, which are mutable but have no parts.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { typeTag } from './object-kind.ts';

type Bytes = ArrayBuffer | ArrayBufferView;

export const viewTypes: ReadonlyMap<string, new (memory: ArrayBuffer) => ArrayBufferView> =
  /* @__PURE__ */ mapViewTypes();

function mapViewTypes(): typeof viewTypes {
  const types = [
    ...[Int8Array, Uint8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
    ...[Float32Array, Float64Array, BigInt64Array, BigUint64Array, DataView],
  ];
  return new Map(types.map((type) => [type.name, type]));
}

export const isBytes = (leaf: object): leaf is Bytes => 'byteLength' in leaf;

export const isBuffer = (value: object): boolean =>
  (globalThis as Partial<typeof globalThis>).Buffer?.isBuffer(value) === true;

export const toUint8Array = (bytes: Bytes): Uint8Array =>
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
