// The draft of a Map or a Set. A set is handled as a map whose values are its keys.

import { createCollectionFacade, type Entries } from './collection-facade.ts';
import {
  absent,
  keySlot,
  type Nesting,
  nestingInside,
  outsideNesting,
  Part,
  type PartBuilder,
  type PartOwner,
  type SlotHolder,
} from './part.ts';
import { isObject } from './plain-data.ts';
import { containerBytes, slotBytes } from './size-bounds.ts';

type Collection = Map<unknown, unknown> | Set<unknown>;

export class CollectionPart extends Part implements Entries, SlotHolder {
  readonly facade: object;
  readonly #base: Collection;
  /** The collection with the current keys. Its values are current too, unless `#slots` overrides them. */
  #source: Collection;
  /** False while `#source` belongs to a committed tree. */
  #ownsSource = false;
  /** The entries that were written, and those whose key or value was handed out as an object. */
  readonly #slots = new Map<unknown, unknown>();
  /** The committed key for each object that was handed out as a key. */
  #committedKeys: Map<unknown, unknown> | undefined;
  /**
   * The keys added since the first object key that is not adopted yet, including that key. `adoptSlot` reinserts them.
   */
  #lastKeys: Set<unknown> | undefined;

  constructor(owner: PartOwner, kind: 'map' | 'set', nesting: Nesting, base: object) {
    super(owner, kind, nesting);
    this.#base = this.#source = base as Collection;
    this.facade = createCollectionFacade(kind, this);
  }

  size(): number {
    return this.#source.size;
  }

  has(given: unknown): boolean {
    const key = this.#keyFor(given);
    return this.#source.has(key);
  }

  get(given: unknown): unknown {
    const key = this.#keyFor(given);
    if (this.kind === 'set') return key;
    if (this.#slots.has(key)) return this.owner.handOut(this.#slots.get(key), outsideNesting);
    const committed = this.#valueIn(this.#source, key);
    const value = this.handOut(committed);
    // The owner caches the drafts of an adopted collection's values, which the handler may replace through the original.
    if (!Object.is(value, committed) && !this.isAdopted) this.#slots.set(key, value);
    return value;
  }

  set(given: unknown, value: unknown): void {
    this.#beginWrite();
    // The handler can reach a key by iterating, so the collection holds the key's draft.
    const key = this.owner.handOut(given, outsideNesting);
    if (isObject(key)) this.#ownSource();
    if (!this.#source.has(key)) {
      this.#put(this.#ownSource(), key, value);
      if (isObject(key)) this.#lastKeys ??= new Set();
      this.#lastKeys?.add(key);
    }
    this.#slots.set(key, this.kind === 'map' ? this.owner.admit(value) : key);
    if (isObject(key) || isObject(value)) this.owner.noteAssigned(this, key);
  }

  delete(given: unknown): boolean {
    this.#beginWrite();
    const key = this.#keyFor(given);
    this.#slots.delete(key);
    this.#lastKeys?.delete(key);
    return this.#source.has(key) && this.#ownSource().delete(key);
  }

  clear(): void {
    this.#beginWrite();
    if (this.#ownsSource) this.#source.clear();
    else this.#source = this.#create();
    this.#ownsSource = true;
    this.#slots.clear();
    this.#lastKeys = undefined;
  }

  members(): object {
    return this.#ownSource();
  }

  iterate<T>(select: (key: unknown) => T): IterableIterator<T> {
    // An iterator must see later writes, so it needs the collection that they will go to.
    const iterator = this.#select(this.#ownSource().keys(), select);
    // A built-in iterator has no `return`, so it continues after a `break` or a destructuring.
    return Object.defineProperty(iterator, 'return', { value: undefined });
  }

  *#select<T>(keys: Iterable<unknown>, select: (key: unknown) => T): IterableIterator<T> {
    for (const key of keys) yield select(key);
  }

  content(): object {
    if (!this.isAdopted) return this.#contentWith((value) => this.owner.withChanges(value));
    const content = this.#create();
    for (const [key, value] of (this.rawContent() as Collection).entries())
      this.#put(content, this.handOut(key), this.#slots.has(key) ? this.get(key) : this.handOut(value));
    return content;
  }

  rawContent(): object {
    return this.#contentWith((value) => value);
  }

  #contentWith(resolve: (value: unknown) => unknown): object {
    if (this.kind === 'set' || this.#slots.size === 0) return this.#source;
    const content = new Map(this.#source as Map<unknown, unknown>);
    for (const [key, value] of this.#slots) content.set(key, resolve(value));
    return content;
  }

  adoptSlot(key: unknown, adopt: (value: unknown) => unknown): void {
    // A key can't be replaced in place, so the entries after it are inserted again to keep their order.
    for (const added of this.#lastKeys ?? []) {
      const adoptedKey = adopt(added);
      const value = this.kind === 'set' ? adoptedKey : adopt(this.#slots.get(added));
      this.#slots.delete(added);
      this.#slots.set(adoptedKey, value);
      this.#source.delete(added);
      this.#put(this.#source, adoptedKey, value);
    }
    this.#lastKeys = undefined;
    if (this.#slots.has(key)) this.#slots.set(key, adopt(this.#slots.get(key)));
  }

  build(builder: PartBuilder): object {
    const nesting = nestingInside(this.nesting, this.kind);
    const built = new Map<unknown, readonly [key: unknown, value: unknown]>();
    let hasChanged = false;
    let hasObjectKeys = false;
    for (const [key, value] of this.#slots) {
      const committedKey = this.#committedKeys?.get(key) ?? key;
      const isOld = this.#base.has(committedKey);
      const before = isOld ? this.#valueIn(this.#base, committedKey) : absent;
      const newKey = builder.buildSlot(keySlot, key, isOld ? committedKey : absent, nesting);
      const after = this.kind === 'set' ? newKey : builder.buildSlot(key, value, before, nesting);
      built.set(key, [newKey, after]);
      hasObjectKeys ||= isObject(key);
      if (Object.is(after, before) && Object.is(newKey, committedKey)) continue;
      hasChanged = true;
      builder.grow(slotBytes);
    }
    if (!hasChanged && this.#hasCommittedKeys()) return this.#base;
    builder.grow(containerBytes);
    if (hasObjectKeys) {
      const result = this.#create();
      for (const entry of this.#source.entries()) this.#put(result, ...(built.get(entry[0]) ?? entry));
      return result;
    }
    // Reuse `#source` in the new tree, which saves a copy. The handler still reads these entries from `#slots`.
    const result = this.#ownsSource ? this.#source : this.#copySource();
    this.#ownsSource = false;
    for (const [key, value] of built.values()) this.#put(result, key, value);
    return result;
  }

  #beginWrite(): void {
    this.owner.beginWrite();
    if (this.isOutside) this.owner.noteCopied(this.#base);
  }

  /** Returns the key of `#source` for a key that the handler passes, which may be the original of a draft. */
  #keyFor(given: unknown): unknown {
    if (!isObject(given)) return given;
    if (this.isAdopted) this.#ownSource();
    return this.owner.draftOf(given);
  }

  #hasCommittedKeys(): boolean {
    if (this.#source === this.#base) return true;
    if (this.#source.size !== this.#base.size) return false;
    const committed = this.#base.keys();
    for (const key of this.#source.keys())
      if (!Object.is(this.#committedKeys?.get(key) ?? key, committed.next().value)) return false;
    return true;
  }

  /** Returns a source that may be changed. Its keys are those that the handler sees. */
  #ownSource(): Collection {
    if (this.#ownsSource) return this.#source;
    if (this.isOutside) this.owner.noteCopied(this.#base);
    const source = this.#source;
    const copy = this.#create();
    for (const [committedKey, committed] of source.entries()) {
      const key = this.handOut(committedKey);
      this.#put(copy, key, committed);
      if (Object.is(key, committedKey)) continue;
      (this.#committedKeys ??= new Map()).set(key, committedKey);
      this.#slots.set(key, this.kind === 'set' ? key : this.handOut(committed));
    }
    this.#ownsSource = true;
    return (this.#source = copy);
  }

  #create(): Collection {
    return this.kind === 'map' ? new Map() : new Set();
  }

  #copySource(): Collection {
    const copy = this.#create();
    this.#source.forEach((value, key) => this.#put(copy, key, value));
    return copy;
  }

  #valueIn(collection: Collection, key: unknown): unknown {
    return this.kind === 'map' ? (collection as Map<unknown, unknown>).get(key) : key;
  }

  #put(collection: Collection, key: unknown, value: unknown): void {
    if (this.kind === 'map') (collection as Map<unknown, unknown>).set(key, value);
    else (collection as Set<unknown>).add(key);
  }
}
