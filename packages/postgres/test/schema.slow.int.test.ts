import { type Logger, silentLogger, type StateStore, systemRuntime } from '@actor/core';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';

import { postgres } from '../src/index.ts';
import { withoutFlags, withoutRows } from './earlier.int.ts';
import { copyDatabaseSql, hasPostgres, PostgresServer } from './server.int.ts';

const runtime = systemRuntime();
const bytesOf = (text: string) => new TextEncoder().encode(text);

describe.skipIf(!hasPostgres)('the database schema', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
  });
  afterAll(() => server.remove());

  const at = (database: string, user = 'shop') =>
    server.connectionString.replace('/postgres?', `/${database}?`).replace(/user=.*/, `user=${user}`);
  const sql = async (text: string, database = 'postgres') => {
    const client = new Client({ connectionString: at(database) });
    await client.connect();
    try {
      return (await client.query(text)).rows;
    } finally {
      await client.end();
    }
  };
  const open = async (
    connectionString: string,
    logger: Logger = silentLogger,
    schema?: string,
  ): Promise<StateStore> => {
    const store = postgres({ connectionString, keepEvents: true, schema }).state({
      runtime,
      clusterName: 'test',
      logger,
    } as never);
    await store.start();
    return store;
  };
  /** Records events, then reads all events after `position`. */
  const record = async (database: string, epoch: number, all: readonly string[], position: number) => {
    const store = await open(at(database));
    const { fence } = await store.load('cart/7', epoch);
    for (const [index, event] of all.entries())
      await store.append('cart/7', bytesOf(`["${event}"]`), { epoch, version: fence.version + index + 1 });
    const past = await store.eventsAfter?.(position, { prefix: 'cart/' });
    await store.stop();
    const seen = past?.events.map(({ event }) => JSON.parse(new TextDecoder().decode(event))[0]);
    return { seen, position: past?.position ?? 0 };
  };

  test('a new store is logged once, with the other applications in its database', async () => {
    await sql(`create database neighbours template template0 encoding 'UTF8'`);
    const lines: string[] = [];
    const log = (_: object, message: string) => void lines.push(message);
    const logger = { ...silentLogger, info: log };
    for (const [clusterName, schema] of [['shop'], ['shop'], ['blog', 'other'], ['store']]) {
      const { state } = postgres({ connectionString: at('neighbours'), schema });
      const store = state({ runtime, clusterName, logger } as never);
      await store.start();
      await store.stop();
    }
    expect(lines.filter((line) => line.startsWith('created'))).toEqual([
      'created a new, empty store for the cluster "shop"',
      expect.stringContaining('"blog"; the database also has the schema "actor"'),
      expect.stringContaining('"store"; the database also has the cluster "shop", the schema "other"'),
    ]);
  });

  test.each([
    ['shop', 1],
    ['actor', 0],
  ])(
    'when the role shop creates the schema %s, the number of warnings about hidden tables is %i',
    async (schema, count) => {
      await sql(`create database named_${schema}`);
      const warn = vi.fn<(...args: unknown[]) => void>();
      const logger: Logger = { ...silentLogger, warn, child: () => logger };
      for (let start = 0; start < 2; start += 1)
        await (await open(at(`named_${schema}`), logger, schema)).stop();
      expect(warn.mock.calls).toEqual(
        Array.from({ length: count }, () => [
          { schema },
          expect.stringContaining('name of the database role'),
        ]),
      );
    },
  );

  test('event readers still get all new events after a database is restored to the same server', async () => {
    await sql('create database live');
    const first = await record('live', 1, ['a', 'b'], 0);
    expect(first).toEqual({ seen: ['a', 'b'], position: 2 });
    for (const text of copyDatabaseSql('live', 'restored')) await sql(text);
    const lost = await record('live', 2, ['c', 'd'], first.position);
    expect(lost).toEqual({ seen: ['c', 'd'], position: 4 });
    const next = await record('restored', 2, ['e', 'f', 'g'], lost.position);
    expect(next.seen).toEqual(['e', 'f', 'g']);
    const last = await record('restored', 3, ['h'], next.position);
    expect(last).toEqual({ seen: ['h'], position: next.position + 1 });
  });

  test('a migration alone locks out no other cluster of the schema, whatever its release', async () => {
    await sql('create database mixed');
    const store = await open(at('mixed'));
    expect(await sql('select max(since)::int as since from actor.schema_step', 'mixed')).toEqual([
      { since: 1 },
    ]);
    await sql(withoutFlags('actor'), 'mixed');
    await sql(
      `insert into actor.entity (id, cluster, key, owner) values ('\\x01', 'test', 'cart/1', 1)`,
      'mixed',
    );
    await sql(
      `insert into actor.entity_event (id, version, program, event, content, position)
        values ('\\x01', 1, 1, '["a"]', null, -nextval('actor.event_recorded'))`,
      'mixed',
    );
    expect(await sql('select actor.number_events()::int as last', 'mixed')).toEqual([{ last: 1 }]);
    expect((await store.eventsAfter?.(0, { prefix: 'cart/' }))?.events).toHaveLength(1);
    await store.stop();
  });

  test('event positions are still assigned when all tables are published for logical replication', async () => {
    await sql('create database published');
    await sql('create publication everything for all tables', 'published');
    expect(await record('published', 1, ['a'], 0)).toEqual({ seen: ['a'], position: 1 });
    expect(await record('published', 2, ['b'], 1)).toEqual({ seen: ['b'], position: 2 });
  });

  test('SQL reports work on states that contain U+0000 or lone surrogates', async () => {
    await sql('create database notes');
    const store = await open(at('notes'));
    const notes = ['plain', 'a \0 b', 'half \ud83d', String.raw`C:\u0000`, '\\\0', '5 € 😀'];
    for (const [index, note] of notes.entries()) {
      const value = bytesOf(JSON.stringify([{ cents: 5, note }]));
      await store.load(`order/${index}`, 1);
      await store.save(`order/${index}`, value, { epoch: 1, version: 1 });
      expect((await store.load(`order/${index}`, 2)).value).toEqual(value);
    }
    const report = await sql(`select state->0->>'note' as note from actor.entity order by key`, 'notes');
    expect(report.map(({ note }) => note)).toEqual([
      'plain',
      null,
      null,
      String.raw`C:\u0000`,
      null,
      '5 € 😀',
    ]);
    // An earlier release stored such values as JSON.
    await sql(`update actor.entity set state = '[{"note":"old \\u0000"}]' where key = 'order/0'`, 'notes');
    const all = await sql(
      `select actor.readable(state, content)->0->>'note' as note from actor.entity order by key`,
      'notes',
    );
    expect(all.map(({ note }) => note)).toEqual([
      ...['old \ufffd', 'a \ufffd b', 'half \ufffd', String.raw`C:\u0000`, '\\\ufffd', '5 € 😀'],
    ]);
    await store.load('order/later', 1);
    const marked = Buffer.from([0xc1, ...bytesOf('actor'), 0, 0, 0, 2, ...bytesOf('["\\u0000"]')]);
    await store.save('order/later', marked, { epoch: 1, version: 1 });
    await store.load('order/other', 1);
    await store.save('order/other', Buffer.from([1, 2, 3]), { epoch: 1, version: 1 });
    const others = await sql(
      `select actor.readable(state, content)->>0 as text from actor.entity where key like 'order/%r' order by key`,
      'notes',
    );
    expect(others).toEqual([{ text: '\ufffd' }, { text: null }]);
    await store.stop();
  });

  test('nodes can start and load entities concurrently in a database with a stricter isolation level', async () => {
    await sql('create database strict');
    await sql(`alter database strict set default_transaction_isolation = 'repeatable read'`);
    const stores = await Promise.all([1, 2, 3].map(() => open(at('strict'))));
    await Promise.all(stores.map((store) => store.load('cart/7', 1)));
    await Promise.all(stores.map((store) => store.stop()));
  });

  test.each([`o'clock`, `a "b", c`, 'a.b', '$$'])('the schema name %s is supported', async (schema) => {
    const store = await open(server.connectionString, silentLogger, schema);
    await store.load('cart/7', 1);
    await store.append('cart/7', bytesOf('["a"]'), { epoch: 1, version: 1 });
    expect((await store.eventsAfter?.(0, { prefix: 'cart/' }))?.events).toHaveLength(1);
    await store.stop();
  });

  test('a role that cannot create schemas can use an existing schema', async () => {
    await sql('create database owned');
    await sql('create role keeper login; create schema actor authorization keeper', 'owned');
    const store = await open(at('owned', 'keeper'));
    await store.load('cart/7', 1);
    await store.stop();
  });

  test('a store has the same identity for a role with few privileges, in another time zone and date style', async () => {
    await sql('create database identified');
    const identify = async (user: string) => {
      await using store = await open(at('identified', user));
      return await store.identify?.();
    };
    const identity = await identify('shop');
    expect(identity?.id).toMatch(/^\d{8}T/);
    await sql(
      `create role abroad login; grant usage on schema actor to abroad;
        grant select, insert, update, delete on all tables in schema actor to abroad;
        alter role abroad set timezone = 'Asia/Kathmandu'; alter role abroad set datestyle = 'SQL, DMY'`,
      'identified',
    );
    expect(await identify('abroad')).toEqual(identity);
  });

  test('a schema migration does not make the database look as if it had moved to another server', async () => {
    await sql('create database renamed');
    await (await open(at('renamed'))).stop();
    await sql(`${withoutRows('actor')}; delete from actor.schema_step where version > 3`, 'renamed');
    await sql(
      `create or replace function actor.server_history() returns text language sql as $$ select 'first'::text $$;
        insert into actor.cluster_head (cluster, log, founding, server, floor, last_index, term, paused_until, snapshot, snapshot_index)
        values ('test', '', 'one', 'first', 1, 1, 1, to_timestamp(0), 'one', 1)`,
      'renamed',
    );
    await (await open(at('renamed'))).stop();
    // PostgreSQL makes a changed row visible slightly before a changed function, such as that of step 5.
    const found = await sql(
      `select server = actor.server_history() as is_same, head.xmin::text::bigint > step.xmin::text::bigint as is_later
        from actor.cluster_head head, actor.schema_step step where step.version = 5`,
      'renamed',
    );
    expect(found).toEqual([{ is_same: true, is_later: true }]);
  });

  test('a database with a non-Unicode encoding is rejected unless it already has the tables', async () => {
    await sql(`create database latin template template0 encoding 'LATIN1' locale 'C'`);
    const refusal = {
      code: 'ACTOR_CONFIG_INVALID',
      message: /LATIN1/,
      details: { path: 'connectionString' },
    };
    await expect(open(at('latin'))).rejects.toMatchObject(refusal);
    await sql(`create database earlier template template0 encoding 'LATIN1' locale 'C'`);
    await sql(
      'create schema actor; create table actor.schema_step (version bigint, since bigint)',
      'earlier',
    );
    const warn = vi.fn();
    const store = await open(at('earlier'), { ...silentLogger, warn });
    expect(warn).toHaveBeenCalledWith({ encoding: 'LATIN1' }, expect.any(String));
    await store.stop();
  });
});
