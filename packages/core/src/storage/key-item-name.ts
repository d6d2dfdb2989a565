// Names the item that holds a deduplication key. The cluster stores these names, and `actor-ops import` sends them in
// its records. This is a stored format, which the cluster's `item-names.ts` describes.

/**
 * Formats a time or a count so that item names sort by it.
 * @experimental
 */
export const toSortableHex = (number: number): string => number.toString(16).padStart(12, '0');

/**
 * Returns the name of a key's item without its entity's prefix, given the key's expiry time and hash.
 * @experimental
 */
export const keyItemName = (dueMs: number, hash: string): string => `k${toSortableHex(dueMs)}h${hash}`;
