// A `SortedList` of entries with string keys.

import { compareKeys, type Keyed, keyOf } from '../records/catalog-tables.ts';
import { type IsBefore, SortedList } from '../sorted-list.ts';

const before =
  (key: string): IsBefore<Keyed> =>
  (entry) =>
    keyOf(entry) < key;

/** A sorted map of immutable entries, which is cheap to copy. Keys compare by UTF-16 code unit. */
export class SnapshotMap<E extends string | { readonly key: string }> {
  #list = new SortedList<E>((a, b) => compareKeys(keyOf(a), keyOf(b)));

  get isEmpty(): boolean {
    return this.#list.size === 0;
  }

  get(key: string): E | undefined {
    const entry = this.#list.first(before(key));
    return entry !== undefined && keyOf(entry) === key ? entry : undefined;
  }

  /** Stores an entry, and returns the one that it replaces. */
  set(entry: E): E | undefined {
    return this.#list.add(entry, before(keyOf(entry)));
  }

  /** Removes an entry and returns it. */
  delete(key: string): E | undefined {
    const entry = this.get(key);
    if (entry !== undefined) this.#list.delete(entry);
    return entry;
  }

  /** Returns the number of keys from `from`, inclusive, to `to`, exclusive. `from` must not be greater than `to`. */
  count(from: string, to: string): number {
    return this.#list.countBefore(before(to)) - this.#list.countBefore(before(from));
  }

  /** Yields the entries from `from`, inclusive, to `to`, exclusive. The map must not change during the iteration. */
  *range(from: string, to: string, isDescending = false): Iterable<E> {
    for (const entry of this.#list.from(before(isDescending ? to : from), isDescending)) {
      if (isDescending ? keyOf(entry) < from : keyOf(entry) >= to) return;
      yield entry;
    }
  }

  /** Returns all entries in order, each passed through `convert` when it is read. Later changes don't affect them. */
  snapshot<T>(convert: (entry: E) => T): Iterable<T> {
    const list = this.#list.copy();
    return (function* () {
      for (const entry of list.from(() => false)) yield convert(entry);
    })();
  }

  /** Returns an independent map with the same entries. */
  copy(): SnapshotMap<E> {
    const copy = new SnapshotMap<E>();
    copy.#list = this.#list.copy();
    return copy;
  }
}
