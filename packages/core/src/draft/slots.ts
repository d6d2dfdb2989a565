// The overlay that a draft keeps over a committed object or array. Each entry, called a slot, holds a value that the
// handler has written, or the draft of a child that it has read. An array's slots are kept in a parallel array, so that
// `shift` and `splice` move them as cheaply as the elements.

import type { SlotHolder } from './part.ts';
import { valuesMax } from './size-bounds.ts';

/** A property key. An array index is always a number here, although a proxy receives it as a string. */
export type Key = string | symbol | number;

/** A box for one value. It doesn't store its key, so a reference to it stays valid when array elements shift. */
export class Slot implements SlotHolder {
  value: unknown;
  /** True if the handler has assigned an object, which may be an outside one. */
  readonly isAssigned: boolean;

  constructor(value: unknown, isAssigned: boolean) {
    this.value = value;
    this.isAssigned = isAssigned;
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

  set(key: Key, value: unknown, isAssigned = false): Slot {
    const slot = new Slot(value, isAssigned);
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
    // Make the array dense first. The engine keeps a sparse one in a hash table, and visits all of it to move an
    // element.
    if (!this.#isDense && length < valuesMax) {
      const dense = new Array<Slot | undefined>(length).fill(undefined);
      this.#elements = Object.assign(dense, this.#elements);
      this.#isDense = true;
    }
    if (this.#elements.length < length) this.#elements.length = length;
    return this.#elements;
  }
}
