// A sorted list that is stored in chunks of bounded length, so an insert or delete moves at most a few
// hundred pointers regardless of the list's size.

import { assert } from '../errors.ts';

const chunkMaxItems = 512;

/** A predicate that is true for exactly the items before some point in the order. */
export type IsBefore<T> = (item: T) => boolean;

export class SortedList<T> {
  /** The chunks in order. No chunk is empty. */
  #chunks: T[][] = [];
  readonly #compare: (a: T, b: T) => number;
  #size = 0;
  /** The chunks that a copy of the list also uses. Such a chunk is copied before it is changed. */
  #sharedChunks: WeakSet<T[]> | undefined;

  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare;
  }

  get size(): number {
    return this.#size;
  }

  /** Returns an independent list with the same items. It copies one pointer per chunk. */
  copy(): SortedList<T> {
    const copy = new SortedList(this.#compare);
    copy.#chunks = [...this.#chunks];
    copy.#size = this.#size;
    copy.#sharedChunks = this.#sharedChunks = new WeakSet(this.#chunks);
    return copy;
  }

  /** Returns the first item from a point onwards. */
  first(isBefore: IsBefore<T>): T | undefined {
    const [index, at] = this.#locate(isBefore);
    return this.#chunks[index]?.[at];
  }

  /**
   * Adds an item, and returns the equal one that it replaces, if any.
   * @param isBefore - finds the item's place, if that can be done faster than with a three-way comparison
   */
  add(item: T, isBefore: IsBefore<T> = (other) => this.#compare(other, item) < 0): T | undefined {
    const [index, at] = this.#locate(isBefore);
    const chunk = this.#writableChunk(index);
    const isPresent = at < chunk.length && this.#compare(chunk[at] as T, item) === 0;
    const [replaced] = chunk.splice(at, Number(isPresent), item);
    if (!isPresent) this.#size += 1;
    if (chunk.length > chunkMaxItems) this.#chunks.splice(index + 1, 0, chunk.splice(chunkMaxItems / 2));
    return replaced;
  }

  /** Removes an item. The list must contain an equal one. */
  delete(item: T): void {
    const [index, at] = this.#locate((other) => this.#compare(other, item) < 0);
    const [chunk, next] = [this.#writableChunk(index), this.#chunks[index + 1]];
    assert(at < chunk.length, 'the item to delete is in the list');
    chunk.splice(at, 1);
    this.#size -= 1;
    if (chunk.length === 0) this.#chunks.splice(index, 1);
    else if (next !== undefined && chunk.length + next.length <= chunkMaxItems / 2)
      this.#chunks.splice(index, 2, chunk.concat(next));
  }

  countBefore(isBefore: IsBefore<T>): number {
    const [index, at] = this.#locate(isBefore);
    return this.#chunks.slice(0, index).reduce((sum, { length }) => sum + length, at);
  }

  /**
   * Yields the items from a point onwards, or those before it in reverse. The list must not change during the
   * iteration.
   */
  *from(isBefore: IsBefore<T>, isDescending = false): Iterable<T> {
    const [first, start] = this.#locate(isBefore);
    const step = isDescending ? -1 : 1;
    for (
      let index = first, chunk = this.#chunks[index];
      chunk !== undefined;
      chunk = this.#chunks[(index += step)]
    ) {
      const edge = index === first ? start : isDescending ? chunk.length : 0;
      for (let at = isDescending ? edge - 1 : edge; at >= 0 && at < chunk.length; at += step)
        yield chunk[at] as T;
    }
  }

  #writableChunk(index: number): T[] {
    const chunk = (this.#chunks[index] ??= []);
    return this.#sharedChunks?.has(chunk) === true ? (this.#chunks[index] = chunk.slice()) : chunk;
  }

  /**
   * Returns the chunk index and offset of a point. A point after all items is at the end of the last chunk.
   */
  #locate(isBefore: IsBefore<T>): readonly [number, number] {
    const chunks = this.#chunks;
    const passed = bisect(chunks, (chunk) => isBefore(chunk.at(-1) as T));
    const index = Math.max(0, Math.min(passed, chunks.length - 1));
    return [index, bisect(chunks[index] ?? [], isBefore)];
  }
}

/** Returns the number of leading items for which `isBefore` is true. */
function bisect<T>(items: readonly T[], isBefore: IsBefore<T>): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Merges sorted sources and returns the first `limit` items. It reads one item ahead in each source, and closes all
 * sources at the end.
 */
export function firstOf<T>(
  sources: Iterable<Iterable<T>>,
  compare: (a: T, b: T) => number,
  limit: number,
): T[] {
  const first: T[] = [];
  const opened: Iterator<T>[] = [];
  // The next item of each source, with the smallest one last.
  const heads: { readonly item: T; readonly rest: Iterator<T> }[] = [];
  const advance = (rest: Iterator<T>): void => {
    const next = rest.next();
    if (next.done === true) return;
    const at = bisect(heads, ({ item }) => compare(item, next.value) > 0);
    heads.splice(at, 0, { item: next.value, rest });
  };
  try {
    for (const source of sources) opened.push(source[Symbol.iterator]());
    for (const rest of opened) advance(rest);
    for (let head = heads.pop(); head !== undefined && first.length < limit; head = heads.pop()) {
      first.push(head.item);
      advance(head.rest);
    }
    return first;
  } finally {
    for (const rest of opened) rest.return?.();
  }
}

/**
 * Compares strings by code point, which matches UTF-8 order. `<` compares UTF-16 units, which puts U+10000
 * before U+E000.
 */
export function compareCodePoints(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  let at = 0;
  while (at < length && a.charCodeAt(at) === b.charCodeAt(at)) at += 1;
  if (at === length) return a.length - b.length;
  const differenceAt = (index: number): number => (a.codePointAt(index) ?? 0) - (b.codePointAt(index) ?? 0);
  // The strings may differ in the second half of a surrogate pair.
  return differenceAt(at - 1) || differenceAt(at);
}
