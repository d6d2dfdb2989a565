// Hashes the deduplication keys that are stored outside an entity's state. This is a stored format.

import { shortHash } from '@actor/core/internal';

/** The number of characters of a hash. */
export const keyHashLength = 22;

/** The number of characters that a shortened hash retains. Their 72 bits only have to tell one entity's keys apart. */
export const shortKeyHashLength = 12;

/** Returns the shortened form of a hash, which is padded to the usual length. The previous release doesn't look for it. */
export const shortenKeyHash = (hash: string): string =>
  hash.slice(0, shortKeyHashLength).padEnd(keyHashLength, 'A');

/** No deduplication key starts with this, because no application message has a name that starts with "$". */
const hashedKeyPrefix = '$hash ';

/** Returns a string that stands for a key of which only the hash is known, for use in a tombstone. */
export const hashedKey = (hash: string): string => hashedKeyPrefix + hash;

const shortKeyPrefix = '$#';

/** Returns what a state holds of a key that has a compact reply. It needs cluster version 9. */
export const shortKey = (hash: string): string => shortKeyPrefix + hash.slice(0, shortKeyHashLength);

export const isShortKey = (receipt: string): boolean => receipt.startsWith(shortKeyPrefix);

/** Returns a short hash of an entity id and a deduplication key. The key may be a result of {@link hashedKey} or {@link shortKey}. */
export function hashDeduplicationKey(id: string, receipt: string): string {
  if (isShortKey(receipt)) return shortenKeyHash(receipt.slice(shortKeyPrefix.length));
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
