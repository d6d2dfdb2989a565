// Retains the newest deduplication keys that an entity has moved out of its state, however old they are. Each move
// stores the hashes of its keys as one item, called a batch, and deletes the batches that are no longer needed.
// An activation reads the batches once, and then holds them in memory.

import type { ItemChange, StateItems } from '@actor/core/plugin';
import { keyHashLength } from '../persistence/key-hashes.ts';
import type { ItemNames } from '../collections/item-names.ts';

/** The number of keys to retain. It equals the default of the actor option `receiptsMax`. */
const recentKeyCount = 1_000;
/** The size limit for reading the batches, which is more than twice what they can hold. */
const batchesMaxBytes = 100_000;

interface Batch {
  readonly number: number;
  /** The hashes of the keys, concatenated, oldest first. */
  readonly hashes: string;
}

/** The part of a write that adds a batch. */
export interface BatchWrite {
  readonly items: readonly ItemChange[];
  readonly onStored: () => void;
}

export class RecentKeys {
  readonly #names: () => ItemNames;
  /** The stored batches, oldest first. Undefined until they have been read. */
  #batches: readonly Batch[] | undefined;
  #loading: Promise<void> | undefined;

  /** @param hasBatches - false if the store is known to hold no batch */
  constructor(names: () => ItemNames, hasBatches: boolean) {
    this.#names = names;
    this.#batches = hasBatches ? undefined : [];
  }

  /** True once the batches are in memory. Until then, only `load` may be called. */
  get isLoaded(): boolean {
    return this.#batches !== undefined;
  }

  async load(items: StateItems): Promise<void> {
    if (!this.isLoaded)
      await (this.#loading ??= this.#read(items).finally(() => (this.#loading = undefined)));
  }

  /** Returns true if a batch has the hash. A match across two neighbouring hashes is as unlikely as a collision. */
  has(hash: string): boolean {
    return this.#batches?.findLast(({ hashes }) => hashes.includes(hash)) !== undefined;
  }

  /** Returns the newest `count` hashes, oldest first. */
  newest(count: number): readonly string[] {
    const all = (this.#batches ?? []).map(({ hashes }) => hashes).join('');
    const newest: string[] = [];
    for (
      let start = Math.max(0, all.length - count * keyHashLength);
      start < all.length;
      start += keyHashLength
    )
      newest.push(all.slice(start, start + keyHashLength));
    return newest;
  }

  /** Plans to add the hashes as a batch. Only one such write may be in flight. */
  planWrite(moved: readonly string[]): BatchWrite {
    // After a load, the state can hold keys that were moved before. They must not be counted twice.
    const added = moved.filter((hash) => !this.has(hash));
    if (added.length === 0) return { items: [], onStored: () => {} };
    const stored = this.#batches ?? [];
    const batch = { number: (stored.at(-1)?.number ?? 0) + 1, hashes: added.join('') };
    const names = this.#names();
    const deletions: ItemChange[] = [];
    let length = stored.reduce((sum, { hashes }) => sum + hashes.length, batch.hashes.length);
    for (const { number, hashes } of stored) {
      length -= hashes.length;
      if (length < recentKeyCount * keyHashLength || deletions.length === added.length) break;
      deletions.push({ name: names.nameOfKeyBatch(number), value: undefined });
    }
    return {
      items: [...deletions, { name: names.nameOfKeyBatch(batch.number), value: Buffer.from(batch.hashes) }],
      onStored: () => void (this.#batches = [...stored.slice(deletions.length), batch]),
    };
  }

  async #read(items: StateItems): Promise<void> {
    const names = this.#names();
    const options = { limit: recentKeyCount, maxBytes: batchesMaxBytes, reverse: true };
    const page = await items.range(names.keyBatchesRange, options);
    this.#batches = page.items
      .map(({ name, value }) => ({
        number: names.numberOfKeyBatch(name),
        hashes: Buffer.from(value).toString(),
      }))
      .reverse();
  }
}
