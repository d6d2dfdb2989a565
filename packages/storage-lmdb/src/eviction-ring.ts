// The eviction ring: a fixed-size circular list of the entities that have no state, events or reminders. Their epoch
// and version are remembered until their position is reused, so that late writes from former owners can be rejected.

import type { KeyedRecord } from './record-file.ts';
import { encodeDataRecord, readRequiredRecordData, undefinedIfCorrupt } from './record.ts';
import { tableKey, tablePrefixes } from './state-keys.ts';
import type { WriteBatch } from './write-batch.ts';

/** Stores a digest at the next position. Returns that position, and the digest that it held before. */
export type EvictionRing = (
  batch: WriteBatch,
  digest: Buffer,
) => { readonly slot: number; readonly previous: Buffer | undefined };

/** The size of the ring. It is not configurable, because all replicas of a store must evict the same entities. */
const slotCount = 100_000;
const cursorKey = tableKey(tablePrefixes.evictionCursor);

/** Creates the ring of a node-local store. It starts at position 0 whenever the file is opened. */
export function localEvictionRing(slots: number = slotCount): EvictionRing {
  let next = 0;
  return (batch, digest) => {
    const [slot, key] = [next, slotKey(next)];
    next = (slot + 1) % slots;
    const previous = undefinedIfCorrupt(() => batch.get(key));
    batch.put(key, digest);
    return { slot, previous };
  };
}

/** Returns whether a record is a slot of a node-local ring. These are the only records without a checksum. */
export const isLocalSlot = ({ key, value }: KeyedRecord): boolean =>
  key[0] === tablePrefixes.slots && key.length === 5 && value.length === 32;

/** The ring of a replica. Its position is stored and its records have checksums, so that replicas can't diverge. */
export const storedEvictionRing: EvictionRing = (batch, digest) => {
  const cursor = batch.text(cursorKey, 'the eviction cursor') as { readonly slot: number } | undefined;
  const slot = cursor?.slot ?? 0;
  batch.putJson(cursorKey, { slot: (slot + 1) % slotCount });
  const key = slotKey(slot);
  const record = batch.get(key);
  batch.put(key, encodeDataRecord(key, digest));
  return { slot, previous: record && readRequiredRecordData(key, record, 'an eviction record') };
};

function slotKey(slot: number): Buffer {
  const key = Buffer.alloc(5, tablePrefixes.slots);
  key.writeUInt32BE(slot, 1);
  return key;
}
