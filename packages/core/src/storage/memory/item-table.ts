// The items of a `StateTable`: a deterministic in-memory map from names to values, ordered by name.

import { packBytes, type PackedBytes, unpackBytes, viewBytes } from './packed-bytes.ts';
import { SnapshotMap } from './snapshot-map.ts';
import type { Item, ItemChange, ItemPage, ItemPageOptions, ItemRange } from '../state-items.ts';
import { toLatin1 } from '../state-listing.ts';

interface Entry {
  /** The item's name in Latin-1, which sorts like its bytes. */
  readonly key: string;
  readonly value: PackedBytes;
}

/**
 * The number of bytes that each item adds to the store's size, in addition to its name and value. All
 * replicas of a store must use the same number, so that they agree on when the store is full.
 */
const itemOverheadBytes = 64;

const entrySizeBytes = (entry: Entry | undefined): number =>
  entry === undefined ? 0 : entry.key.length + entry.value.length + itemOverheadBytes;

/** Returns an upper bound for `ItemTable.growthOf`, without searching for the items that the changes replace. */
export function growthBoundOf(changes: readonly ItemChange[]): number {
  let growth = 0;
  for (const { name, value } of changes)
    if (value !== undefined) growth += name.length + value.length + itemOverheadBytes;
  return growth;
}

/** Implements the operations of `StateItems` synchronously. It copies all bytes that it stores or returns. */
export class ItemTable {
  #entries = new SnapshotMap<Entry>();
  #heldBytes = 0;

  /** The bytes that count towards `totalMaxBytes`. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  get(names: readonly Uint8Array[]): readonly (Uint8Array | undefined)[] {
    return names.map((name) => {
      const entry = this.#entries.get(toLatin1(name));
      return entry && unpackBytes(entry.value);
    });
  }

  range({ from, to }: ItemRange, { limit, maxBytes, reverse }: ItemPageOptions): ItemPage {
    const items: Item[] = [];
    let bytes = 0;
    for (const { key, value } of this.#entries.range(toLatin1(from), toLatin1(to), reverse)) {
      bytes += value.length;
      if (items.length >= limit || (items.length > 0 && bytes > maxBytes)) return { items, hasMore: true };
      items.push({ name: unpackBytes(key), value: unpackBytes(value) });
    }
    return { items, hasMore: false };
  }

  clear({ from, to }: ItemRange, limit: number): boolean {
    const keys: string[] = [];
    for (const { key } of this.#entries.range(toLatin1(from), toLatin1(to)))
      if (keys.push(key) > limit) break;
    for (const key of keys.slice(0, limit)) this.#heldBytes -= entrySizeBytes(this.#entries.delete(key));
    return keys.length <= limit;
  }

  /** Returns the number of bytes that the changes would add, which is negative if they free space. */
  growthOf(changes: readonly ItemChange[]): number {
    let growth = growthBoundOf(changes);
    for (const { name } of changes) growth -= entrySizeBytes(this.#entries.get(toLatin1(name)));
    return growth;
  }

  /** Stores or deletes an item, without checking any limit. */
  put({ name, value }: ItemChange): void {
    const key = toLatin1(name);
    const entry = value && { key, value: packBytes(value) };
    const replaced = entry === undefined ? this.#entries.delete(key) : this.#entries.set(entry);
    this.#heldBytes += entrySizeBytes(entry) - entrySizeBytes(replaced);
  }

  /** Returns an independent table with the same items. The two share their memory until one changes. */
  copy(): ItemTable {
    const copy = new ItemTable();
    copy.#entries = this.#entries.copy();
    copy.#heldBytes = this.#heldBytes;
    return copy;
  }

  /** Returns a snapshot of all items, which later changes don't affect. The bytes must not be changed. */
  entries(): Iterable<Item> {
    return this.#entries.snapshot(({ key, value }) => ({ name: viewBytes(key), value: viewBytes(value) }));
  }
}
