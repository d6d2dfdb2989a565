// Checks whether a payload contains bytes that can be copied. It runs for every message to a local entity, so
// it copies nothing and stops at the first match.

import { hasPrivateData } from './hidden-content.ts';
import { isSubclass, objectKind } from './object-kind.ts';

/**
 * After this many objects, the search starts to track visited objects, so that it terminates on cyclic
 * payloads.
 */
const objectCountBeforeCycleCheck = 500;

class ByteSearch {
  #visitedCount = 0;
  #visitedObjects: Set<object> | undefined;

  search(value: unknown): boolean {
    if (typeof value !== 'object' || value === null) return false;
    // Checking `constructor` identifies a plain object several times faster than `Object.getPrototypeOf`
    // does.
    const kind = value.constructor === Object ? 'plain' : objectKind(value);
    if (kind === 'view' || kind === 'array-buffer') return true;
    if (++this.#visitedCount > objectCountBeforeCycleCheck) {
      if ((this.#visitedObjects ??= new Set()).has(value)) return false;
      this.#visitedObjects.add(value);
    }
    if (kind === 'plain') return this.#searchFields(value);
    if (kind === 'array') return this.#searchItems(value as unknown[]);
    if (kind === 'other') return !hasPrivateData(value) && this.#searchFields(value);
    if ((kind !== 'map' && kind !== 'set') || isSubclass(value)) return false;
    for (const entry of value as Iterable<unknown>) if (this.search(entry)) return true;
    return false;
  }

  #searchFields(record: object): boolean {
    for (const key in record) {
      const part = (record as Readonly<Record<string, unknown>>)[key];
      if (typeof part === 'object' && this.search(part)) return true;
    }
    return false;
  }

  #searchItems(items: readonly unknown[]): boolean {
    for (let at = 0; at < items.length; at += 1) if (this.search(items[at])) return true;
    return false;
  }
}

/**
 * Returns true if the value contains a typed array, a `DataView` or an `ArrayBuffer`. Errors from getters
 * propagate.
 */
export const containsBytes = (value: object): boolean => new ByteSearch().search(value);
