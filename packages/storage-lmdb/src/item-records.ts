// Reads and writes the items in the state file. Each item is one record, whose key is a prefix and the item's
// name. Replacing or deleting an item doesn't read its value, so both also work for a corrupt item.

import {
  type ItemChange,
  type ItemRange,
  storageCorrupt,
  type TableReader,
  takePage,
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

/** Returns the reads of the items as of the last commit. */
export const itemReads = (file: RecordReader): TableReader['items'] => ({
  get: (names) =>
    names.map(itemKey).map((key) => {
      const record = file.get(key);
      return record && decodeValue(key, record);
    }),
  range(range, options) {
    const records = file.range(itemKeyRange(range), options.reverse);
    const { page, hasMore } = takePage(records, options, ({ value }) => dataBytesOf(value));
    const items = page.map(({ key, value }) => ({
      name: new Uint8Array(key.subarray(1)),
      value: decodeValue(key, value),
    }));
    return { items, hasMore };
  },
});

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
  const { page, hasMore } = takePage(file.keys(range), { limit });
  for (const key of page) batch.remove(key);
  return !hasMore;
}

function decodeValue(key: Buffer, record: Buffer): Uint8Array {
  const value = tryReadData(key, record);
  if (value !== undefined) return value;
  const nameHex = key.toString('hex', 1);
  throw storageCorrupt(`the item with the hexadecimal name ${nameHex} does not match its checksum`, {
    nameHex,
  });
}
