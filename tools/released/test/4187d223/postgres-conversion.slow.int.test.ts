// Tests that the stores of the previous release keep working while today's stores convert their PostgreSQL schema.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { StateStore } from '@actor/core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { addedCount, fixtures, OldDatabase } from '../../../../packages/postgres/test/old-database.int.ts';
import { idsOf, messageAndItem, save, type Store } from '../../../../packages/postgres/test/queue.int.ts';
import { hasPostgres, PostgresServer } from '../../../../packages/postgres/test/server.int.ts';
import { releasedPackages } from '../../programs.mjs';

describe.skipIf(!hasPostgres)('a conversion beside the previous release', () => {
  let server: PostgresServer;
  let root: string;
  let previous: Awaited<ReturnType<typeof releasedPackages>>;
  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), 'released-conversion-'));
    previous = await releasedPackages('4187d223', root);
    server = new PostgresServer();
    await server.start();
  });
  afterAll(async () => {
    await server.remove();
    rmSync(root, { recursive: true });
  });

  async function startPrevious({ connectionString }: OldDatabase, clusterName: string): Promise<Store> {
    const { silentLogger: logger, systemRuntime } = previous.core;
    const context = { runtime: systemRuntime(), clusterName, logger };
    const store = previous.postgres.postgres({ connectionString }).state(context as never);
    onTestFinished(() => store.stop());
    await store.start();
    return store as Store;
  }

  const countAdded = ({ index }: StateStore) => index?.countKeys('added');

  test('no write fails, a neighbouring cluster is left alone, and a rollback reads what was written', async () => {
    const database = await OldDatabase.restore(server, fixtures[3]);
    for (const clusterName of ['bank', 'other']) await database.addEntities(clusterName);
    // The previous release migrates the schema, and this lock keeps its backfill from finishing first.
    await (await startPrevious(database, 'unused')).stop();
    const release = await database.hold('select from actor.entity_listing for update');
    expect(await database.sql('select from actor.entity_listing where after is not null')).toHaveLength(1);
    const [old, neighbour] = [await startPrevious(database, 'bank'), await startPrevious(database, 'other')];
    let isConverted = false;
    const writers = [old, neighbour].map(async (store) => {
      let count = 0;
      for (let isLast = false; !isLast; await save(store, `new/${(count += 1)}`)) isLast = isConverted;
      return count;
    });
    const stores = [database.store(), database.store(), database.store()];
    const starts = Promise.all(stores.map((store) => store.start()));
    await release();
    await starts.finally(() => (isConverted = true));
    const [writtenCount] = await Promise.all(writers);
    for (const store of stores)
      expect([await countAdded(store), await store.index.countKeys('new')]).toEqual([
        addedCount,
        writtenCount,
      ]);

    await save(old, 'k/1', messageAndItem('of-old'));
    await save(stores[0] as Store, 'k/2', messageAndItem('of-new'));
    await expect(save(neighbour, 'k/1', messageAndItem('early'))).rejects.toMatchObject({
      code: 'ACTOR_PROTOCOL_MISMATCH',
    });
    await Promise.all([old, ...stores].map((store) => store.stop()));
    const rolledBack = await startPrevious(database, 'bank');
    await save(rolledBack, 'k/2');
    expect([await idsOf(rolledBack), await countAdded(rolledBack)]).toEqual([
      ['of-old', 'of-new'],
      addedCount,
    ]);
  });

  test('a state with half an emoji is exact for both releases, and reports read what either has written', async () => {
    const database = await OldDatabase.restore(server, fixtures[22]);
    const current = database.store();
    await current.start();
    const stores = [current, await startPrevious(database, 'bank')];
    const value = new TextEncoder().encode(JSON.stringify([{ name: 'Zoë \ud83d' }]));
    for (const [at, writer] of stores.entries()) {
      await writer.load(`cut/${at}`, 1);
      await writer.save(`cut/${at}`, value, { epoch: 1, version: 1 });
      for (const reader of stores) expect((await reader.load(`cut/${at}`, 2)).value).toEqual(value);
    }
    const read = await database.sql(`select state->>'name' as name from actor.states('cut')`);
    expect(read).toEqual([{ name: 'Zoë \ufffd' }, { name: 'Zoë \ufffd' }]);
  });

  test("the previous release can use a cluster that today's code has created", async () => {
    const database = await OldDatabase.restore(server, fixtures[22]);
    const store = database.store({ clusterName: 'fresh' });
    await store.start();
    await save(store as Store, 'k/1', messageAndItem('of-new'));
    const old = await startPrevious(database, 'fresh');
    await save(old, 'k/1', messageAndItem('of-old'));
    expect(await idsOf(old)).toEqual(['of-new', 'of-old']);
  });
});
