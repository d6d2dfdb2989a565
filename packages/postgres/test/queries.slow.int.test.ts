import { ClusterManager } from '@actor/cluster';
import { ask, durable, type Migrations, protocol, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

type Value = null | boolean | number | Date | string;

const Cell = protocol('cell', { record: ask<Value>(), commit: ask<[Value, string]>() });
const index = { fields: ({ value }: { value: Value }) => ({ value }), lists: [['value']] } as const;

describe.skipIf(!hasPostgres)('entity queries in PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
  });
  afterAll(() => server.remove());

  async function start(clusterName: string) {
    const db = postgres({ connectionString: server.connectionString });
    const define = (migrate?: Migrations) =>
      durable(Cell, {
        migrate: migrate as never,
        state: () => ({ value: null as Value }),
        apply: (_, value: Value) => ({ value }),
        on: {
          record: (ctx, value) => ctx.record(value),
          commit(ctx, [value, sql]) {
            ctx.record(value);
            db.onCommit(ctx, (tx) => tx.query(sql));
          },
        },
      });
    const transport = memory({ fabric: memoryFabric() });
    const node = new ClusterManager({
      enableConsensus: false,
      clusterName,
      nodeName: 'one',
      transport,
      logger: silentLogger,
    });
    onTestFinished(() => node.stop());
    await node.start();
    return { node, define, cell: define(), options: { store: db.state, shards: 4 } };
  }

  test('indexed values of all types are returned in order, and each can be found by equality', async () => {
    const { node, cell, options } = await start('values');
    const cells = node.entities(cell, { ...options, index });
    const long = 'x'.repeat(300);
    const values = [null, false, true, -1.5, 0, 1e21, new Date(-1), '', '\0', 'B', 'a', long, '\ud800', '😀'];
    for (const [at, value] of values.entries()) {
      // An entity's first event is stored as a snapshot, and its second is appended.
      if (at % 2 === 0) await cells.get(`${at}`).ask.record('first');
      await cells.get(`${at}`).ask.record(value);
    }
    const items = values.map((value, at) => ({ id: `${at}`, value }));
    const first = await cells.find({ orderBy: 'value', limit: 8 });
    const rest = await cells.find({ orderBy: 'value', after: first.next });
    expect([...first.items, ...rest.items]).toEqual(items);
    for (const item of items)
      expect((await cells.find({ where: { value: item.value } })).items).toEqual([item]);
  });

  test('an index row is committed with its transaction and deleted with its entity', async () => {
    const { node, cell, options } = await start('transactions');
    const cells = node.entities(cell, { ...options, index });
    await cells.get('7').ask.commit([1, 'select 1']);
    await expect(cells.get('7').ask.commit([2, 'select 1 / 0'])).rejects.toThrow('division by zero');
    expect((await cells.find()).items).toEqual([{ id: '7', value: 1 }]);
    await cells.delete('7');
    expect([await cells.count(), await cells.exists('7')]).toEqual([0, false]);
  });

  test('after a state migration, queries and the entity_index view return the migrated values without the internal version stamp', async () => {
    const earlier = await start('migrated');
    await earlier.node
      .entities(earlier.cell, { ...earlier.options, index })
      .get('7')
      .ask.record(25);
    await earlier.node.stop();
    const { node, define, options } = await start('migrated');
    const migrate = { 1: { state: ({ value }: { value: number }) => ({ value: value * 100 }) } };
    const inCents = define(migrate);
    const { items } = await node.entities(inCents, { ...options, index }).find({ where: { value: 2_500 } });
    expect(items).toEqual([{ id: '7', value: 2_500 }]);
    const sql = new pg.Client(server.connectionString);
    onTestFinished(() => sql.end());
    await sql.connect();
    const view = async (): Promise<unknown> =>
      (await sql.query(`select fields from actor.entity_index where cluster = 'migrated'`)).rows;
    await expect.poll(view, { timeout: 30_000 }).toEqual([{ fields: { value: 2_500 } }]);
  });

  test('an index added later is built, and queries never return partial results', async () => {
    const earlier = await start('later');
    const plain = earlier.node.entities(earlier.cell, earlier.options);
    const save = (at: number): Promise<void> => plain.get(`${at}`).ask.record(at % 3, { timeoutMs: 30_000 });
    await Promise.all(Array.from({ length: 300 }, (_, at) => save(at)));
    await earlier.node.stop();
    const { node, cell, options } = await start('later');
    const cells = node.entities(cell, { ...options, index });
    const count = (): Promise<number> =>
      cells.count({ where: { value: 1 } }).catch((error: Error) => {
        if (!error.message.includes('is being built')) throw error;
        return count();
      });
    expect(await count()).toBe(100);
  });
});
