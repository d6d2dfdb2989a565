// Remembers which epoch has loaded an entity until the file has that epoch too, so that a load needs no commit.
//
// A claim in memory fences as well as one on disk. The directory lock admits one store at a time, so every
// write passes through the store that holds the claim. A crash that loses the claim also ends every owner and
// every write that it fenced.

/** An epoch's ownership of a key. */
export interface Claim {
  readonly key: string;
  readonly epoch: number;
}

/** The maximum number of claims in memory. They are committed together, which must not delay saves for long. */
const claimsMax = 100;

export class MemoryClaims {
  readonly #epochByKey = new Map<string, number>();
  /** The number of submitted changes that have not settled yet, by key. */
  readonly #pendingChangeCounts = new Map<string, number>();

  get isFull(): boolean {
    return this.#epochByKey.size >= claimsMax;
  }

  /** Returns the epoch that owns the key, or 0 if the file's metadata says who does. */
  epochOf(key: string): number {
    return this.#epochByKey.get(key) ?? 0;
  }

  all(): readonly Claim[] {
    return Array.from(this.#epochByKey, ([key, epoch]) => ({ key, epoch }));
  }

  /**
   * Adds a claim, or returns false if it must be committed instead. That is necessary while the key has a
   * pending change: a previous owner's write may already be on its way to the disk, and the load must see it.
   */
  tryAdd({ key, epoch }: Claim): boolean {
    if (this.isFull || this.#pendingChangeCounts.has(key)) return false;
    this.#epochByKey.set(key, epoch);
    return true;
  }

  /** Removes the key's claim, unless it has a later epoch than the given one. */
  remove({ key, epoch }: Claim): void {
    if (this.epochOf(key) <= epoch) this.#epochByKey.delete(key);
  }

  /** Counts a change of the key as pending until its commit has settled. */
  async track(key: string, commit: Promise<void>): Promise<void> {
    const counts = this.#pendingChangeCounts;
    counts.set(key, (counts.get(key) ?? 0) + 1);
    try {
      await commit;
    } finally {
      const count = (counts.get(key) ?? 0) - 1;
      if (count > 0) counts.set(key, count);
      else counts.delete(key);
    }
  }
}
