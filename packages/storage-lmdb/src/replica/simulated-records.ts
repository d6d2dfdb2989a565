// The stand-in for LMDB in simulations. It holds the records in a sorted map, and writes all of them to one file with
// each commit. That file is on the node's simulated disk, so it survives what that disk survives.

import { type DirectoryLock, SnapshotMap, syncAncestors } from '@actor/core/plugin';

import type { LmdbStorageContext } from '../data-directory.ts';
import type { KeyedRecord, KeyRange } from '../record-file.ts';
import type { CommittedRecords, CommitView, RecordChange } from './committed-records.ts';
import { decodeRecords, encodeRecords } from './record-stream.ts';

type RecordMap = SnapshotMap<{ readonly key: string; readonly record: Buffer }>;

const fileName = 'replica.sim';
const allKeys: KeyRange = { from: Buffer.of(0), before: Buffer.of(255, 255) };
const nameOf = (key: Buffer): string => key.toString('latin1');

export async function openSimulatedRecords(
  { files }: LmdbStorageContext,
  dir: string,
): Promise<CommittedRecords> {
  const path = `${dir}/${fileName}`;
  let records: RecordMap = new SnapshotMap();

  async function load(): Promise<void> {
    const file = await files.open(path, 'read');
    try {
      const bytes = new Uint8Array(await file.size());
      await file.read(bytes, 0);
      for await (const changes of decodeRecords([bytes], Infinity)) applyTo(records, changes);
    } finally {
      await file.close();
    }
  }

  async function store(next: RecordMap): Promise<void> {
    const file = await files.open(`${path}.tmp`, 'write');
    try {
      await file.truncate(0);
      await file.write(Buffer.concat([...encodeRecords(() => readerOf(next), allKeys)]), 0);
      await file.datasync();
    } finally {
      await file.close();
    }
    await files.rename(`${path}.tmp`, path);
    await files.syncDirectory(dir);
    records = next;
  }

  await files.makeDirectory(dir);
  const lock: DirectoryLock = await files.lock(dir);
  try {
    // The previous process may have died before it made the file's name durable.
    await files.syncDirectory(dir);
    await syncAncestors(files, dir);
    if ((await files.list(dir)).includes(fileName)) await load();
  } catch (error) {
    await lock.release().catch(() => {});
    throw error;
  }
  return {
    openView: () => ({
      file: readerOf(records),
      recordCount: records.count(nameOf(allKeys.from), nameOf(allKeys.before)),
      release() {},
    }),
    commit: (changes) => store(applyTo(records.copy(), changes)),
    async replace(batches, retryIfFull) {
      const next: RecordMap = new SnapshotMap();
      for await (const changes of batches) applyTo(next, changes);
      await retryIfFull(() => store(next));
    },
    close: () => lock.release(),
  };
}

function applyTo(records: RecordMap, changes: readonly RecordChange[]): RecordMap {
  for (const { key, record } of changes) {
    if (record === undefined) records.delete(nameOf(key));
    else records.set({ key: nameOf(key), record });
  }
  return records;
}

function readerOf(records: RecordMap): CommitView['file'] {
  function* range({ from, before }: KeyRange, isDescending = false): Iterable<KeyedRecord> {
    for (const { key, record } of records.range(nameOf(from), nameOf(before), isDescending))
      yield { key: Buffer.from(key, 'latin1'), value: record };
  }
  const countKeysInRange = ({ from, before }: KeyRange): number =>
    from.compare(before) < 0 ? records.count(nameOf(from), nameOf(before)) : 0;
  return {
    range,
    countKeysInRange,
    get: (key) => records.get(nameOf(key))?.record,
    lengthOf: (key) => records.get(nameOf(key))?.record.length,
    countUpTo: (keyRange, max) => Math.min(max, countKeysInRange(keyRange)),
  };
}
