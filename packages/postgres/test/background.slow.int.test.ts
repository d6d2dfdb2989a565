// Tests what background work costs the database, by counting statements, rows and buffers.

import { Buffer } from 'node:buffer';

import { silentLogger, systemRuntime } from '@actor/core';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { Database, type Statement } from '../src/connection/database.ts';
import { postgres } from '../src/index.ts';
import { once } from '../src/once.ts';
import { backgroundMigrationSql, slotsPerSweep } from '../src/schema/schema-background.ts';
import { EmptyRowSweeper } from '../src/store/empty-row-sweeper.ts';
import { readRetainedEvents } from '../src/store/past-events.ts';
import { pruneRetainedEventBatch } from '../src/store/retained-events.ts';
import { isBouncerWanted } from './bouncer.int.ts';
import { allItems, changesOf, idsOf, messageTo, save, type Store } from './queue.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';
import { dayLaterSql, sweepWholeTable } from './sweep.int.ts';

const runtime = systemRuntime();

describe.skipIf(!hasPostgres || isBouncerWanted)('background work in PostgreSQL', () => {
  let server: PostgresServer;
  let pool: Pool;
  beforeAll(async () => {
    server = new PostgresServer();
    // The reads of messages then confirm their result as they do with a standby, but no commit waits for one.
    await server.start('autovacuum=off', 'synchronous_standby_names=*', 'synchronous_commit=local');
    // The pool's end doesn't wait for its sockets to close, so the server's shutdown may still reach them.
    pool = new Pool({ connectionString: server.connectionString }).on('error', () => {});
  });
  afterAll(async () => {
    await pool.end();
    await server.remove();
  });

  const sql = async (text: string) => (await pool.query(text)).rows;
  const countOf = async (from: string) => Number((await sql(`select count(*) from ${from}`))[0].count);
  const database = { query: (_: string, { text, values = [] }: Statement) => pool.query(text, [...values]) };
  const begin = async (text: string) => {
    const client = await pool.connect();
    onTestFinished(() => client.release(true));
    await client.query(`begin ${text}`);
    return client;
  };
  /** Runs a statement, and returns the number of buffers that it has used. */
  const buffersOf = async ({ text, values = [] }: Statement): Promise<number> => {
    const { rows } = await pool.query(`explain (analyze, buffers, format json) ${text}`, [...values]);
    const [{ Plan: plan }] = rows[0]['QUERY PLAN'];
    return plan['Shared Hit Blocks'] + plan['Shared Read Blocks'];
  };

  async function open(schema: string) {
    const statements: Statement[] = [];
    const connect = async () => {
      const client = (await pool.connect()).setMaxListeners(0);
      const query = (text: string, values: unknown[]) => {
        statements.push({ text, values });
        return client.query(text, values);
      };
      return new Proxy(client, {
        get(_, name) {
          const member: unknown = name === 'query' ? query : Reflect.get(client, name);
          return typeof member === 'function' ? member.bind(client) : member;
        },
      });
    };
    const db = postgres({ pool: { connect }, schema });
    const store = db.state({ runtime, clusterName: 'test', logger: silentLogger } as never) as Store;
    onTestFinished(() => store.stop());
    await store.start();
    return {
      db,
      store,
      statementsWith: (word: string) => statements.filter(({ text }) => text.includes(word)),
    };
  }

  test('while a snapshot retains delivered messages, a scan passes only those in its ranges', async () => {
    const { store, statementsWith } = await open('scanned');
    await begin('isolation level repeatable read; select from scanned.entity');
    await sql(`insert into scanned.entity_message (cluster, receiver_hash, id, receiver, sender, sent_ms, content)
      select 'test', sha256(int4send(n)), n, 'k/to', 'k/from', 0, '{}' from generate_series(1, 8000) as n;
      delete from scanned.entity_message`);
    const ranges = [{ from: '1', to: '2' }, { from: 'f' }];
    for (const options of [{ countMax: 1 }, { countMax: 1, ranges }]) await store.queue.heads('', 9, options);
    const [whole = 0, eighth] = await Promise.all(statementsWith('.scan_message').map(buffersOf));
    expect(whole).toBeGreaterThan(7_000);
    expect(eighth).toBeLessThan(whole / 5);
  });

  test('concurrent clears share statements of at most about 10,000 items, and each gets its own result', async () => {
    const { store, statementsWith } = await open('cleared');
    // The range n has n % 3 items.
    await sql(`insert into cleared.entity_item select 'test', int2send(n::int2) || int2send(item::int2), ''
      from generate_series(0, 99) as n, generate_series(1, n % 3) as item`);
    const numbers = Array.from({ length: 100 }, (_, at) => 99 - at);
    const clearAll = (limit: number) =>
      Promise.all(
        numbers.map((n) => store.items.clear({ from: Buffer.of(0, n), to: Buffer.of(0, n + 1) }, limit)),
      );
    expect(await clearAll(1)).toEqual(numbers.map((n) => n % 3 < 2));
    expect(await countOf('cleared.entity_item')).toBe(33);
    const { length } = statementsWith('clear_items($1');
    expect(length).toBeLessThan(5);
    expect(await clearAll(1_000)).not.toContain(false);
    expect(statementsWith('clear_items($1').length - length).toBeGreaterThanOrEqual(10);
  });

  test('reads of messages and cleanups that find nothing lock no row', async () => {
    const { store } = await open('unlocked');
    await save(store, 'k/1', changesOf({ send: [messageTo('k/to', 'a')] }));
    await begin('; select from unlocked.queue_cluster, unlocked.entity_message for update');
    expect(await Promise.all([idsOf(store), idsOf(store), idsOf(store), idsOf(store, 'k/idle')])).toEqual([
      ['a'],
      ['a'],
      ['a'],
      [],
    ]);
    await store.queue.update('k/to', [{ kind: 'delete', sequence: 9, id: 'gone' }]);
    expect(await store.items.clear(allItems, 9)).toBe(true);
  });

  /** Stores entities of which every hundredth has left an expired empty row. */
  async function fill(schema: string, count: number): Promise<void> {
    await open(schema);
    await sql(`insert into ${schema}.entity (id, cluster, owner, state, changed_at)
      select sha256(int4send(n)), 'test', 1, case when n % 100 > 0 then '[0]'::json end, now() - interval '31 days'
      from generate_series(1, ${count}) as n; analyze ${schema}.entity`);
  }

  test('three nodes divide the sweep of a day, and together read each page about once', async () => {
    await fill('divided', 30_000);
    const [{ pages, version }] = await sql(`select pg_relation_size('divided.entity')::int / 8192 as pages,
      current_setting('server_version_num')::int as version`);
    const nodes = [0, 1, 2].map(() => {
      const buffers: number[] = [];
      const query = async (operation: string, statement: Statement) => {
        if (!statement.text.includes('delete')) return database.query(operation, statement);
        buffers.push(await buffersOf(statement));
        return { rows: [] } as never;
      };
      return {
        buffers,
        sweeper: new EmptyRowSweeper({ database: { query }, schema: 'divided' }),
      };
    });
    await sql(dayLaterSql('divided'));
    for (let results = [true]; results.includes(true);) {
      results = [];
      for (const { sweeper } of nodes) results.push(await sweeper.step());
    }
    expect([await countOf('divided.entity'), await countOf('divided.entity where state is null')]).toEqual([
      29_700, 0,
    ]);
    expect(nodes.map(({ buffers }) => buffers.length)).not.toContain(0);
    const total = nodes.flatMap(({ buffers }) => buffers).reduce((sum, count) => sum + count);
    // Each of the 300 deletions takes a few buffers. PostgreSQL 13 finds the rows by their ids.
    expect(total).toBeLessThan((version >= 140_000 ? 1.3 * pages : 33_000) + 300 * 6);
  });

  test.each([
    ['behind', -5_000],
    ['ahead', 5_000],
  ])('a sweep that is many days %s covers one day, and then waits', async (schema, offset) => {
    await open(schema);
    const [{ count }] = await sql(`select count(${schema}.claim_sweep_slot())::int from
      (select setval('${schema}.sweep_slot', last_value + ${offset}) from ${schema}.sweep_slot offset 0) as moved, generate_series(1, 500)`);
    expect(count).toBe(slotsPerSweep);
  });

  test('the sweep skips a locked row, and deletes it a day later', async () => {
    await fill('locked', 200);
    const client = await pool.connect();
    await client.query('begin; select from locked.entity where state is null limit 1 for update');
    await sweepWholeTable(database, 'locked');
    expect(await countOf('locked.entity')).toBe(199);
    client.release(true);
    await sql('select from locked.entity for update');
    await sweepWholeTable(database, 'locked');
    expect(await countOf('locked.entity')).toBe(198);
  });

  test('a node sweeps by ranges of ids on PostgreSQL 13', async () => {
    await fill('alone', 10_000);
    const query = (operation: string, { text, values }: Statement) =>
      database.query(operation, {
        text: text.replace("current_setting('server_version_num')", "'130000'"),
        values: values ?? [],
      });
    await sweepWholeTable({ query }, 'alone');
    expect(await countOf('alone.entity')).toBe(9_900);
  });

  test('a node prunes the retained events that no other node is pruning, 1,000 entities in two statements', async () => {
    await open('pruned');
    await sql(`insert into pruned.entity_deletion (id, version, cluster, key, position, kept_until)
      select int4send(n), 2, 'test', 'k/' || n, n, to_timestamp(n) from generate_series(1, 2500) as n;
      insert into pruned.entity_event (id, version) select id, 1 from pruned.entity_deletion`);
    await begin('; select from pruned.entity_deletion where position <= 1000 for update');
    expect(await pruneRetainedEventBatch(database, 'pruned')).toBe(true);
    for (const table of ['entity_deletion', 'entity_event'])
      expect(await countOf(`pruned.${table}`)).toBe(1_500);
    // A node that continued after a short batch would follow a steady stream of deletions with a commit for each.
    expect(await pruneRetainedEventBatch(database, 'pruned')).toBe(false);
    expect(await countOf('pruned.entity_deletion')).toBe(1_000);
  });

  test('pruning continues until an entity with more events than one batch has none left', async () => {
    await open('long');
    await sql(`insert into long.entity_deletion (id, version, cluster, key, position, kept_until) values ('a', 20000, 'test', 'k/a', 1, now());
      insert into long.entity_event (id, version) select 'a', generate_series(1, 10001)`);
    while (await pruneRetainedEventBatch(database, 'long'));
    expect([await countOf('long.entity_event'), await countOf('long.entity_deletion')]).toEqual([0, 0]);
  });

  test('a follower of events does not wait while another numbers them, and gets them afterwards', async () => {
    await open('followed');
    await sql(`insert into followed.entity_deletion (id, version, cluster, key, position, kept_until)
      values ('a', 1, 'test', 'k/a', -1, now())`);
    const [first, second] = [await begin(''), await begin('; set local lock_timeout = 1')];
    const read = async (client: typeof first) => {
      const query = (_: string, { text, values = [] }: Statement) => client.query(text, [...values]);
      const history = { schema: 'followed', clusterName: 'test', hasDeletions: true, isRetaining: true };
      return readRetainedEvents(
        { ...history, database: { query } },
        { position: 0, prefix: 'k/', deletions: true },
      );
    };
    const page = await read(first);
    expect(page.deletions).toHaveLength(1);
    expect(await read(second)).toMatchObject({ position: 0, deletions: [] });
    await first.query('commit');
    expect(await read(second)).toEqual(page);
  });

  test('while a snapshot retains deleted keys, db.once passes them only once', async () => {
    const { db, statementsWith } = await open('booked');
    await sql(`insert into booked.once select n, '', to_timestamp(n) from generate_series(1, 20020) as n order by md5(n::text);
      analyze booked.once`);
    await begin('isolation level repeatable read; select from booked.once');
    await sql('delete from booked.once where kept_until <= to_timestamp(20000)');
    for (const key of ['a', 'b']) await db.once(key, async () => key);
    const [first = 0, second] = await Promise.all(statementsWith('"booked".once as once').map(buffersOf));
    expect(first).toBeGreaterThan(10_000);
    expect(second).toBeLessThan(200);
  });

  test('db.once deletes the keys that a failed call had locked, and those that were committed after their expiry', async () => {
    await open('late');
    const cursor = { fromMs: 0, callCount: 0 };
    const table = { database: new Database({ pool, runtime, timeoutMs: 8_000 }), schema: 'late', cursor };
    const call = () => once(table, 'same', async () => {}, {});
    const expiredCount = () => countOf('late.once where kept_until < now()');
    await sql(`insert into late.once select n, '', to_timestamp(n) from generate_series(1, 12) as n`);
    const fail = async () => {
      await call();
      await call();
      throw new Error('declined');
    };
    await expect(once(table, 'failing', fail, {})).rejects.toThrow('declined');
    await call();
    expect(await expiredCount()).toBe(0);
    await sql(`insert into late.once select n, '', to_timestamp(0) from generate_series(1, 12) as n`);
    cursor.callCount = 999;
    for (let count = 0; count < 3; count += 1) await call();
    expect(await expiredCount()).toBe(0);
  });

  test('a role that got its privileges before the upgrade may call the new functions', async () => {
    await (await open('granted')).store.stop();
    await sql(`drop function granted.scan_message_ranges, granted.confirm_commit, granted.claim_sweep_slot;
      drop sequence granted.commit_confirmation, granted.sweep_slot;
      create role teller; grant usage on schema granted to teller;
      grant select, insert, update, delete on all tables in schema granted to teller;
      grant usage on all sequences in schema granted to teller;
      begin; set local search_path = granted; ${backgroundMigrationSql}; commit;
      revoke execute on all functions in schema granted from public`);
    const client = await begin('; set local role teller');
    const { rows } = await client.query(`select granted.confirm_commit(), granted.claim_sweep_slot(),
      (select count(*) from granted.scan_message_ranges('test', '', 1, 1, '{a}', '{b}'))`);
    expect(rows).toMatchObject([{ confirm_commit: true }]);
  });
});
