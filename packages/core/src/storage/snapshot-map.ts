// A map that is sorted by string keys and split into copy-on-write chunks. Taking a snapshot copies one pointer per
// chunk, and a later change copies only its own chunk, so neither stalls the process.

import { bisect } from './sorted-list.ts';

const chunkMaxEntries = 256;

interface Chunk<E> {
  /**
   * The number of snapshots that had been taken when the chunk was created. If another snapshot has been
   * taken since, that snapshot shares the chunk, which must then be copied before it is changed.
   */
  readonly generation: number;
  readonly entries: E[];
}

/** A sorted map of immutable entries. Keys compare by UTF-16 code unit. */
export class SnapshotMap<E extends { readonly key: string }> {
  /** The chunks in order. No chunk is empty. */
  #chunks: Chunk<E>[] = [];
  #generation = 0;

  get isEmpty(): boolean {
    return this.#chunks.length === 0;
  }

  get(key: string): E | undefined {
    const [index, at] = this.#locate(key);
    const entry = this.#chunks[index]?.entries[at];
    return entry?.key === key ? entry : undefined;
  }

  /** Stores an entry, and returns the one that it replaces. */
  set(entry: E): E | undefined {
    const [index, at] = this.#locate(entry.key);
    const entries = this.#writableEntries(index);
    const [replaced] = entries.splice(at, entries[at]?.key === entry.key ? 1 : 0, entry);
    if (entries.length > chunkMaxEntries)
      this.#chunks.splice(index + 1, 0, this.#createChunk(entries.splice(chunkMaxEntries / 2)));
    return replaced;
  }

  /** Removes an entry and returns it. */
  delete(key: string): E | undefined {
    const [index, at] = this.#locate(key);
    if (this.#chunks[index]?.entries[at]?.key !== key) return undefined;
    const [entries, next] = [this.#writableEntries(index), this.#chunks[index + 1]?.entries];
    const [deleted] = entries.splice(at, 1);
    if (entries.length === 0) this.#chunks.splice(index, 1);
    else if (next !== undefined && entries.length + next.length <= chunkMaxEntries / 2)
      this.#chunks.splice(index, 2, this.#createChunk(entries.concat(next)));
    return deleted;
  }

  /** Returns the number of keys from `from`, inclusive, to `to`, exclusive. `from` must not be greater than `to`. */
  count(from: string, to: string): number {
    const [[first, start], [last, end]] = [this.#locate(from), this.#locate(to)];
    return this.#chunks.slice(first, last).reduce((sum, { entries }) => sum + entries.length, end - start);
  }

  /** Yields the entries from `from`, inclusive, to `to`, exclusive. The map must not change during the iteration. */
  *range(from: string, to: string, isDescending = false): Iterable<E> {
    const [first, start] = this.#locate(isDescending ? to : from);
    const step = isDescending ? -1 : 1;
    for (let index = first, chunk = this.#chunks[index]; chunk; chunk = this.#chunks[(index += step)]) {
      const { entries } = chunk;
      const edge = index === first ? start : isDescending ? entries.length : 0;
      for (let at = isDescending ? edge - 1 : edge; at >= 0 && at < entries.length; at += step) {
        const entry = entries[at] as E;
        if (isDescending ? entry.key < from : entry.key >= to) return;
        yield entry;
      }
    }
  }

  /** Returns all entries in order, each passed through `convert` when it is read. Later changes don't affect them. */
  snapshot<T>(convert: (entry: E) => T): Iterable<T> {
    const chunks = [...this.#chunks];
    this.#generation += 1;
    return (function* () {
      for (const { entries } of chunks) for (const entry of entries) yield convert(entry);
    })();
  }

  /** Returns an independent map with the same entries. */
  copy(): SnapshotMap<E> {
    const copy = new SnapshotMap<E>();
    copy.#chunks = [...this.#chunks];
    copy.#generation = this.#generation += 1;
    return copy;
  }

  #createChunk(entries: E[]): Chunk<E> {
    return { generation: this.#generation, entries };
  }

  #writableEntries(index: number): E[] {
    const chunk = this.#chunks[index];
    if (chunk?.generation === this.#generation) return chunk.entries;
    return (this.#chunks[index] = this.#createChunk(chunk?.entries.slice() ?? [])).entries;
  }

  /** Returns the chunk index and offset of the first key that is at least `key`, or else the end of the last chunk. */
  #locate(key: string): readonly [number, number] {
    const chunks = this.#chunks;
    const passed = bisect(chunks, ({ entries }) => (entries.at(-1) as E).key < key);
    const index = Math.max(0, Math.min(passed, chunks.length - 1));
    return [index, bisect(chunks[index]?.entries ?? [], (entry) => entry.key < key)];
  }
}
