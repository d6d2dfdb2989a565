// Reads and writes the items in the state file. Each item is one record, whose key is a prefix and the item's
// name. Replacing or deleting an item doesn't read its value, so both also work for a corrupt item.

import {
  type Item,
  type ItemChange,
  type ItemPage,
  type ItemPageOptions,
  type ItemRange,
  storageCorrupt,
} from '@actor/core/plugin';

import type { KeyRange, RecordReader } from './record-file.ts';
import { dataBytesOf, encodeDataRecord, tryReadData } from './record.ts';
import { tableKey, tablePrefixes } from './state-keys.ts';
import type { WriteBatch } from './write-batch.ts';

const itemKey = (name: Uint8Array): Buffer => tableKey(tablePrefixes.items, name);

export const itemKeyRange = ({ from, to }: ItemRange): KeyRange => ({
  from: itemKey(from),
  before: itemKey(to),
});

/** Returns an item's value as of the last commit, or undefined if there is no such item. */
export function readItem(file: RecordReader, name: Uint8Array): Uint8Array | undefined {
  const key = itemKey(name);
  const record = file.get(key);
  return record && decodeValue(key, record);
}

/** Returns a page of items as of the last commit. It reads at most one record more than it returns. */
export function readItemPage(
  file: RecordReader,
  range: ItemRange,
  { limit, maxBytes, reverse = false }: ItemPageOptions,
): ItemPage {
  const items: Item[] = [];
  let bytes = 0;
  for (const { key, value } of file.range(itemKeyRange(range), reverse)) {
    bytes += dataBytesOf(value);
    if (items.length >= limit || (items.length > 0 && bytes > maxBytes)) return { items, hasMore: true };
    items.push({ name: new Uint8Array(key.subarray(1)), value: decodeValue(key, value) });
  }
  return { items, hasMore: false };
}

export function putOrRemoveItem(batch: WriteBatch, { name, value }: ItemChange): void {
  const key = itemKey(name);
  if (value === undefined) batch.remove(key);
  else batch.put(key, encodeDataRecord(key, value));
}

/**
 * Deletes up to `limit` collection items in a key range, and returns whether the range is empty afterwards.
 * It doesn't see items that were added earlier in the same uncommitted batch. There are none, because a range
 * is cleared only once no entity can write to it.
 */
export function clearItems(file: RecordReader, batch: WriteBatch, range: KeyRange, limit: number): boolean {
  let count = 0;
  for (const key of file.keys(range)) {
    if (count >= limit) return false;
    batch.remove(key);
    count += 1;
  }
  return true;
}

function decodeValue(key: Buffer, record: Buffer): Uint8Array {
  const value = tryReadData(key, record);
  if (value !== undefined) return value;
  const nameHex = key.toString('hex', 1);
  throw storageCorrupt(`the item with the hexadecimal name ${nameHex} does not match its checksum`, {
    nameHex,
  });
}
