// The reminder index of the state file. It has one record per entity with a pending reminder, ordered by
// entity type, shard and due time, and one record of totals per shard. Nothing is cached in memory.

import {
  decodeTimes,
  type DuePage,
  type DueQuery,
  firstOf,
  type ShardTally,
  storageCorrupt,
  type Wake,
} from '@actor/core/plugin';

import { requireJson, type WriteBatch } from './write-batch.ts';
import { withIntactKeys } from './checked-scan.ts';
import type { RecordReader } from './record-file.ts';
import { readRequiredRecordData, encodeDataRecord } from './record.ts';
import type { EntityKey } from './state-indexes.ts';
import {
  keyAfter,
  tableKey,
  reservedVersionNumbers,
  stateKey,
  tablePrefixes,
  shortHashOf,
} from './state-keys.ts';

/** The offset of the due time within a key of the reminder index. The hash of the entity's key follows it. */
const dueTimeOffset = 15;
/** The total size of encoded reminders after which a page of due reminders is cut off. */
const dueRemindersPageMaxBytes = 4_194_304;

export function updateReminderIndex(
  batch: WriteBatch,
  { kind, id }: EntityKey,
  digest: Buffer,
  before?: Wake,
  after?: Wake,
): void {
  const tag = shortHashOf(kind);
  const change = (wake: Wake, step: 1 | -1): void => {
    const { shard } = wake;
    const key = tableKey(tablePrefixes.wakes, tag, encodeShard(shard), encodeTime(wake.dueMs), digest);
    if (step === 1) batch.put(key, encodeDataRecord(key, Buffer.from(id)));
    else batch.remove(key);
    const tallyKey = tableKey(tablePrefixes.tallies, tag, encodeShard(shard));
    const tally = batch.text(tallyKey, "a shard's reminder tally") as ShardTally | undefined;
    const { keys = 0, count = 0, failed = 0, setMs = wake.setMs } = tally ?? {};
    if (keys + step === 0) return batch.remove(tallyKey);
    batch.putJson(tallyKey, {
      shard,
      keys: keys + step,
      setMs: Math.max(setMs, wake.setMs),
      count: count + step * wake.count,
      failed: failed + step * wake.failed,
    } satisfies ShardTally);
  };
  if (before !== undefined) change(before, -1);
  if (after !== undefined) change(after, 1);
}

export function findDueReminders(
  file: RecordReader,
  { kind, shards, untilMs, after, limit }: DueQuery,
): DuePage {
  const tag = shortHashOf(kind);
  const from = after === undefined ? Buffer.of() : keyAfter(Buffer.from(after, 'base64url'));
  const before = encodeTime(Math.min(Math.floor(untilMs), Number.MAX_SAFE_INTEGER) + 1);
  const sources = [...new Set(shards)].map(encodeShard).map((shard) =>
    file.range({
      from: tableKey(tablePrefixes.wakes, tag, shard, from),
      before: tableKey(tablePrefixes.wakes, tag, shard, before),
    }),
  );
  // Read one extra record to find out whether there is a next page.
  const first = firstOf(
    sources.map(withIntactKeys),
    (a, b) => a.key.compare(b.key, dueTimeOffset, undefined, dueTimeOffset),
    limit + 1,
  );
  const hits: DuePage['hits'][number][] = [];
  let bytes = 0;
  for (const { key, value } of first.slice(0, limit)) {
    if (bytes >= dueRemindersPageMaxBytes) break;
    const id = readRequiredRecordData(key, value, 'a wake-up record').toString();
    const timesKey = stateKey(key.subarray(dueTimeOffset + 8), reservedVersionNumbers.times);
    const { revision, wake } = decodeTimes(
      readRequiredRecordData(timesKey, file.get(timesKey), 'a list of reminders'),
    );
    if (wake === undefined) throw storageCorrupt('a wake-up record has no reminders');
    hits.push({ key: `${kind}/${id}`, revision, wake });
    bytes += wake.notes.length;
  }
  const last = hits.length < first.length ? first[hits.length - 1] : undefined;
  return { hits, next: last?.key.toString('base64url', dueTimeOffset) };
}

export function readReminderCountsByShard(
  file: RecordReader,
  kind: string,
  shards: readonly number[],
): ShardTally[] {
  const tag = shortHashOf(kind);
  return [...new Set(shards)].flatMap((shard) => {
    const key = tableKey(tablePrefixes.tallies, tag, encodeShard(shard));
    const record = file.get(key);
    return record === undefined ? [] : [requireJson(key, record, "a shard's reminder tally") as ShardTally];
  });
}

function encodeShard(shard: number): Buffer {
  const bytes = Buffer.allocUnsafe(2);
  bytes.writeUInt16BE(shard);
  return bytes;
}

/** Encodes a time so that bytewise order matches numeric order, including negative times. */
function encodeTime(ms: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(BigInt(ms) + 2n ** 63n);
  return bytes;
}
