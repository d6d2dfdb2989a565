// Moves every kind of data through all built-in stores, and through stores that lack optional members.

import { join } from 'node:path';
import { type ClusterConfig, replicatedState } from '@actor/cluster';
import {
  ActorError,
  memoryStateStore,
  message,
  reliable,
  type StateStore,
  type StateStoreFactory,
} from '@actor/core';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica, lmdbStateStore } from '@actor/storage-lmdb';
import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../postgres/test/server.int.ts';
import { toCompactRecord } from './compact-record.ts';
import { createFolder, expectShop, fillShop, oddId, readLines, type Shop, startShop } from './shop.int.ts';

/** Creates the store and the options for a node. Each call opens the same data. */
type Backend = () => readonly [StateStoreFactory, Partial<ClusterConfig>];

const onLmdb =
  (dir: string): Backend =>
  () => [lmdbStateStore({ dir }), {}];

async function start(backend: Backend, maintenance: boolean, hasIndex = true) {
  const [store, config] = backend();
  return startShop(store, { ...config, maintenance }, hasIndex);
}

/** Returns the data records, without what a store or an import may change. */
const comparable = (file: string): string[] =>
  readLines(file)
    .filter((line) => !/^\{"record":"(header|checkpoint|end|event)"/.test(line))
    .sort();

/** Fills a shop, and exports it in maintenance mode. */
async function exportShop(backend: Backend, file: string, hasIndex = true): Promise<void> {
  const running = await start(backend, false, hasIndex);
  await fillShop(running, hasIndex);
  await running.cluster.stop();
  const { ops, cluster } = await start(backend, true, hasIndex);
  expect(await ops(['export', file])).toMatchObject({ code: 0, stderr: '' });
  await cluster.stop();
}

/** Imports a file, and checks that the store exports the same records. Resolves with the new file. */
async function passThrough(backend: Backend, file: string, hasIndex = true): Promise<string> {
  const { ops, cluster } = await start(backend, true, hasIndex);
  expect(await ops(['import', file])).toMatchObject({ code: 0 });
  expect(await ops(['export', `${file}+`])).toMatchObject({ code: 0 });
  const isCompact = cluster.committedVersion.isActive(9);
  await cluster.stop();
  const [before, after] = [comparable(file), comparable(`${file}+`)];
  if (isCompact)
    expect(after.map((line): unknown => JSON.parse(line))).toEqual(
      before.map((line) => toCompactRecord(line, 'approval')),
    );
  else expect(after).toEqual(before);
  return `${file}+`;
}

async function expectWorkingShop(backend: Backend, hasIndex = true): Promise<void> {
  const shop = await start(backend, false, hasIndex);
  await expectShop(shop, hasIndex);
  await shop.cluster.stop();
}

test('every kind of data moves from LMDB through memory to Raft, and back to LMDB', async () => {
  const folder = createFolder();
  const onRaft: Backend = () => [
    replicatedState(),
    { preset: 'fast', consensus: raft({ storage: fileStorage({ dir: join(folder, 'raft') }) }) },
  ];
  let file = join(folder, 'shop.jsonl');
  await exportShop(onLmdb(join(folder, 'first')), file);
  const kinds = new Set(readLines(file).map((line) => (JSON.parse(line) as { record: string }).record));
  expect([...kinds].sort()).toEqual([
    'deleted-keys',
    'end',
    'entity',
    'header',
    'item',
    'keys',
    'message',
    'remembered',
    'reply',
  ]);
  expect(readLines(file)).toContainEqual(expect.stringMatching(/"id":"events",.*"events":\[/));
  for (const backend of [
    (): ReturnType<Backend> => [memoryStateStore(), {}],
    onRaft,
    onLmdb(join(folder, 'last')),
  ])
    file = await passThrough(backend, file);
  await expectWorkingShop(onRaft);
  await expectWorkingShop(onLmdb(join(folder, 'last')));
});

test('a replicated store moves from memory to disk', async () => {
  const folder = createFolder();
  const config = (dir: string) =>
    ({ preset: 'fast', consensus: raft({ storage: fileStorage({ dir: join(folder, dir) }) }) }) as const;
  const storage = lmdbReplica({ dir: join(folder, 'states'), pendingMaxBytes: 20_000 });
  const onDisk: Backend = () => [replicatedState({ storage }), config('new')];
  const file = join(folder, 'shop.jsonl');
  await exportShop(() => [replicatedState(), config('old')], file);
  await passThrough(onDisk, file);
  await expectWorkingShop(onDisk);
});

test.skipIf(!hasPostgres)(
  'every kind of data, and the history of events, moves into and out of PostgreSQL',
  async () => {
    const server = new PostgresServer();
    onTestFinished(() => server.remove());
    await server.start();
    const onPostgres =
      (schema: string, valueMaxBytes?: number): Backend =>
      () => {
        const db = postgres({
          connectionString: server.connectionString,
          schema,
          keepEvents: true,
          valueMaxBytes,
        });
        return [db.state, {}];
      };
    const folder = createFolder();
    const first = join(folder, 'shop.jsonl');
    await exportShop(onPostgres('first'), first);
    // The history doesn't fit into one value of this store.
    const second = await passThrough(onPostgres('second', 3_000), first);
    const historyOf = (file: string): string[] =>
      readLines(file)
        .filter((line) => line.startsWith('{"record":"event","type":"cart"'))
        .map((line) => line.replace(/"recordedMs":[\d.]+/, ''));
    // The cart with the odd id has 43 events before its snapshot, and the cart "events" has one.
    expect(historyOf(first)).toHaveLength(44);
    expect(historyOf(second)).toEqual(historyOf(first));
    const { ops, cluster } = await start(onLmdb(join(folder, 'lmdb')), true);
    expect((await ops(['import', second])).out).toMatch(
      /Left out \d+ records: past events, because the store keeps no history/,
    );
    await cluster.stop();
    await expectWorkingShop(onLmdb(join(folder, 'lmdb')));
    const shop = await start(onPostgres('second'), false);
    await expectShop(shop);
    let count = 0;
    for await (const { id } of shop.carts.events()) if (id === oddId && (count += 1) === 43) break;
  },
);

test.skipIf(!hasPostgres)(
  'a node in maintenance mode notices a running node that it shares only the database with',
  async () => {
    const server = new PostgresServer();
    onTestFinished(() => server.remove());
    await server.start();
    const startNode = (nodeName: string, maintenance: boolean) => {
      const db = postgres({ connectionString: server.connectionString });
      return startShop(db.state, { nodeName, host: nodeName, consensus: db.consensus, maintenance }, false);
    };
    await startNode('running', false);
    const { ops } = await startNode('isolated', true);
    expect((await ops(['export', join(createFolder(), 'shop.jsonl')])).stderr).toContain(
      "own shards but can't be reached: running",
    );
  },
);

const flip = (bytes: Uint8Array): Uint8Array => bytes.map((byte) => byte ^ 0x55);

/** Overrides members of a store. */
const wrap =
  (factory: StateStoreFactory, overrides: (inner: StateStore) => Partial<StateStore>): StateStoreFactory =>
  (context) => {
    const inner = factory(context);
    const own = overrides(inner);
    return new Proxy(inner, {
      get(_, name: keyof StateStore) {
        const member: unknown = Reflect.get(name in own ? own : inner, name);
        return typeof member === 'function' ? (member.bind(inner) as unknown) : member;
      },
    });
  };

/** Deletes cart/ann, which has handled the key "once", while the store can't write the lists of the shards. */
async function interruptDeletion(store: StateStoreFactory): Promise<Shop> {
  let areListsDown = false;
  let hasFailed = false;
  const failForLists = (key: string) => {
    if (!areListsDown || !key.startsWith('cart:')) return undefined;
    hasFailed = true;
    return Promise.reject(new Error('unavailable'));
  };
  const failing = wrap(store, (inner) => ({
    save: (key, ...rest) => failForLists(key) ?? inner.save(key, ...rest),
    append: (key, ...rest) => failForLists(key) ?? inner.append(key, ...rest),
  }));
  const shop = await startShop(failing, {}, false);
  await reliable(shop.carts.get('ann')).tell.add(1, { key: 'once' });
  areListsDown = true;
  await reliable(shop.carts.get('ann')).tell.close();
  await expect.poll(() => hasFailed, { timeout: 30_000 }).toBe(true);
  return shop;
}

async function expectDeletedAfterImport(file: string): Promise<void> {
  const target = onLmdb(createFolder());
  const { ops, cluster } = await start(target, true, false);
  expect(await ops(['import', file, '--allow-inconsistent'])).toMatchObject({ code: 0 });
  await cluster.stop();
  const { carts } = await start(target, false, false);
  await reliable(carts.get('ann')).tell.add(1, { key: 'once' });
  expect(await carts.get('ann').ask.read()).toMatchObject({ total: 0 });
  // The deletion has erased the payload's hash from the record of the key "once".
  expect(comparable(file)).toEqual([
    expect.stringContaining('"record":"deleted-keys"'),
    expect.stringMatching(/^\{"record":"reply",.*,"value":\{"request":""\}\}$/),
  ]);
}

test('a deletion whose cleanup was interrupted keeps its deduplication keys, and its entity stays deleted', async () => {
  const [dir, file] = [createFolder(), join(createFolder(), 'shop.jsonl')];
  await (await interruptDeletion(lmdbStateStore({ dir }))).cluster.stop();
  const { ops } = await start(onLmdb(dir), true, false);
  expect(await ops(['export', file])).toMatchObject({ code: 0, stderr: '' });
  await expectDeletedAfterImport(file);
});

test.each([
  ['a running cluster', memoryStateStore()],
  [
    'a store that lists tombstones as states',
    wrap(memoryStateStore(), (inner) => ({
      index: undefined,
      save: (key, value, fence, options) => inner.save(key, value, fence, { changes: options?.changes }),
    })),
  ],
])('the export of %s has the deduplication keys of an unfinished deletion', async (_, store) => {
  const file = join(createFolder(), 'shop.jsonl');
  const { ops } = await interruptDeletion(store);
  expect(await ops(['export', file])).toMatchObject({ code: 0 });
  await expectDeletedAfterImport(file);
});

test('a store whose wrapper hides the index is exported and imported', async () => {
  const folder = createFolder();
  const hidden =
    (name: string): Backend =>
    () => [wrap(lmdbStateStore({ dir: join(folder, name) }), () => ({ index: undefined })), {}];
  await exportShop(hidden('first'), join(folder, 'shop.jsonl'), false);
  await passThrough(
    onLmdb(join(folder, 'plain')),
    await passThrough(hidden('second'), join(folder, 'shop.jsonl'), false),
    false,
  );
  await expectWorkingShop(hidden('second'), false);
  await expectWorkingShop(onLmdb(join(folder, 'plain')), false);
});

test('a store without an index rejects the import of a reminder', async () => {
  const file = join(createFolder(), 'shop.jsonl');
  const source = await startShop(memoryStateStore(), {}, false);
  await source.carts.remind('ann', 'later', { afterMs: 3_600_000 }, message('add', 1));
  await source.ops(['export', file]);
  const { ops } = await startShop(
    wrap(memoryStateStore(), () => ({ index: undefined })),
    { maintenance: true },
    false,
  );
  expect((await ops(['import', file, '--allow-inconsistent'])).stderr).toMatch(
    /Nothing was imported.\nLine 2: .*need a store with an index/,
  );
});

test('a store that encrypts values exports them in plain text, and one without a queue rejects the line of an item', async () => {
  const folder = createFolder();
  const decrypt = <S extends { value: Uint8Array | undefined; events: readonly Uint8Array[] }>(
    stored: S,
  ): S => ({ ...stored, value: stored.value && flip(stored.value), events: stored.events.map(flip) });
  const encrypted = () =>
    wrap(memoryStateStore(), (inner) => ({
      index: undefined,
      queue: undefined,
      items: undefined,
      load: async (...all) => decrypt(await inner.load(...all)),
      read: async (key) => decrypt(await inner.read(key)),
      save: (key, value, ...rest) => inner.save(key, flip(value), ...rest),
      append: (key, event, ...rest) => inner.append(key, flip(event), ...rest),
    }));
  const source = await startShop(encrypted(), {}, false);
  await source.carts.get('ann').ask.put('a secret');
  await source.ops(['export', join(folder, 'secret.jsonl')]);
  expect(readLines(join(folder, 'secret.jsonl'))[1]).toContain('"extra":"a secret"');

  const plain = await startShop(memoryStateStore(), {}, false);
  await plain.carts.get('ann').ask.note(['one']);
  await plain.ops(['export', join(folder, 'notes.jsonl')]);
  const target = await startShop(encrypted(), { maintenance: true }, false);
  expect((await target.ops(['import', join(folder, 'notes.jsonl'), '--allow-inconsistent'])).stderr).toMatch(
    /Nothing was imported.\nLine 3: the store of "cart" has no "queue" and "items"/,
  );
  expect((await target.ops(['import', join(folder, 'secret.jsonl'), '--allow-inconsistent'])).code).toBe(0);
  expect((await target.cluster.exportPage({})).lines[0]).toContain('"extra":"a secret"');
});

test('an import and an export read a key again if an overloaded store has rejected the read', async () => {
  const folder = createFolder();
  const source = await startShop(memoryStateStore(), {}, false);
  await source.carts.get('ann').ask.put(1);
  await source.ops(['export', join(folder, 'first.jsonl')]);
  let reads = 0;
  const overloaded = wrap(memoryStateStore(), (inner) => ({
    read: (key) =>
      key === 'cart/ann' && (reads += 1) % 2 === 1
        ? Promise.reject(new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'No connection is free.'))
        : inner.read(key),
  }));
  const { ops } = await startShop(overloaded, { maintenance: true }, false);
  expect(await ops(['import', join(folder, 'first.jsonl'), '--allow-inconsistent'])).toMatchObject({
    code: 0,
  });
  expect(await ops(['export', join(folder, 'second.jsonl')])).toMatchObject({ code: 0 });
  expect(comparable(join(folder, 'second.jsonl'))).toEqual(comparable(join(folder, 'first.jsonl')));
});

test('a store that could hide entities is not exported', async () => {
  const file = join(createFolder(), 'shop.jsonl');
  const exportError = async (overrides: Parameters<typeof wrap>[1]): Promise<string> => {
    const { ops, carts } = await startShop(wrap(memoryStateStore(), overrides), {}, false);
    await carts.get('ann').ask.put(1);
    return (await ops(['export', file])).stderr;
  };
  expect(
    await exportError((inner) => ({
      index: undefined,
      load: (key, ...rest) => inner.load(`x${key}`, ...rest),
      save: (key, ...rest) => inner.save(`x${key}`, ...rest),
      append: (key, ...rest) => inner.append(`x${key}`, ...rest),
    })),
  ).toContain("can't list its entities");
  const withUnnamed = ({ index }: StateStore): Partial<StateStore> => ({
    index: new Proxy(index as object, {
      get: (inner, name) =>
        name === 'countUnnamed'
          ? async () => 2
          : (Reflect.get(inner, name) as (() => unknown) | undefined)?.bind(inner),
    }) as never,
  });
  expect(await exportError(withUnnamed)).toContain("stored 2 of the store's states without their ids");
});

test('an export of LMDB counts the entities of types that no node hosts, and calls the file incomplete', async () => {
  const [backend, file] = [onLmdb(createFolder()), join(createFolder(), 'shop.jsonl')];
  const first = await start(backend, false);
  await first.approvals.get('run-1').start('the order');
  await first.cluster.stop();
  expect(await (await start(backend, true, false)).ops(['export', file])).toEqual({
    code: 0,
    out: `Exported 0 records to ${file}, but the file is incomplete.\n`,
    stderr: expect.stringContaining('lacks 1 entity of types that no node hosts'),
  });
});
