import { readFileSync } from 'node:fs';

import { ClusterManager, type EntityEvent, type EntityEventsOptions } from '@actor/cluster';
import { ask, durable, type Logger, protocol, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import type { Statement } from '../src/connection/database.ts';
import { EntityStatements } from '../src/store/entity-statements.ts';
import { postgres, type PostgresOptions } from '../src/index.ts';
import { IndexNames } from '../src/store/index-names.ts';
import { pruneRetainedEventBatch } from '../src/store/retained-events.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';
import { sweepWholeTable } from './sweep.int.ts';

const Order = protocol('order', {
  add: ask<string, void>(),
  lines: ask<void, string[]>(),
});
const order = durable(Order, {
  state: () => ({ lines: [] as string[] }),
  apply: (state, line: string) => void (state.lines = line === 'clear' ? [] : [...state.lines, line]),
  on: { add: (ctx, line) => ctx.record(line), lines: (ctx) => ctx.state.lines },
});

const summary = ({ id, event, deleted }: EntityEvent): string =>
  `${id} ${deleted ? 'deleted' : String(event)}`;

describe.skipIf(!hasPostgres)('deletion in PostgreSQL', () => {
  let server: PostgresServer;
  let client: Client;
  let schemas = 0;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    client = new Client({ connectionString: server.connectionString });
    await client.connect();
  });
  afterAll(async () => {
    await client.end();
    await server.remove();
  });
  const database = {
    query: (_: string, { text, values = [] }: Statement) => client.query(text, [...values]),
  };

  async function start(options: PostgresOptions = {}) {
    const { schema = `test_${(schemas += 1)}` } = options;
    const warnings: string[] = [];
    const logger: Logger = {
      ...silentLogger,
      child: () => logger,
      warn: (...said: unknown[]) => void warnings.push(String(said.at(-1))),
    };
    const node = new ClusterManager({
      enableConsensus: false,
      clusterName: 'shop',
      nodeName: 'a',
      transport: memory({ fabric: memoryFabric() }),
      logger,
    });
    onTestFinished(() => node.stop());
    await node.start();
    const { state: store } = postgres({
      connectionString: server.connectionString,
      keepEvents: true,
      ...options,
      schema,
    });
    const orders = node.entities(order, {
      store,
      shards: 1,
      index: { fields: ({ lines }) => ({ count: lines.length }), lists: [['count']] },
    });
    /** Records a sentinel event, and returns all events that a follower receives before it. */
    const follow = async (how?: EntityEventsOptions): Promise<EntityEvent[]> => {
      const [seen, end] = [[] as EntityEvent[], `${(schemas += 1)}`];
      await orders.get('end').ask.add(end);
      for await (const one of orders.events(how)) {
        if (one.event === end) break;
        if (one.id !== 'end') seen.push(one);
      }
      return seen;
    };
    const tablesWith = async (id: string): Promise<string[]> => {
      const tables = await client.query('select tablename from pg_tables where schemaname = $1', [schema]);
      const queries = tables.rows.map(
        ({ tablename }) =>
          `select '${tablename}' as name from ${schema}.${tablename} as one where strpos(one::text, $1) > 0`,
      );
      return (await client.query(queries.join(' union '), [id])).rows.map(({ name }) => name);
    };
    const dropEmptyRows = async (): Promise<void> => {
      await client.query(`update ${schema}.entity set changed_at = now() - interval '31 days'`);
      await sweepWholeTable(database, schema);
    };
    return { node, orders, schema, warnings, follow, tablesWith, dropEmptyRows };
  }

  test("an event reader gets a deleted entity's events, and a deletion notice only with `deletions: true`", async () => {
    const { node, orders, follow, dropEmptyRows } = await start();
    for (const line of ['paid', 'closed']) await orders.get('7').ask.add(line);
    await orders.delete('7');
    await orders.delete('never there');
    await dropEmptyRows();
    expect((await follow()).map(summary)).toEqual(['7 paid', '7 closed']);
    await orders.get('7').ask.add('again');
    expect((await follow({ deletions: true })).map(summary)).toEqual([
      '7 paid',
      '7 closed',
      '7 deleted',
      '7 again',
    ]);
    expect(await orders.get('7').ask.lines()).toEqual(['again']);
    expect(await node.askConsole('history', { kind: 'order', id: '7' })).toMatchObject({
      steps: [{ event: 'again' }],
    });
  });

  test('a deleted entity is purged after the retention time, and readers that missed its events get a warning', async () => {
    const { orders, schema, warnings, follow, tablesWith } = await start();
    await orders.get('8').ask.add('first');
    await orders.get('ann@').ask.add('paid');
    await orders.delete('ann@');
    const [first, paid] = await follow();
    expect(await pruneRetainedEventBatch(database, schema)).toBe(false);
    await client.query(`update ${schema}.entity_deletion set kept_until = kept_until - interval '7 days'`);
    expect(await pruneRetainedEventBatch(database, schema)).toBe(false);
    expect(await tablesWith('ann@')).toEqual([]);
    const missed = () => warnings.filter((text) => text.includes('has missed events'));
    expect((await follow({ deletions: true })).map(summary)).toEqual(['8 first']);
    await follow({ after: paid?.position });
    expect(missed()).toHaveLength(0);
    await follow({ after: first?.position });
    expect(missed()).toHaveLength(1);
  });

  test('with keepDeletedEventsMs set to 0, deleting an entity immediately removes its id from all tables', async () => {
    const { orders, tablesWith, dropEmptyRows } = await start({ keepDeletedEventsMs: 0 });
    await orders.get('ann@').ask.add('paid');
    expect(await tablesWith('ann@')).toContain('entity');
    await orders.delete('ann@');
    await orders.get('ann@').ask.lines();
    expect(await tablesWith('ann@')).toEqual([]);
    await dropEmptyRows();
    await orders.delete('ann@');
    await orders.get('ann@').ask.lines();
    expect(await tablesWith('ann@')).toEqual([]);
    await expect(orders.events({ deletions: true }).next()).rejects.toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
    });
  });

  test('an active entity can still save after the cleanup has deleted its empty row', async () => {
    const { orders, schema, dropEmptyRows } = await start();
    await orders.get('7').ask.lines();
    // The node may still be loading other keys in the background, so count only this entity's row.
    const id = new IndexNames('shop').rowIdForKey('order/7');
    const countRows = async () =>
      (await client.query(`select from ${schema}.entity where id = $1`, [id])).rowCount;
    expect(await countRows()).toBe(1);
    await dropEmptyRows();
    expect(await countRows()).toBe(0);
    await orders.get('7').ask.add('first');
    expect(await orders.count({ where: { count: 1 } })).toBe(1);
  });

  test('an entity with a corrupt index row can be deleted', async () => {
    const { node, orders, schema } = await start();
    await orders.get('7').ask.add('paid');
    await node.stop();
    await client.query(`update ${schema}.entity_key set entry = '{'`);
    const next = await start({ schema });
    await expect(next.orders.get('7').ask.lines()).rejects.toThrow('damaged');
    await next.orders.delete('7');
    expect(await next.orders.get('7').ask.lines()).toEqual([]);
    expect((await next.follow({ deletions: true })).map(summary)).toEqual(['7 paid', '7 deleted']);
  });

  test('when an entity is at its size limit, an event that shrinks its state is accepted and reaches event readers', async () => {
    const { orders, follow } = await start({ valueMaxBytes: 300 });
    const lines = ['x'.repeat(130), 'y'.repeat(145)];
    for (const line of lines) await orders.get('7').ask.add(line);
    await expect(orders.get('7').ask.add('z'.repeat(50))).rejects.toThrow(/300/);
    for (const line of ['clear', 'next']) await orders.get('7').ask.add(line);
    expect((await follow()).map(({ event }) => event)).toEqual([...lines, 'clear', 'next']);
  });

  test('saving a snapshot does not scan the events before the previous snapshot', async () => {
    const { node, orders, schema } = await start();
    await orders.get('7').ask.add('paid');
    await node.stop();
    const id = new IndexNames('shop').rowIdForKey('order/7');
    const history = `insert into ${schema}.entity_event (id, version, event, position) select $1, n, '[1]', n from generate_series(3, 5000) as n`;
    await client.query(history, [id]);
    const { rows } = await client.query(
      `update ${schema}.entity set version = 5000 where id = $1 returning owner`,
      [id],
    );
    await client.query(`analyze ${schema}.entity_event`);
    const fence = { id, epoch: Number(rows[0].owner), version: 5001 };
    const content = { bytes: 3, sentBytes: 3, program: 1, json: '[1]', content: null, extras: undefined };
    const { text, values = [] } = new EntityStatements(schema).write(
      [{ kind: 'save', ...fence, ...content, isMarked: false, hasEvents: true, listing: 1 }],
      100,
    );
    const plan = JSON.stringify(
      (await client.query(`explain (analyze, format json) ${text}`, [...values])).rows,
    );
    const counts = Array.from(plan.matchAll(/"(?:Actual Rows|Rows Removed by [\w ]+)":(\d+)/g), ([, count]) =>
      Number(count),
    );
    expect(Math.max(...counts)).toBeLessThan(100);
    expect(plan).toContain('"Actual Rows":1');
  });

  test('the grants in the manual are sufficient even if new functions are not executable by PUBLIC', async () => {
    const manual = readFileSync(new URL('../../../docs/operations/postgresql.md', import.meta.url), 'utf8');
    const [grants = ''] = manual.slice(manual.indexOf('-- 3.')).split('```');
    await client.query(
      'create role clerk login; alter default privileges revoke execute on functions from public',
    );
    await (await start({ schema: 'actor' })).orders.get('7').ask.add('paid');
    await client.query(grants.replaceAll('to shop', 'to clerk'));
    const { orders, follow } = await start({
      schema: 'actor',
      connectionString: server.connectionString.replace('user=shop', 'user=clerk'),
    });
    await orders.delete('7');
    expect((await follow({ deletions: true })).map(summary)).toEqual(['7 paid', '7 deleted']);
  });
});
