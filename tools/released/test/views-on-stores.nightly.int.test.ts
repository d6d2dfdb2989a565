// Tests that a view shows exactly the acknowledged writes, on each store and for each way to write.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterManager, replicatedState } from '@actor/cluster';
import {
  ask,
  collection,
  entity,
  live,
  protocol,
  silentLogger,
  type StateStoreFactory,
  tell,
  view,
} from '@actor/core';
import { type Postgres, postgres } from '@actor/postgres';
import { memoryStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';

const History = collection<string>('history');
const folder = mkdtempSync(join(tmpdir(), 'views-'));
const node = new ClusterManager({
  clusterName: 'views',
  nodeName: 'one',
  transport: memory({ fabric: memoryFabric() }),
  consensus: raft({ storage: memoryStorage() }),
  logger: silentLogger,
  askTimeoutMs: 30_000,
});
let server: PostgresServer | undefined;

beforeAll(() => node.start());
afterAll(async () => {
  await node.stop();
  await server?.remove();
  rmSync(folder, { recursive: true });
});

async function checkWrites(kind: string, store: StateStoreFactory, db?: Postgres): Promise<void> {
  const Log = protocol(kind, {
    save: ask(),
    record: ask(),
    stage: ask<boolean>(),
    send: ask(),
    receive: tell(),
    query: ask<string>(),
    lines: view<void, string[]>(),
  });
  const definition = entity(Log, {
    state: (): string[] => [],
    apply: (state, line: string) => void state.push(line),
    views: { lines: ({ state }) => state },
    on: {
      save: (ctx) => (ctx.state.push('saved'), ctx.save()),
      record: (ctx) => ctx.record('recorded'),
      async stage(ctx, fails) {
        ctx.state.push(fails ? 'lost' : 'staged');
        ctx.collection(History).append('item');
        expect(await live(ctx.self).lines().get()).toHaveLength(ctx.state.length - 1);
        if (fails) throw new Error('rolled back');
      },
      send: (ctx) => (ctx.outbox(Log, 'one').tell.receive(), ctx.record('sent')),
      receive: (ctx) => void ctx.state.push('received'),
      async query(ctx, sql) {
        ctx.state.push(sql);
        await db?.save(ctx, (tx) => tx.query(sql));
      },
    },
  });
  const logs = node.entities(definition, { store, shards: 1, stateLoss: 'accepted' });
  const log = logs.get('one');
  const lines = live(log).lines();
  const shown = new Set<string>();
  const unsubscribe = lines.subscribe(({ value }) => value?.forEach((line) => shown.add(line)));
  const expected: string[] = [];
  const expectLines = async (...added: string[]): Promise<void> => {
    expected.push(...added);
    for await (const value of lines) if (value.join() === expected.join()) break;
    expect(await lines.get()).toEqual(expected);
  };

  await log.ask.save().then(() => expectLines('saved'));
  await log.ask.record().then(() => expectLines('recorded'));
  await expect(log.ask.stage(true)).rejects.toThrow('rolled back');
  await log.ask.stage(false).then(() => expectLines('staged'));
  await log.ask.send().then(() => expectLines('sent', 'received'));
  if (db !== undefined) {
    await expect(log.ask.query('select 1 / 0')).rejects.toThrow('division by zero');
    await log.ask.query('select 1').then(() => expectLines('select 1'));
  }
  expect([...shown]).toEqual(expected.splice(0));
  await logs.delete('one').then(() => expectLines());
  unsubscribe();
}

test('a view follows the writes to Raft', () => checkWrites('raft', replicatedState()));

test('a view follows the writes to LMDB', () => checkWrites('lmdb', lmdbStateStore({ dir: folder })));

test.skipIf(!hasPostgres)('a view follows the writes and transactions of PostgreSQL', async () => {
  server = new PostgresServer();
  await server.start();
  const db = postgres({ connectionString: server.connectionString });
  await checkWrites('postgres', db.state, db);
});
