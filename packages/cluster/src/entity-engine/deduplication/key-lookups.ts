// Checks whether an entity's store holds the deduplication keys of its waiting messages, many keys per read.
// Each result is cached until its message is processed. If the entity writes a key to the store in the
// meantime, the cached result for that key is stale and is discarded.

import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';

type KeyLookupResult<T> = T | false | ActorError | Promise<void>;

export class KeyLookups<T> {
  readonly #lookUpKeys: (receipts: readonly string[]) => Promise<readonly (T | false)[]>;
  /** The lookups of the last batch. */
  readonly #lookups = new Map<string, KeyLookupResult<T>>();

  /** @param read - resolves with what the store holds for each key, or false */
  constructor(read: (receipts: readonly string[]) => Promise<readonly (T | false)[]>) {
    this.#lookUpKeys = read;
  }

  /**
   * Returns the result for a key, or a promise that resolves when the caller should ask again.
   * @param upcoming - returns further keys to read in the same batch
   */
  take(receipt: string, upcoming: () => readonly string[]): KeyLookupResult<T> {
    const known = this.#lookups.get(receipt);
    if (known === undefined) return this.#startLookup([...new Set([receipt, ...upcoming()])]);
    if (!(known instanceof Promise)) this.#lookups.delete(receipt);
    return known;
  }

  /** Discards the cached and pending results for keys that were just written to the store. */
  invalidate(receipts: readonly string[]): void {
    for (const receipt of receipts) this.#lookups.delete(receipt);
  }

  #startLookup(receipts: readonly string[]): Promise<void> {
    const finish = (resultAt: (position: number) => KeyLookupResult<T>): void => {
      for (const [position, receipt] of receipts.entries())
        if (this.#lookups.get(receipt) === reading) this.#lookups.set(receipt, resultAt(position));
    };
    const reading: Promise<void> = this.#lookUpKeys(receipts).then(
      (found) => finish((position) => found[position] ?? false),
      (cause: unknown) => finish(() => lookupError(cause)),
    );
    this.#lookups.clear();
    for (const receipt of receipts) this.#lookups.set(receipt, reading);
    return reading;
  }
}

/** Returns a retryable error, so that a reliable sender sends the message again. */
function lookupError(cause: unknown): ActorError {
  const why = `Failed to check whether the message was already handled: ${messageOf(cause)}`;
  return new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { cause, outcome: 'none' });
}
