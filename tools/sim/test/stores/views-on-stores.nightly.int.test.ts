// Tests that a view shows exactly the acknowledged writes, on each store and for each way to write.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterManager, replicatedState } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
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
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../../packages/postgres/test/server.int.ts';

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
const server = hasPostgres ? new PostgresServer() : undefined;

beforeAll(() => Promise.all([node.start(), server?.start()]));
afterAll(async () => {
  await node.stop();
  await server?.remove();
  rmSync(folder, { recursive: true });
});

async function checkWrites(
  kind: string,
  store: StateStoreFactory,
  hasEvents: boolean,
  db?: Postgres,
): Promise<void> {
  const Log = protocol(`${kind}-${hasEvents}`, {
    write: ask<string>(),
    stage: ask<boolean>(),
    send: ask(),
    receive: tell(),
    query: ask<string>(),
    lines: view<void, string[]>(),
  });
  const apply = (state: string[], line: string): void => void state.push(line);
  const add = (ctx: { readonly state: string[]; record(line: string): void }, line: string): void =>
    hasEvents ? ctx.record(line) : apply(ctx.state, line);
  const definition = durable(Log, {
    state: (): string[] => [],
    apply: hasEvents ? apply : undefined,
    views: { lines: ({ state }) => state },
    on: {
      write: add,
      async stage(ctx, fails) {
        add(ctx, fails ? 'lost' : 'staged');
        ctx.collection(History).append('item');
        expect(await live(ctx.self).lines().get()).toHaveLength(ctx.state.length - 1);
        if (fails) throw new Error('rolled back');
      },
      send: (ctx) => (ctx.outbox(Log, 'one').tell.receive(), add(ctx, 'sent')),
      receive: (ctx) => add(ctx, 'received'),
      query(ctx, sql) {
        add(ctx, sql);
        db?.onCommit(ctx, (tx) => tx.query(sql));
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

  for (const line of ['first', 'second']) await log.ask.write(line).then(() => expectLines(line));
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

describe.each([false, true])('with events: %s', (hasEvents) => {
  test('a view follows the writes to Raft', () => checkWrites('raft', replicatedState(), hasEvents));

  test('a view follows the writes to LMDB', () =>
    checkWrites('lmdb', lmdbStateStore({ dir: join(folder, String(hasEvents)) }), hasEvents));

  test.skipIf(!hasPostgres)('a view follows the writes and transactions of PostgreSQL', async () => {
    const db = postgres({ connectionString: server?.connectionString });
    await checkWrites('postgres', db.state, hasEvents, db);
  });
});
