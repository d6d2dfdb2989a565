import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import { encodeTimes, type IndexRow, type StateTimes } from '@actor/core/plugin';
import {
  realTime,
  stateIndexSuite,
  stateItemsSuite,
  stateQueueSuite,
  stateSnapshotSuite,
  stateStoreSuite,
  type StateStoreFixture,
} from '@actor/core/testkit';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { lmdbStateStore, type LmdbStateStore, lmdbStorage } from '../src/index.ts';
import { WriteBatch } from '../src/write-batch.ts';
import { localEvictionRing } from '../src/eviction-ring.ts';
import { jsonMetadata } from '../src/key-metadata.ts';
import { LmdbFile } from '../src/lmdb-file.ts';
import { digestOf } from '../src/state-keys.ts';
import { type RecordsChange, StateRecords } from '../src/state-records.ts';

const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test' };

const rowAt = (at: string): IndexRow => ({
  fields: { at: `field ${at}` },
  places: { by: Buffer.from(`place ${at}`) },
});
const timesOf = (notes: Uint8Array): StateTimes => ({
  revision: 1,
  wake: { shard: 0, dueMs: 5, setMs: 0, count: 1, failed: 0, notes },
});
const range = { kind: 'k', list: 'by', from: Buffer.of(), before: Buffer.of(255), fields: [], behindMax: 9 };
const due = { kind: 'k', shards: [0], untilMs: 5, limit: 100 };
const first = { epoch: 1, version: 1 };

async function fixture(): Promise<StateStoreFixture> {
  const root = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
  return {
    ...realTime(context.runtime),
    make: () => lmdbStateStore({ dir: `${root}/data/state`, valueMaxBytes: 100_000 })(context),
    close: () => rm(root, { recursive: true }),
  };
}

describe.each([
  ['store', stateStoreSuite],
  ['index', stateIndexSuite],
  ['queue', stateQueueSuite],
  ['items', stateItemsSuite],
  ['snapshot', stateSnapshotSuite],
])('state %s conformance, lmdb', (_, suiteOf) => {
  const cases = suiteOf(fixture).filter(({ requires }) => requires === undefined || requires === 'durable');
  for (const c of cases) test(c.name, () => c.run());
});

describe('states in an LMDB file', () => {
  let dir: string;
  let store: LmdbStateStore;
  const open = async (): Promise<void> => {
    store = lmdbStateStore({ dir })(context);
    await store.start();
  };
  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
    await open();
  });
  afterEach(async () => {
    await store.stop();
    await rm(dir, { recursive: true });
  });

  const save = async (key: string, value: string): Promise<void> => {
    const { fence } = await store.load(key, 1);
    await store.save(key, Buffer.from(value), { epoch: 1, version: fence.version + 1 });
  };

  const damage = async (text: string): Promise<void> => {
    await store.stop();
    const path = `${dir}/states.mdb`;
    const bytes = await readFile(path);
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1))
      bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    await writeFile(path, bytes);
    await open();
  };

  test('a corrupt state fails to load without affecting other states', async () => {
    await save('sound', 'a value of no interest');
    await save('damaged', 'a value to be changed');
    await damage('to be changed');
    await expect(store.load('damaged', 1)).rejects.toMatchObject({ code: 'ACTOR_STORAGE_CORRUPT' });
    await save('sound', 'another value');
    expect(Buffer.from((await store.load('sound', 1)).value ?? []).toString()).toBe('another value');
  });

  test('corrupt metadata of an entity that has no state does not prevent another entity from being saved', async () => {
    await store.load('damaged', 123_456);
    await damage('123456');
    await expect(store.read('damaged')).rejects.toMatchObject({ code: 'ACTOR_STORAGE_CORRUPT' });
    await save('sound', 'a value');
  });

  test.each<[string, string, () => Promise<unknown>]>([
    ['row', 'field a', () => store.index.find(range, { limit: 9 })],
    ['place', 'place a', () => store.index.find(range, { limit: 9 })],
    ['id', 'the-id', () => store.index.keys('k', { limit: 9 })],
    ['group', '"lists"', () => store.index.countKeys('k')],
    ['reminder', 'the notes', () => store.index.due(due)],
    ['wake-up', 'the-id', () => store.index.due(due)],
    ['tally', '"setMs"', () => store.index.tally('k', [0])],
  ])('a query that reads a corrupt %s record fails with ACTOR_STORAGE_CORRUPT', async (_, text, query) => {
    await store.load('k/the-id', 1);
    await store.save('k/the-id', Buffer.of(), first, {
      row: rowAt('a'),
      times: timesOf(Buffer.from('the notes')),
    });
    await query();
    await damage(text);
    await expect(query()).rejects.toMatchObject({ code: 'ACTOR_STORAGE_CORRUPT' });
  });

  test('a write that fails halfway changes nothing, while the other writes in its commit succeed', async () => {
    await Promise.all([store.load('k/1', 1), store.load('k/2', 1)]);
    const outcomes = await Promise.allSettled([
      store.save('k/1', Buffer.of(1), first, { row: rowAt('far too long'.repeat(200)) }),
      store.save('k/2', Buffer.of(2), first, { row: rowAt('b') }),
    ]);
    expect(outcomes).toMatchObject([{ reason: { code: 'ACTOR_ASSERTION' } }, { status: 'fulfilled' }]);
    expect(await store.read('k/1')).toEqual({
      fence: { epoch: 0, version: 0 },
      value: undefined,
      events: [],
    });
    expect([await store.index.keys('k', { limit: 9 }), await store.index.countKeys('k')]).toEqual([
      ['k/2'],
      1,
    ]);
  });

  test('due reminders with large payloads are returned in pages of a few megabytes', async () => {
    const keys = Array.from({ length: 12 }, (_, at) => `k/${at}`);
    await Promise.all(keys.map((key) => store.load(key, 1)));
    await Promise.all(keys.map((key) => store.index.putTimes(key, timesOf(new Uint8Array(500_000)), 1)));
    const page = await store.index.due(due);
    const rest = await store.index.due({ ...due, after: page.next });
    expect([page.hits.length, rest.hits.length, rest.next]).toEqual([9, 3, undefined]);
  });

  test('when two owners load the same state concurrently, the owner with the higher epoch wins', async () => {
    const loads = await Promise.allSettled([store.load('k', 1), store.load('k', 2)]);
    expect(loads).toMatchObject([
      { status: 'rejected', reason: { code: 'ACTOR_LEASE_LOST' } },
      { status: 'fulfilled', value: { fence: { epoch: 0, version: 0 } } },
    ]);
  });

  test('a state directory cannot be opened twice at once, as a log storage, or by another cluster', async () => {
    const start = (other: { start(): Promise<void> }): Promise<unknown> =>
      other.start().catch(({ code }) => code);
    expect(await start(lmdbStateStore({ dir })(context))).toBe('ACTOR_STORAGE_LOCKED');
    await store.stop();
    expect(await start(lmdbStorage({ dir })(context))).toBe('ACTOR_STORAGE_FOREIGN');
    expect(await start(lmdbStateStore({ dir })({ ...context, clusterName: 'another' }))).toBe(
      'ACTOR_STORAGE_FOREIGN',
    );
  });
});

test('the store evicts the metadata of empty entities to make room, but never of an entity with a state or reminders', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'actor-lmdb-'));
  await LmdbFile.create(context.files, `${dir}/states.mdb`);
  const file = await LmdbFile.open(context.files, `${dir}/states.mdb`);
  const records = new StateRecords({
    file,
    evictionRing: localEvictionRing(10),
    metadataFormat: jsonMetadata,
  });
  type Change = readonly [at: number, RecordsChange];
  const subject = (at: number) => ({ key: `k/${at}`, digest: digestOf(`k/${at}`) });
  const change = async (...changes: readonly Change[]): Promise<readonly unknown[]> => {
    const draft = new WriteBatch(file);
    const answers = changes.map(([at, one]) => records.change(draft, subject(at), one, 100));
    await file.commit(() => draft.flush(file));
    return answers;
  };
  const claim = (at: number): Change => [at, { kind: 'claim', epoch: 1 }];
  const save = (at: number): Change => [
    at,
    { kind: 'write', fence: first, write: { kind: 'save', bytes: Buffer.from('x') } },
  ];
  const time = (at: number, times: StateTimes): Change => [
    at,
    { kind: 'times', epoch: 1, times: encodeTimes(times) },
  ];
  await change(
    claim(0),
    save(0),
    claim(1),
    time(1, timesOf(Buffer.of())),
    claim(2),
    time(2, { revision: 1 }),
  );
  for (let at = 3; at <= 20; at += 2) await change(claim(at), claim(at + 1));
  const known = Array.from({ length: 21 }, (_, at) => records.read(subject(at).digest).owner);
  expect(known).toEqual([1, 1, ...Array<number>(9).fill(0), ...Array<number>(10).fill(1)]);
  expect(await change(save(2), save(11))).toEqual(['outdated', undefined]);
  // The file has no identity record. It holds two keys with metadata, value and id; their group; one key with
  // metadata, reminders, wake-up and tally; nine metadata records; and ten slots.
  expect(file.count).toBe(2 * 3 + 1 + 4 + 9 + 10);
  await file.close();
  await rm(dir, { recursive: true });
});
