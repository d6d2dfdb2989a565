// The deduplication keys of recently deleted entities. A reliable sender that got no reply resends its
// message; these keys let the owner acknowledge it without recreating the entity. Each shard stores hashes of
// the keys in one record, for ten minutes.

import type { EntityState } from '../persistence/entity-state.ts';
import { hashDeduplicationKey, shortenKeyHash } from '../persistence/key-hashes.ts';

/** How long the deduplication keys of a deleted entity are retained, in milliseconds. */
export const keyRetentionMs = 600_000;
/** The approximate stored size of one hash, including overhead. */
const bytesPerHash = 32;
/** The fraction of the store's `valueMaxBytes` that one shard's deduplication keys may use. */
const storeValueFractionMax = 0.25;

interface DeletionEntry {
  readonly atMs: number;
  readonly hashes: readonly string[];
}

export class DeletedKeys {
  readonly #record: EntityState;
  /** The recorded deletions, oldest first. */
  readonly #deletions: DeletionEntry[];
  /** The deletion time, by key hash. */
  readonly #deletedAtMsByHash = new Map<string, number>();
  readonly #hashesMax: number;
  /** The number of `add` calls in flight. */
  #pendingAddCount = 0;

  constructor(record: EntityState) {
    this.#record = record;
    this.#deletions = record.restore(() => []).state as DeletionEntry[];
    for (const deletion of this.#deletions) this.#indexDeletion(deletion);
    this.#hashesMax = Math.floor((record.valueMaxBytes * storeValueFractionMax) / bytesPerHash);
  }

  get isEmpty(): boolean {
    return this.#deletedAtMsByHash.size === 0;
  }

  has(id: string, receipt: string, nowMs: number): boolean {
    if (this.isEmpty) return false;
    const hash = hashDeduplicationKey(id, receipt);
    const atMs = this.#deletedAtMsByHash.get(hash) ?? this.#deletedAtMsByHash.get(shortenKeyHash(hash));
    return atMs !== undefined && nowMs - atMs < keyRetentionMs;
  }

  /** Stores the deduplication keys of a deleted entity. If the list is full, the oldest keys are dropped. */
  async add(id: string, receipts: Iterable<string>, nowMs: number): Promise<void> {
    const hashes = [...receipts].slice(-this.#hashesMax).map((receipt) => hashDeduplicationKey(id, receipt));
    if (hashes.length === 0) return;
    const deletion = { atMs: nowMs, hashes };
    this.#pendingAddCount += 1;
    try {
      await this.#record.record({ event: deletion }, { state: this.#deletions, receipts: [] }, () => {
        this.#deletions.push(deletion);
        this.#indexDeletion(deletion);
        this.#dropOldestDeletions(nowMs);
      });
    } finally {
      this.#pendingAddCount -= 1;
    }
  }

  /**
   * Drops the expired keys. If none are left, deletes the stored list and resolves with true; this object
   * must not be used after that.
   */
  async removeExpired(nowMs: number): Promise<boolean> {
    // A deletion may have a future timestamp because a clock was ahead. Reset it to now, because entries
    // expire in order and it would hold up all later ones.
    for (const [position, { atMs, hashes }] of this.#deletions.entries())
      if (atMs > nowMs) this.#indexDeletion((this.#deletions[position] = { atMs: nowMs, hashes }));
    this.#dropOldestDeletions(nowMs);
    if (!this.isEmpty || this.#pendingAddCount > 0) return false;
    await this.#record.delete([]);
    return true;
  }

  #indexDeletion({ atMs, hashes }: DeletionEntry): void {
    for (const hash of hashes) this.#deletedAtMsByHash.set(hash, atMs);
  }

  #dropOldestDeletions(nowMs: number): void {
    let count = 0;
    for (const { atMs, hashes } of this.#deletions) {
      if (nowMs - atMs < keyRetentionMs && this.#deletedAtMsByHash.size <= this.#hashesMax) break;
      for (const hash of hashes)
        if (this.#deletedAtMsByHash.get(hash) === atMs) this.#deletedAtMsByHash.delete(hash);
      count += 1;
    }
    this.#deletions.splice(0, count);
  }
}

/** Applies a stored event to a list of deletions. */
export function addDeletion(deletions: unknown, deletion: unknown): void {
  (deletions as DeletionEntry[]).push(deletion as DeletionEntry);
}
