// Tests the index rows and reminders of the current PostgreSQL store alongside a node of a release that supports neither.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLogger, systemRuntime } from '@actor/core';
import { postgres } from '@actor/postgres';
import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { ShopNode } from '../../../packages/postgres/test/shop-node.int.ts';
import { released } from '../programs.mjs';

const range = {
  kind: 'till',
  list: 'by',
  fields: [],
  behindMax: 9,
  from: new Uint8Array(0),
  before: Uint8Array.of(255),
};

test.skipIf(!hasPostgres)(
  'on the current schema, a node of release 7e99e9b5 marks index rows stale on save, removes them on delete, and preserves reminders',
  async () => {
    const [server, folder] = [new PostgresServer(), mkdtempSync(join(tmpdir(), 'rows-'))];
    await server.start();
    const { connectionString } = server;
    const program = join(folder, 'node.mjs');
    writeFileSync(program, released('7e99e9b5', 'store-node.mjs.br'));
    const start = () => new ShopNode({ nodeName: 'a', connectionString }, program);
    let node = start();
    const context = { runtime: systemRuntime(), clusterName: 'shop', logger: silentLogger };
    const store = postgres({ connectionString }).state(context as never);
    onTestFinished(async () => {
      await Promise.all([node.end(), store.stop()]);
      await server.remove();
      rmSync(folder, { recursive: true });
    });
    const { index } = store;
    if (index === undefined) throw new Error('The store has no index.');
    const findHitsAndStale = async (): Promise<string> => {
      const { hits, behind } = await index.find(range, { limit: 9 });
      return [...hits.map(({ key }) => key), '|', ...behind.toSorted()].join(' ');
    };
    await node.started;
    for (const id of 'abc') await node.ask('pay', id);

    await store.start();
    expect([await findHitsAndStale(), await index.isUpgraded()]).toEqual(['| till/a till/b till/c', false]);
    for (const [position, key] of ['till/a', 'till/b', 'till/c'].entries()) {
      const { fence } = (await store.read?.(key)) ?? expect.unreachable();
      await index.putRow(key, { fields: {}, places: { by: Uint8Array.of(position) } }, fence);
    }
    await node.ask('pay', 'a');
    await node.ask('delete', 'b');
    await node.ask('pay', 'd');
    expect(await findHitsAndStale()).toBe('till/c | till/a till/d');

    expect(await index.upgrade()).toEqual({ unnamed: 0 });
    const wake = { shard: 0, dueMs: 5, setMs: 0, count: 1, failed: 0, notes: Uint8Array.of(7) };
    await store.load('till/e', 1);
    await index.putTimes('till/e', { revision: 1, wake }, 1);
    await node.ask('stop');
    await node.end();
    node = start();
    await node.started;
    expect(await node.ask('pay', 'c')).toMatchObject({ paid: 2 });
    await node.ask('pay', 'e');
    await node.ask('delete', 'e');
    expect(await findHitsAndStale()).toBe('| till/a till/c till/d');
    expect((await store.read?.('till/e'))?.times).toEqual({ revision: 1, wake });
  },
);
