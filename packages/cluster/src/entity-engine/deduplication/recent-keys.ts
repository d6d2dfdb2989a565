// Retains the newest deduplication keys that an entity has moved out of its state. Each move
// stores the hashes of its keys as one item, called a batch, and deletes the batches that are no longer needed.
// An activation reads the batches once, and then holds them in memory.
//
// If every key of a batch has an expiry time, a cleanup message deletes the batch after the last one. Such keys still
// need a batch, because a deletion of the entity reads the batches to retain the newest keys.

import type { Runtime } from '@actor/core';
import type { ItemChange, NewMessage, StateItems } from '@actor/core/plugin';
import { keyHashLength, shortKeyHashLength } from '../persistence/key-hashes.ts';
import { cleanupMessage } from '../collections/item-cleanup.ts';
import type { ItemNames } from '../collections/item-names.ts';
import { type FilterBudget, KeyFilter } from './key-filter.ts';

/** The number of keys to retain. */
const recentKeyCount = 1_000;
/** The size limit for reading the batches, which is more than twice what they can hold. */
const batchesMaxBytes = 100_000;
/** Smaller batches are merged once they have this many keys together, so each hash is rewritten at most once. */
const mergedKeysMin = 64;
/** The number of keys limits a filter to about 5 kB. */
const unlimited: FilterBudget = { freeBytes: Infinity };

interface Batch {
  readonly number: number;
  /** The hashes of the keys, concatenated, oldest first. */
  readonly hashes: string;
}

interface BatchOptions {
  /** The time by which all of the keys have expired, or Infinity. */
  readonly dueMs: number;
  /** The number of keys for which the write has room. */
  readonly fittingCount: number;
}

/** The part of a write that stores moved keys or replies. */
export interface KeyWrite {
  readonly send: readonly NewMessage[];
  readonly items: readonly ItemChange[];
  readonly onStored: () => void;
}

export class RecentKeys {
  readonly #names: () => ItemNames;
  /** The stored batches, oldest first. Undefined until they have been read. */
  #batches: readonly Batch[] | undefined;
  #loading: Promise<void> | undefined;
  /** Spares most new keys the search of the batches. */
  #filter: KeyFilter | undefined;
  #addedToFilter = 0;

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

  /**
   * Returns true if a batch has the hash or its shortened form. The substring search could match across two adjacent
   * hashes, but that is as unlikely as a hash collision.
   */
  has(hash: string): boolean {
    if (this.#batches === undefined || !this.#ensureFilter().mayHave(hash)) return false;
    const start = hash.slice(0, shortKeyHashLength);
    return this.#batches.findLast(({ hashes }) => hashes.includes(start)) !== undefined;
  }

  #ensureFilter(): KeyFilter {
    // A filter can't drop the hashes of deleted batches, so it is replaced after a while.
    if (this.#filter !== undefined && this.#addedToFilter < recentKeyCount) return this.#filter;
    this.#filter = new KeyFilter(Infinity, unlimited);
    this.#addedToFilter = 0;
    for (const hash of this.newest(Infinity)) this.#filter.add(hash);
    return this.#filter;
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
  planWrite(moved: readonly string[], { dueMs, fittingCount }: BatchOptions, runtime: Runtime): KeyWrite {
    // After a load, the state can hold keys that were moved before. They must not be counted twice.
    const added = moved.filter((hash) => !this.has(hash));
    if (added.length === 0) return { send: [], items: [], onStored: () => {} };
    const stored = this.#batches ?? [];
    const expires = dueMs < Infinity;
    const merged = expires || fittingCount < mergedKeysMin ? [] : this.#batchesToMergeWith(added.length);
    const removed = [...this.#batchesDisplacedBy(added.length), ...merged];
    const hashes = [...merged.map((batch) => batch.hashes), ...added].join('');
    // A batch that expires gets a number far ahead of the sequence. Its cleanup may run twice, and would delete a later
    // batch that reused the number.
    const next = (stored.at(-1)?.number ?? 0) + 1;
    const number = expires ? Math.max(next + recentKeyCount, Math.floor(runtime.wallMs())) : next;
    const names = this.#names();
    const range = { from: names.nameOfKeyBatch(number), to: names.nameOfKeyBatch(number + 1) };
    return {
      send: expires ? [cleanupMessage(range, runtime, dueMs)] : [],
      items: [
        ...removed.map((batch) => ({ name: names.nameOfKeyBatch(batch.number), value: undefined })),
        { name: range.from, value: Buffer.from(hashes) },
      ],
      onStored: () => {
        this.#batches = [...stored.filter((batch) => !removed.includes(batch)), { number, hashes }];
        for (const hash of added) this.#filter?.add(hash);
        this.#addedToFilter += added.length;
      },
    };
  }

  /** Returns the newest small batches if they reach `mergedKeysMin` with `count` more keys, and otherwise none. */
  #batchesToMergeWith(count: number): Batch[] {
    const merged: Batch[] = [];
    for (let total = count; total < mergedKeysMin;) {
      const batch = this.#batches?.at(-1 - merged.length);
      if (batch === undefined || batch.hashes.length >= mergedKeysMin * keyHashLength) return [];
      merged.unshift(batch);
      total += batch.hashes.length / keyHashLength;
    }
    return merged;
  }

  /** Returns the oldest batches that can be deleted once `count` keys are added. It returns at most `count` batches. */
  #batchesDisplacedBy(count: number): Batch[] {
    const stored = this.#batches ?? [];
    const displaced: Batch[] = [];
    let length = stored.reduce((sum, { hashes }) => sum + hashes.length, count * keyHashLength);
    for (const batch of stored) {
      length -= batch.hashes.length;
      if (length < recentKeyCount * keyHashLength || displaced.length === count) break;
      displaced.push(batch);
    }
    return displaced;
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
