// Hashes the deduplication keys that are stored outside an entity's state. This is a stored format.

import { shortHash } from '@actor/core/internal';

/** The number of characters of a hash. */
export const keyHashLength = 22;

/** No deduplication key starts with this, because no application message has a name that starts with "$". */
const hashedKeyPrefix = '$hash ';

/** Returns a string that stands for a key of which only the hash is known, for use in a tombstone. */
export const hashedKey = (hash: string): string => hashedKeyPrefix + hash;

/** Returns a short hash of an entity id and a deduplication key. The key may be a result of {@link hashedKey}. */
export function hashDeduplicationKey(id: string, receipt: string): string {
  if (receipt.startsWith(hashedKeyPrefix)) return receipt.slice(hashedKeyPrefix.length);
  return shortHash(`${id}\n${receipt}`);
}

/** Hashes the keys of one entity type. The checks before a handler all need the same hash, so it retains the last one. */
export class KeyHasher {
  #id: string | undefined;
  #receipt: string | undefined;
  #hash = '';

  hash(id: string, receipt: string): string {
    if (receipt !== this.#receipt || id !== this.#id) this.#hash = hashDeduplicationKey(id, receipt);
    this.#id = id;
    this.#receipt = receipt;
    return this.#hash;
  }
}
