// Tests the stores of releases that didn't record the ids of tombstones. The current code takes them over, and an export warns about
// the tombstones that have no id.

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

async function onPostgres(): Promise<Versions> {
  const server = new PostgresServer();
  onTestFinished(() => server.remove());
  await server.start();
  const { connectionString } = server;
  // The bundle is a whole node. Replace its main program with an export of the minified `postgres` function.
  const [library, main = ''] = released('7561df54', 'store-node.mjs.br')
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
  'on %s, the states and tombstones of 7561df54 can be deleted, recreated and purged',
  async ([name, open, afterUpgrade], { skip }) => {
    skip(name === 'PostgreSQL' && !hasPostgres);
    const { old, current } = await open();
    await withStore(old, async (store) => {
      await write(store, ['alive', 'kept', 'later'], 'state');
      await write(store, ['old'], 'state', 'tombstone');
    });
    await withStore(current, async (store, index) => {
      await write(store, ['kept'], 'tombstone');
      expect(await index.upgrade()).toEqual({ unnamed: 0 });
      await store.queue?.enable();
      await expectStates(index, ['alive', 'later']);
      expect(await findTombstones(index)).toEqual(afterUpgrade);
      await write(store, ['kept'], 'state');
      await write(store, ['old'], 'delete');
      await write(store, ['later'], 'tombstone');
      await expectStates(index, ['alive', 'kept']);
      expect(await findTombstones(index)).toEqual({ ids: ['later'], unnamed: 0 });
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
