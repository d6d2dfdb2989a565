// Holds what a handler has written to an object or an array, and the objects that it has read from there. The slots of
// an array's elements are an array too, so moving them costs as much as moving the elements.

import type { SlotHolder } from './part.ts';
import { valuesMax } from './size-bounds.ts';

/** An index of an array is always a number. */
export type Key = string | symbol | number;

/** A slot doesn't know its key, so it can still be adopted after it has moved. */
export class Slot implements SlotHolder {
  value: unknown;

  constructor(value: unknown) {
    this.value = value;
  }

  adoptSlot(_key: unknown, adopt: (value: unknown) => unknown): void {
    this.value = adopt(this.value);
  }
}

/** Listing an index of a sparse array costs about as much as skipping this many holes. */
const holesPerIndex = 8;

export class Slots {
  #fields: Map<Key, Slot> | undefined;
  #elements: (Slot | undefined)[] = [];
  #addedCount = 0;
  #isDense = false;

  get(key: Key): Slot | undefined {
    return typeof key === 'number' ? this.#elements[key] : this.#fields?.get(key);
  }

  set(key: Key, value: unknown): Slot {
    const slot = new Slot(value);
    if (typeof key === 'number') this.#elements[key] = slot;
    else (this.#fields ??= new Map()).set(key, slot);
    this.#addedCount += 1;
    return slot;
  }

  delete(key: Key): void {
    if (typeof key !== 'number') this.#fields?.delete(key);
    else if (key < this.#elements.length) this.#elements[key] = undefined;
  }

  forEach(visit: (value: unknown, key: Key) => void): void {
    const elements = this.#elements;
    const visitSlot = (slot: Slot | undefined, key: Key): void => slot && visit(slot.value, key);
    if (elements.length <= (this.#isDense ? valuesMax : this.#addedCount * holesPerIndex))
      elements.forEach(visitSlot);
    else for (const at of Object.keys(elements).map(Number)) visitSlot(elements[at], at);
    this.#fields?.forEach(visitSlot);
  }

  /** Returns the slots of an array of this length. A caller that moves or removes elements must do the same to them. */
  elements(length: number): (Slot | undefined)[] {
    // The engine keeps a sparse array in a hash table, and visits all of it to move or remove an element.
    if (!this.#isDense && length < valuesMax) {
      const dense = new Array<Slot | undefined>(length).fill(undefined);
      this.#elements = Object.assign(dense, this.#elements);
      this.#isDense = true;
    }
    if (this.#elements.length < length) this.#elements.length = length;
    return this.#elements;
  }
}
