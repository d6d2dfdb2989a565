// Finds ids among a chat's older messages without reading them all.
//
// Each range of positions has a Bloom filter of the ids in the items that start there. A hit is checked in those items, so a
// removed id needs no change. The filters are derived: a lookup adds the items that they lack, and rebuilds them after a
// removal that has not updated them, as the previous release's doesn't.

import { createHash } from 'node:crypto';
import { type Collection, collection, type CollectionItems, type CollectionReader } from '@actor/core';

/** The filters have the items before this position, unless the chat has removed messages after this revision. */
export type IndexedIds = { before: number; revision: number };

export const IdFilters: Collection<Uint8Array> = collection<Uint8Array>('id-filters');
/** With 32 bits for each id and 16 hashes, about one lookup in a million is a false hit. */
const [positionsPerFilter, filterBytes] = [2_048, 8_192];
const changesPerWriteMax = 40;

export const keyOf = (position: number): string => String(position).padStart(16, '0');
const startOf = (position: number): number => position - (position % positionsPerFilter);

function bitsOf(id: string): number[] {
  const hash = createHash('sha256').update(id).digest();
  return Array.from({ length: 16 }, (_, index) => hash.readUInt16LE(2 * index));
}

/** Yields the items whose keys are in this range of positions. */
export async function* itemsBetween<T>(
  items: CollectionReader<T>,
  from: number,
  before?: number,
): AsyncIterable<{ position: number; value: T }> {
  let after = from === 0 ? undefined : keyOf(from - 1);
  for (let hasMore = from !== before; hasMore;) {
    const page = await items.range({ after, before: before === undefined ? before : keyOf(before) });
    for (const { key, value } of page.items) yield { position: Number((after = key)), value };
    ({ hasMore } = page);
  }
}

export class OlderIds {
  readonly #older: CollectionReader<string>;
  readonly #items: CollectionItems<Uint8Array>;
  readonly #filters = new Map<number, Uint8Array>();
  readonly #stored = new Set<number>();
  readonly #changed = new Set<number>();

  constructor(older: CollectionReader<string>, filters: CollectionItems<Uint8Array>) {
    this.#older = older;
    this.#items = filters;
  }

  /** Returns the ids that the items before `offset` have. The stored filters cover those before `indexed`. */
  async find(ids: readonly string[], indexed: number, offset: number): Promise<Set<string>> {
    for await (const { position, value } of itemsBetween(this.#items, 0)) {
      this.#stored.add(position);
      if (position < indexed) this.#filters.set(position, value);
    }
    const wanted = ids.map(bitsOf);
    const hits = [...this.#filters].filter(([, filter]) =>
      wanted.some((bits) => bits.every((bit) => ((filter[bit >> 3] ?? 0) & (1 << (bit & 7))) !== 0)),
    );
    const [sought, found] = [new Set(ids), new Set<string>()];
    const ranges = hits.map(([start]) => [start, Math.min(start + positionsPerFilter, indexed)] as const);
    for (const [from, before] of [...ranges, [indexed, offset] as const])
      for await (const { position, value } of itemsBetween(this.#older, from, before))
        for (const { id } of JSON.parse(value) as { id: string }[]) {
          if (sought.has(id)) found.add(id);
          if (position >= indexed) this.#add(startOf(position), id);
        }
    return found;
  }

  /** Stores the filters for the items before this position, as far as they fit. Returns the position that they reach. */
  save(before: number, maxBytes: number): number {
    const countMax = Math.min(changesPerWriteMax, Math.floor(maxBytes / filterBytes));
    const changed = [...this.#changed].filter((start) => start < before);
    const reached = changed[Math.max(countMax, 0)] ?? before;
    for (const [start, filter] of this.#filters)
      if (start < reached && this.#changed.has(start)) this.#items.put(keyOf(start), filter);
    const outdated = [...this.#stored].filter((start) => start >= reached || !this.#filters.has(start));
    for (const start of outdated.slice(0, changesPerWriteMax)) this.#items.delete(keyOf(start));
    return reached;
  }

  #add(start: number, id: string): void {
    const filter = this.#filters.get(start) ?? new Uint8Array(filterBytes);
    for (const bit of bitsOf(id)) filter[bit >> 3] = (filter[bit >> 3] ?? 0) | (1 << (bit & 7));
    this.#filters.set(start, filter);
    this.#changed.add(start);
  }
}
