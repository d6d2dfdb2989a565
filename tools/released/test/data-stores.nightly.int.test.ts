// Tests the stores of releases that didn't record the ids of states or of tombstones. The data was written by calls to a
// store, without a node.

import { join } from 'node:path';
import { silentLogger, type StateStore, type StateStoreFactory, systemRuntime } from '@actor/core';
import { type StateIndex, systemFiles } from '@actor/core/plugin';
import { postgres } from '@actor/postgres';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { expect, test } from 'vitest';
import { createFolder, readLines, startShop } from '../../../packages/ops/test/transfer/shop.int.ts';
import type { StoredData } from '../data/fixture.ts';
import type { Backend } from '../data/nodes.ts';
import { describeFixtures, restore } from './data-copy.ts';

const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test', logger: silentLogger };
const range = {
  kind: 'k',
  list: 'by',
  fields: ['at'],
  behindMax: 9,
  from: Buffer.of(),
  before: Buffer.of(255),
};

async function restoreStore(fixture: StoredData): Promise<StateStoreFactory> {
  const location = await restore(fixture, false);
  return fixture.sql === undefined
    ? lmdbStateStore({ dir: location })
    : (given) => postgres({ connectionString: location }).state(given);
}

async function withStore(
  factory: StateStoreFactory,
  work: (store: StateStore, index: StateIndex) => Promise<void>,
): Promise<void> {
  const store = factory(context as never);
  await store.start();
  try {
    await work(store, store.index as StateIndex);
  } finally {
    await store.stop();
  }
}

/** Loads each entity, and then applies the writes to it. */
async function write(
  store: StateStore,
  ids: readonly string[],
  ...writes: readonly ('state' | 'tombstone' | 'delete')[]
): Promise<void> {
  for (const id of ids) {
    let { version } = (await store.load(`k/${id}`, 1)).fence;
    const row = { fields: { at: 1 }, places: { by: Buffer.from(id) } };
    for (const kind of writes) {
      const fence = { epoch: 1, version: (version += 1) };
      if (kind === 'delete') await store.delete(`k/${id}`, fence);
      else
        await store.save(`k/${id}`, Buffer.from(kind), fence, { row: kind === 'state' ? row : 'unlisted' });
    }
  }
}

async function expectStates(index: StateIndex, ids: readonly string[]): Promise<void> {
  const keys = ids.map((id) => `k/${id}`);
  const { hits, behind } = await index.find(range, { limit: 99 });
  expect({
    listed: await index.keys('k', { limit: 99 }),
    found: hits.map(({ key }) => key).sort(),
    behind,
    counts: [await index.countKeys('k'), (await index.count(range)).count],
  }).toEqual({ listed: keys, found: keys, behind: [], counts: [keys.length, keys.length] });
}

async function findTombstones(index: StateIndex): Promise<object> {
  const [page, unnamed] = [
    await index.tombstones?.('k', undefined),
    await index.countUnnamedTombstones?.(undefined),
  ];
  return { ids: page?.keys.map((key) => key.slice(2)).sort(), unnamed: unnamed?.count };
}

/** The data has the states `k/1`, `k/2` and `many/0` to `many/1099`, and a fence for `k/only loaded`. */
function testUnnamedStates(fixture: StoredData): void {
  test('each state is indexed on its next load', async () => {
    const factory = await restoreStore(fixture);
    const many = Array.from({ length: 1_100 }, (_, id) => `many/${id}`);
    await withStore(factory, async (store, index) => {
      expect(await index.countUnnamed?.()).toBe(many.length + 2);
      await write(store, ['1'], 'state');
      await write(store, ['deleted'], 'tombstone');
    });
    await withStore(factory, async (store, index) => {
      expect(await index.countUnnamed?.()).toBe(many.length + 1);
      for (const key of ['k/1', 'k/deleted', 'k/2', 'k/only loaded']) await store.load(key, 1);
      expect(await index.countUnnamed?.()).toBe(many.length);
      expect(await index.keys('k', { limit: 9 })).toEqual(['k/1', 'k/2']);
      await Promise.all(many.map((key) => store.load(key, 1)));
      expect(await index.countUnnamed?.()).toBe(0);
    });
    await withStore(factory, async (_, index) => expect(await index.countUnnamed?.()).toBe(0));
  });
}

/** The data has the states `alive`, `kept` and `later`, and the tombstone `old`. */
function testTombstones(fixture: StoredData, backend: Backend): void {
  test('states and tombstones can be deleted, recreated and purged', async () => {
    await withStore(await restoreStore(fixture), async (store, index) => {
      await write(store, ['kept'], 'tombstone');
      await expectStates(index, ['alive', 'later']);
      expect(await findTombstones(index)).toEqual(
        backend === 'lmdb' ? { ids: ['kept'], unnamed: 1 } : { ids: ['kept', 'old'], unnamed: 0 },
      );
      await write(store, ['kept'], 'state');
      await write(store, ['old'], 'delete');
      await write(store, ['later'], 'tombstone');
      await expectStates(index, ['alive', 'kept']);
      expect(await findTombstones(index)).toEqual({ ids: ['later'], unnamed: 0 });
    });
  });
}

/**
 * The release has deleted two states before it wrote their tombstones, as it did on a full disk. It has also loaded 600
 * other keys, which LMDB scans in several parts.
 */
function testUnnamedTombstones(fixture: StoredData): void {
  test('an export warns about the tombstones that have no id', async () => {
    const store = await restoreStore(fixture);
    const { ops, cluster } = await startShop(store, { clusterName: 'test', maintenance: true }, false);
    const file = join(createFolder(), 'shop.jsonl');
    const warning = 'The file lacks the deduplication keys of 2 deleted entities in the store of "cart"';
    expect(await ops(['export', file])).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(`Warning: ${warning}`),
    });
    expect(readLines(file).at(-1)).toContain('"warnings":["The file lacks');
    await cluster.stop();
  });
}

const testsByApp = {
  'unnamed-states': testUnnamedStates,
  tombstones: testTombstones,
  'unnamed-tombstones': testUnnamedTombstones,
};
type App = keyof typeof testsByApp;

describeFixtures('in a store', (fixture, backend, _, app) => testsByApp[app as App](fixture, backend), {
  apps: Object.keys(testsByApp) as App[],
  isConcurrent: () => false,
});
