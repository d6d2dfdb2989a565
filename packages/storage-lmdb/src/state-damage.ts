// Deletes all records of a corrupt entity, without trusting its metadata, index row or reminders. Its entries
// in the secondary indexes and in the reminder index are therefore found by scanning, which takes time in
// proportion to the number of entities of that type. The scans see only committed data. That is enough,
// because no change to a corrupt entity can be pending.

import { decodeTimes, type IndexedKey, type ShardTally } from '@actor/core/plugin';

import type { WriteBatch } from './write-batch.ts';
import type { RecordReader } from './record-file.ts';
import { readJson, tryReadData } from './record.ts';
import {
  tableKey,
  reservedVersionNumbers,
  prefixRange,
  stateKey,
  tablePrefixes,
  kindTagOf,
} from './state-keys.ts';

/** The offset of the entity key's hash within a key of the reminder index. */
const reminderKeyDigestOffset = 23;
const reminderShardPrefixBytes = 15;

/**
 * Removes a key's metadata, value, events, index row and reminders. Returns the highest version that had a
 * record, or 0.
 */
export function removeRecords(file: RecordReader, batch: WriteBatch, digest: Buffer): number {
  let version = 0;
  for (const key of file.keys(prefixRange(tableKey(tablePrefixes.states, digest)))) {
    version = Math.max(version, key.readDoubleBE(33));
    batch.remove(Buffer.from(key));
  }
  return version;
}

/** Removes an entity from the list of its type's keys and from all secondary indexes. */
export function removeFromIndexes(file: RecordReader, batch: WriteBatch, { kind, id }: IndexedKey): void {
  const groups = tableKey(tablePrefixes.groups, kindTagOf(kind));
  const name = Buffer.from(id);
  for (const groupKey of Array.from(file.range(prefixRange(groups)), ({ key }) => Buffer.from(key))) {
    const tag = groupKey.subarray(groups.length);
    if (batch.get(tableKey(tablePrefixes.ids, tag, name)) === undefined) continue;
    batch.remove(tableKey(tablePrefixes.ids, tag, name));
    for (const { key, value } of file.range(prefixRange(tableKey(tablePrefixes.places, tag)))) {
      const indexedName = tryReadData(key, value);
      if (indexedName !== undefined && name.equals(indexedName)) batch.remove(Buffer.from(key));
    }
    const group = batch.text(groupKey, 'a key group record') as { readonly size: number };
    if (group.size === 1) batch.remove(groupKey);
    else batch.putJson(groupKey, { ...group, size: group.size - 1 });
  }
}

/**
 * Removes a corrupt entity from the reminder index, and subtracts its reminders from the shard's totals. Its
 * own counts can't be read, so they are computed as the totals minus the counts of the shard's other
 * entities.
 */
export function removeFromReminderIndex(
  file: RecordReader,
  batch: WriteBatch,
  { kind }: IndexedKey,
  digest: Buffer,
): void {
  const wakeKey = findReminderIndexKey(file, kind, digest);
  if (wakeKey === undefined || batch.get(wakeKey) === undefined) return;
  batch.remove(wakeKey);
  const tallyKey = tableKey(tablePrefixes.tallies, wakeKey.subarray(1, reminderShardPrefixBytes));
  const tally = batch.text(tallyKey, "a shard's reminder tally") as ShardTally;
  if (tally.keys === 1) return batch.remove(tallyKey);
  let { count, failed } = readJson(tallyKey, file.get(tallyKey) ?? Buffer.of()) as ShardTally;
  for (const { key } of file.range(prefixRange(wakeKey.subarray(0, reminderShardPrefixBytes)))) {
    const timesKey = stateKey(key.subarray(reminderKeyDigestOffset), reservedVersionNumbers.times);
    const times = key.equals(wakeKey) ? undefined : tryReadData(timesKey, file.get(timesKey));
    const wake = times && decodeTimes(times).wake;
    count -= wake?.count ?? 0;
    failed -= wake?.failed ?? 0;
  }
  batch.putJson(tallyKey, {
    ...tally,
    keys: tally.keys - 1,
    count: Math.max(0, tally.count - count),
    failed: Math.max(0, tally.failed - failed),
  } satisfies ShardTally);
}

function findReminderIndexKey(file: RecordReader, kind: string, digest: Buffer): Buffer | undefined {
  for (const { key } of file.range(prefixRange(tableKey(tablePrefixes.wakes, kindTagOf(kind)))))
    if (digest.equals(key.subarray(reminderKeyDigestOffset))) return Buffer.from(key);
  return undefined;
}
