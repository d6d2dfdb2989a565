// Describes what the structured clone algorithm does with a value, for the code that copies messages.

import { typeTag } from './object-kind.ts';

/** Caches the result of `classSurvivesStructuredClone` by prototype. */
const survivesCloneByPrototype = new WeakMap<object, boolean>();

/**
 * Returns true if `structuredClone` preserves the class of this instance, as it does for a
 * `Blob` or a `CryptoKey`.
 */
export function classSurvivesStructuredClone(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null) return false;
  let keepsClass = survivesCloneByPrototype.get(prototype);
  if (keepsClass === undefined) {
    try {
      keepsClass = Object.getPrototypeOf(Object.getPrototypeOf(structuredClone(value))) !== null;
    } catch {
      keepsClass = false;
    }
    survivesCloneByPrototype.set(prototype, keepsClass);
  }
  return keepsClass;
}

export const isSharedArrayBuffer = (memory: object): boolean => typeTag(memory) === 'SharedArrayBuffer';

/** Returns a copy of the view that has its own `ArrayBuffer`. */
export function copyViewBytes(view: ArrayBufferView): ArrayBufferView {
  if (typeTag(view) === 'DataView') {
    return new DataView(view.buffer.slice(view.byteOffset, view.byteOffset + view.byteLength));
  }
  return (view as Uint8Array).slice();
}
