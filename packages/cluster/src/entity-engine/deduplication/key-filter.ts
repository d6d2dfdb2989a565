// A scalable Bloom filter of key hashes: it adds a larger layer when the last one is full. It has no false negatives.
// Without memory for another layer, it overfills the last one, which only makes false positives more frequent.
// Most entities have only a few keys in a window, so the first seeds are held in a list, which is smaller than a layer.

import { shortKeyHashLength } from '../persistence/key-hashes.ts';

/** The memory that the filters of one entity type may still take, besides their first layers. */
export interface FilterBudget {
  freeBytes: number;
}

const firstLayerBytes = 64;
const growthFactor = 4;
// 16 bits and 8 probes for each hash give a full layer about one false positive in 1,000 lookups.
const bytesPerHash = 2;
const probeCount = 8;
const listedSeedsMax = 16;
const none: readonly never[] = [];

export class KeyFilter {
  /** The time at which the hashes expire. */
  readonly dueMs: number;
  /** True once a scan has found one of the window's items in the store. */
  isStored = false;
  readonly #budget: FilterBudget;
  /** The seeds of the hashes, until the first layer exists. */
  #seeds: readonly number[] = none;
  #layers: readonly Uint8Array[] = none;
  #countInLast = 0;
  #isReleased = false;

  constructor(dueMs: number, budget: FilterBudget) {
    this.dueMs = dueMs;
    this.#budget = budget;
  }

  mayHave(hash: string): boolean {
    const seed = seedOf(hash);
    return this.#seeds.includes(seed) || this.#layers.some((layer) => hasAllBits(layer, seed));
  }

  add(hash: string): void {
    if (this.#layers.length > 0) return this.#addToLayer(seedOf(hash));
    // Unlike `push`, `concat` reserves no spare room.
    this.#seeds = this.#seeds.concat(seedOf(hash));
    if (this.#seeds.length <= listedSeedsMax) return;
    for (const seed of this.#seeds) this.#addToLayer(seed);
    this.#seeds = none;
  }

  /** Returns the filter's memory to the budget. The filter still works, but stops growing. */
  release(): void {
    if (!this.#isReleased) for (const { length } of this.#layers.slice(1)) this.#budget.freeBytes += length;
    this.#isReleased = true;
  }

  #addToLayer(seed: number): void {
    const layer = this.#layerWithRoom();
    this.#countInLast += 1;
    for (let probe = 0; probe < probeCount; probe += 1) {
      const bit = bitOf(layer, seed, probe);
      layer[bit >>> 3] = (layer[bit >>> 3] ?? 0) | (1 << (bit & 7));
    }
  }

  /** Returns the last layer. If that is full, it first adds another one, as far as the budget allows. */
  #layerWithRoom(): Uint8Array {
    const last = this.#layers.at(-1);
    if (last === undefined) return this.#addLayer(firstLayerBytes);
    const bytes = last.length * growthFactor;
    const isFull = this.#countInLast * bytesPerHash >= last.length;
    if (!isFull || this.#isReleased || bytes > this.#budget.freeBytes) return last;
    this.#budget.freeBytes -= bytes;
    return this.#addLayer(bytes);
  }

  #addLayer(bytes: number): Uint8Array {
    const layer = new Uint8Array(bytes);
    this.#layers = this.#layers.concat([layer]);
    this.#countInLast = 0;
    return layer;
  }
}

function hasAllBits(layer: Uint8Array, seed: number): boolean {
  for (let probe = 0; probe < probeCount; probe += 1) {
    const bit = bitOf(layer, seed, probe);
    if (((layer[bit >>> 3] ?? 0) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

/** A hash and its shortened form have the same seed. */
function seedOf(hash: string): number {
  let seed = 0;
  for (let at = 0; at < shortKeyHashLength; at += 1) seed = (Math.imul(seed, 131) + hash.charCodeAt(at)) | 0;
  return seed;
}

/**
 * Returns the bit that a probe tests in a layer, whose length is a power of two. Each probe hashes the seed
 * again, because evenly spaced probes overlap too often in a small layer.
 */
function bitOf(layer: Uint8Array, seed: number, probe: number): number {
  const spread = Math.imul(seed ^ Math.imul(probe, 0x9e3779b9), 0x85ebca6b);
  const mixed = Math.imul(spread ^ (spread >>> 15), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) & (layer.length * 8 - 1);
}
