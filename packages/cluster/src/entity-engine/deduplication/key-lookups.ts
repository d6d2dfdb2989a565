// Checks whether an entity's store holds the deduplication keys of its waiting messages, many keys per read.
// Each result is cached until its message is processed. If the entity writes a key to the store in the
// meantime, the cached result for that key is stale and is discarded.

import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';

type KeyLookupResult<T> = T | false | ActorError | Promise<void>;
/** Resolves with what the store holds for each key, or false. */
type ReadKeys<T> = (receipts: readonly string[]) => Promise<readonly (T | false)[]>;

export class KeyLookups<T> {
  /** The lookups of the last batch, until all have been taken. */
  #lookups: Map<string, KeyLookupResult<T>> | undefined;

  /**
   * Returns the result for a key, or a promise that resolves when the caller should ask again.
   * @param upcoming - returns further keys to read in the same batch
   */
  take(receipt: string, upcoming: () => readonly string[], read: ReadKeys<T>): KeyLookupResult<T> {
    const known = this.#lookups?.get(receipt);
    if (known === undefined) return this.#startLookup([...new Set([receipt, ...upcoming()])], read);
    if (!(known instanceof Promise)) this.invalidate([receipt]);
    return known;
  }

  /** Discards the cached and pending results for keys that were just written to the store. */
  invalidate(receipts: readonly string[]): void {
    for (const receipt of receipts) this.#lookups?.delete(receipt);
    if (this.#lookups?.size === 0) this.#lookups = undefined;
  }

  #startLookup(receipts: readonly string[], read: ReadKeys<T>): Promise<void> {
    const finish = (resultAt: (position: number) => KeyLookupResult<T>): void => {
      for (const [position, receipt] of receipts.entries())
        if (this.#lookups?.get(receipt) === reading) this.#lookups.set(receipt, resultAt(position));
    };
    const reading: Promise<void> = read(receipts).then(
      (found) => finish((position) => found[position] ?? false),
      (cause: unknown) => finish(() => lookupError(cause)),
    );
    this.#lookups = new Map(receipts.map((receipt) => [receipt, reading]));
    return reading;
  }
}

/** Returns a retryable error, so that a reliable sender sends the message again. */
function lookupError(cause: unknown): ActorError {
  const why = `Failed to check whether the message was already handled: ${messageOf(cause)}`;
  return new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { cause, outcome: 'none' });
}
