// The current stores record the ids of tombstones without raising their format. These tests check that release 7561df54
// can take over such a store and hand it back, and that an export warns about the tombstones that have no id.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { silentLogger, type StateStore, type StateStoreFactory, systemRuntime } from '@actor/core';
import { systemFiles } from '@actor/core/plugin';
import type { StateIndex } from '@actor/core/plugin';
import { postgres } from '@actor/postgres';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { expect, onTestFinished, test } from 'vitest';
import { createFolder, readLines, startShop } from '../../../packages/ops/test/transfer/shop.int.ts';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { released, releasedLmdbStore } from '../programs.mjs';

const context = { runtime: systemRuntime(), files: systemFiles(), clusterName: 'test', logger: silentLogger };
const range = {
  kind: 'k',
  list: 'by',
  fields: ['at'],
  behindMax: 9,
  from: Buffer.of(),
  before: Buffer.of(255),
};

/** The same data, as the release and the current code open it. */
interface Versions {
  readonly old: StateStoreFactory;
  readonly current: StateStoreFactory;
}

async function onLmdb(): Promise<Versions> {
  const folder = createFolder();
  const dir = join(folder, 'states');
  const openReleased: (dir: string) => StateStore = await releasedLmdbStore('7561df54', folder);
  return { old: () => openReleased(dir), current: lmdbStateStore({ dir }) };
}

async function onPostgres(release = '7561df54'): Promise<Versions> {
  const server = new PostgresServer();
  onTestFinished(() => server.remove());
  await server.start();
  const { connectionString } = server;
  // The bundle is a whole node. Replace its main program with an export of the minified `postgres` function.
  const [library, main = ''] = released(release, 'store-node.mjs.br')
    .toString()
    .split(/(?=const\{connectionString:[\w$]+,dir:)/);
  const file = join(createFolder(), 'postgres.mjs');
  writeFileSync(file, `${library}export default ${/=([\w$]+)\(\{connectionString:/.exec(main)?.[1]};`);
  const { default: releasedPostgres } = (await import(pathToFileURL(file).href)) as {
    default: typeof postgres;
  };
  return {
    old: (given) => releasedPostgres({ connectionString }).state(given),
    current: (given) => postgres({ connectionString }).state(given),
  };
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

test.for([
  ['LMDB', onLmdb, { ids: ['kept'], unnamed: 1 }],
  ['PostgreSQL', onPostgres, { ids: ['kept', 'old'], unnamed: 0 }],
] as const)(
  'on %s, the release recreates and purges entities that the current store has deleted, and hands them back',
  async ([name, open, afterUpgrade], { skip }) => {
    skip(name === 'PostgreSQL' && !hasPostgres);
    const { old, current } = await open();
    await withStore(old, (store) => write(store, ['alive', 'kept', 'purged', 'recreated'], 'state'));
    await withStore(current, async (store, index) => {
      await write(
        store,
        ['kept', 'purged', 'recreated', 'stateless-purged', 'stateless-recreated'],
        'tombstone',
      );
      expect(await findTombstones(index)).toEqual({
        ids: ['kept', 'purged', 'recreated', 'stateless-purged', 'stateless-recreated'],
        unnamed: 0,
      });
    });
    const states = ['alive', 'recreated', 'stateless-recreated'];
    await withStore(old, async (store, index) => {
      await expectStates(index, ['alive']);
      expect(Buffer.from((await store.load('k/kept', 1)).value ?? []).toString()).toBe('tombstone');
      await write(store, ['purged', 'stateless-purged'], 'delete');
      await write(store, ['recreated', 'stateless-recreated'], 'state');
      await write(store, ['old'], 'state', 'tombstone');
      await expectStates(index, states);
    });
    await withStore(current, async (store, index) => {
      expect(await index.upgrade()).toEqual({ unnamed: 0 });
      await store.queue?.enable();
      await expectStates(index, states);
      expect(await findTombstones(index)).toEqual(afterUpgrade);
      await write(store, ['kept', 'purged'], 'state');
      await write(store, ['old'], 'delete');
      await write(store, ['recreated'], 'tombstone');
      await expectStates(index, ['alive', 'kept', 'purged', 'stateless-recreated']);
      expect(await findTombstones(index)).toEqual({ ids: ['recreated'], unnamed: 0 });
    });
  },
);

test.for([
  ['LMDB', onLmdb],
  ['PostgreSQL', onPostgres],
] as const)(
  'on %s, an export warns about the tombstones that the release stored without an id',
  async ([name, open], { skip }) => {
    skip(name === 'PostgreSQL' && !hasPostgres);
    const { old, current } = await open();
    await withStore(old, async (store) => {
      // On a full disk, the release deleted the state before it wrote the tombstone.
      await write(store, ['one', 'two'], 'state', 'delete', 'tombstone');
      // LMDB scans this many keys in several parts.
      await Promise.all(Array.from({ length: 600 }, (_, id) => store.load(`k/${id}`, 1)));
    });
    const { ops, cluster } = await startShop(current, { clusterName: 'test', maintenance: true }, false);
    const file = join(createFolder(), 'shop.jsonl');
    const warning = 'The file lacks the deduplication keys of 2 deleted entities in the store of "cart"';
    expect(await ops(['export', file])).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(`Warning: ${warning}`),
    });
    expect(readLines(file).at(-1)).toContain('"warnings":["The file lacks');
    await cluster.stop();
  },
);

test.skipIf(!hasPostgres)(
  'on PostgreSQL, release 7e99e9b5, which has no index, recreates and purges such entities too',
  async () => {
    const { old, current } = await onPostgres('7e99e9b5');
    await withStore(old, (store) => write(store, ['purged', 'recreated'], 'state'));
    await withStore(current, (store) =>
      write(store, ['kept', 'purged', 'recreated', 'stateless'], 'tombstone'),
    );
    await withStore(old, async (store) => {
      await write(store, ['purged'], 'delete');
      await write(store, ['recreated', 'stateless'], 'state');
    });
    await withStore(current, async (_, index) => {
      expect(await index.upgrade()).toEqual({ unnamed: 0 });
      expect(await index.keys('k', { limit: 9 })).toEqual(['k/recreated', 'k/stateless']);
      expect(await findTombstones(index)).toEqual({ ids: ['kept'], unnamed: 0 });
    });
  },
);
