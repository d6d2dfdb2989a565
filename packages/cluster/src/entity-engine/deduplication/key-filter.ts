// A scalable Bloom filter of key hashes: it adds a larger layer when the last one is full. It has no false negatives.
// Without memory for another layer, it overfills the last one, which only makes false positives more frequent.

/** The memory that the filters of one entity type may still take, besides their first layers. */
export interface FilterBudget {
  freeBytes: number;
}

const firstLayerBytes = 64;
const growthFactor = 4;
// 16 bits and 8 probes for each hash give a full layer about one false positive in 1,000 lookups.
const bytesPerHash = 2;
const probeCount = 8;

export class KeyFilter {
  readonly #budget: FilterBudget;
  #last = new Uint8Array(firstLayerBytes);
  readonly #layers = [this.#last];
  #countInLast = 0;
  #isReleased = false;

  constructor(budget: FilterBudget) {
    this.#budget = budget;
  }

  mayHave(hash: string): boolean {
    const seed = seedOf(hash);
    return this.#layers.some((layer) => hasAllBits(layer, seed));
  }

  add(hash: string): void {
    if (this.#countInLast * bytesPerHash >= this.#last.length) this.#grow();
    this.#countInLast += 1;
    const seed = seedOf(hash);
    for (let probe = 0; probe < probeCount; probe += 1) {
      const bit = bitOf(this.#last, seed, probe);
      this.#last[bit >>> 3] = (this.#last[bit >>> 3] ?? 0) | (1 << (bit & 7));
    }
  }

  /** Returns the filter's memory to the budget. The filter still works, but stops growing. */
  release(): void {
    if (!this.#isReleased) for (const { length } of this.#layers.slice(1)) this.#budget.freeBytes += length;
    this.#isReleased = true;
  }

  #grow(): void {
    const bytes = this.#last.length * growthFactor;
    if (this.#isReleased || bytes > this.#budget.freeBytes) return;
    this.#budget.freeBytes -= bytes;
    this.#layers.push((this.#last = new Uint8Array(bytes)));
    this.#countInLast = 0;
  }
}

function hasAllBits(layer: Uint8Array, seed: number): boolean {
  for (let probe = 0; probe < probeCount; probe += 1) {
    const bit = bitOf(layer, seed, probe);
    if (((layer[bit >>> 3] ?? 0) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

function seedOf(hash: string): number {
  let seed = 0;
  for (let at = 0; at < hash.length; at += 1) seed = (Math.imul(seed, 131) + hash.charCodeAt(at)) | 0;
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
