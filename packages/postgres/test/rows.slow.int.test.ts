import { silentLogger, type StateStore, systemRuntime } from '@actor/core';
import type { IndexRow, RowOptions, StateIndex } from '@actor/core/plugin';
import { Pool } from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';

import type { Statement } from '../src/connection/database.ts';
import { postgres } from '../src/index.ts';
import { EarlierReleaseStore, withoutFlags, withoutRows } from './earlier.int.ts';
import { commitWith } from './entity-transaction.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';
import { sweepWholeTable } from './sweep.int.ts';

const runtime = systemRuntime();
const bytes = (text: string) => new TextEncoder().encode(text);
const rowAt = (at: string): IndexRow => ({ fields: { at }, places: { by: bytes(at) } });
const range = { kind: 'k', list: 'by', from: bytes(''), before: bytes('~'), fields: ['at'], behindMax: 9 };
const timesAt = (dueMs: number, shard = 0) => ({
  revision: 1,
  wake: { shard, dueMs, setMs: 0, count: 1, failed: 0, notes: bytes('notes') },
});

type Store = StateStore & { readonly index: StateIndex };

describe.skipIf(!hasPostgres)('index rows and reminders in PostgreSQL', () => {
  let server: PostgresServer;
  let pool: Pool;
  const stores: Store[] = [];
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start('autovacuum=off');
    pool = new Pool({ connectionString: server.connectionString });
    pool.setMaxListeners(0);
  });
  afterEach(() => Promise.all(stores.splice(0).map((store) => store.stop())));
  afterAll(async () => {
    await pool.end();
    await server.remove();
  });

  const sql = async (text: string) => (await pool.query(text)).rows;
  const open = async (schema: string, { clusterName = 'test', user = 'shop' } = {}): Promise<Store> => {
    const connectionString = server.connectionString.replace(/user=.*/, `user=${user}`);
    const db = postgres(user === 'shop' ? { pool, schema } : { connectionString, schema });
    const store = db.state({ runtime, clusterName, logger: silentLogger } as never) as Store;
    stores.push(store);
    await store.start();
    return store;
  };
  /** Opens a store on a single connection, and records the statements sent on it. */
  const watched = async (schema: string) => {
    const [client, said] = [await pool.connect(), [] as [string, unknown[]][]];
    onTestFinished(() => client.release());
    const query = (text: string, values: unknown[]) => (
      said.push([text, values]),
      client.query(text, values)
    );
    // The connection claims to be idle, so that a test can measure a write inside its own transaction.
    const idle = { readyForQuery: true, getTransactionStatus: () => 'I' };
    const connection = { ...idle, query, on() {}, off() {}, release() {} };
    const db = postgres({ pool: { connect: async () => connection }, schema });
    const store = db.state({ runtime, clusterName: 'test', logger: silentLogger } as never) as Store;
    stores.push(store);
    await store.start();
    return { store, client, said };
  };
  const earlier = async (schema: string): Promise<EarlierReleaseStore> => {
    await (await open(schema)).stop();
    await sql(withoutRows(schema));
    return new EarlierReleaseStore(pool, schema);
  };
  const save = async (store: Store, key: string, options?: RowOptions): Promise<void> => {
    const { fence } = await store.load(key, 1);
    await store.save(key, bytes('[1]'), { epoch: 1, version: fence.version + 1 }, { ...options, events: 0 });
  };
  const found = async ({ index }: Store): Promise<string> => {
    const { hits, behind } = await index.find(range, { limit: 9 });
    return [...hits.map(({ key }) => key), '|', ...behind.toSorted()].join(' ');
  };

  test('the index detects entities that an older release has saved or deleted before the conversion', async () => {
    const [store, old] = [await open('beside'), new EarlierReleaseStore(pool, 'beside')];
    for (const id of 'abcde') await save(store, `k/${id}`, { row: rowAt(id) });
    await sql(withoutFlags('beside'));
    await old.write('k/a', ['save']);
    await old.write('k/b', ['append']);
    await old.write('k/c', ['delete']);
    await old.write('k/d', ['delete', 'save']);
    await old.load('k/e');
    await old.write('k/f', ['append']);
    await old.write('k:7', ['save']);
    expect(await found(store)).toBe('k/e | k/a k/b k/d k/f');
    expect((await store.load('k/a', 1)).row).toBe(undefined);
    await save(store, 'k/a', { row: 'same' });
    await store.index.putRow('k/b', rowAt('b'), (await store.load('k/b', 1)).fence);
    expect(await found(store)).toBe('k/b k/e | k/a k/d k/f');
    expect(await sql('select count(*)::int from beside.entity_place')).toEqual([{ count: 2 }]);
  });

  test('an entity that an older release stored without its key is listed again once it is loaded', async () => {
    const old = await earlier('lost');
    await old.write('k/a\0', ['save']);
    await old.write('k/b', ['delete', 'save']);
    await old.write('k/c', ['save']);
    await old.write('k/d', ['save', 'delete']);
    const store = await open('lost');
    expect([await found(store), await store.index.countUnnamed?.()]).toEqual(['| k/c', 2]);
    await store.load('k/a\0', 1);
    await store.load('k/b', 1);
    expect([await found(store), await store.index.countUnnamed?.()]).toEqual(['| k/a\0 k/b k/c', 0]);
  });

  test('an entity that is deleted and then saved again is listed, even if different processes did the two writes', async () => {
    const [first, second] = [await open('again'), await open('again')];
    for (const [key, store] of [['k/a', first] as const, ['k/b\0', second] as const]) {
      await save(first, key);
      await first.delete(key, { epoch: 1, version: 2 });
      await store.save(key, bytes('[2]'), { epoch: 1, version: 3 }, { events: 0 });
    }
    expect(await found(first)).toBe('| k/a k/b\0');
  });

  test('a role that cannot migrate the schema can use it after the migration, without new grants', async () => {
    await (await earlier('roles')).write('k/b', ['save']);
    const rights = `grant usage on schema roles to clerk; grant select, insert, update, delete on all tables in schema roles to clerk`;
    await sql(
      `create role clerk login; ${rights}; create role reader; grant select on roles.entity to reader`,
    );
    await open('roles', { clusterName: 'other' });
    const clerk = await open('roles', { user: 'clerk' });
    await save(clerk, 'k/a', { row: rowAt('a'), times: timesAt(1) });
    expect(await found(clerk)).toBe('k/a | k/b');
    expect(
      await sql(`select has_table_privilege('reader', 'roles.entity_key', 'select, update') as may`),
    ).toEqual([{ may: false }]);
  });

  test('the table owner can use the tables after an administrator has migrated them', async () => {
    await sql('create role keeper login; create schema kept authorization keeper');
    await (await open('kept', { user: 'keeper' })).stop();
    await sql(withoutRows('kept'));
    await open('kept');
    const keeper = await open('kept', { user: 'keeper' });
    await save(keeper, 'k/a', { row: rowAt('a'), times: timesAt(1) });
    expect(await found(keeper)).toBe('k/a |');
  });

  test('only the accepted writes of a batch store their index rows and reminders', async () => {
    const [owner, store] = [await open('at_once'), await open('at_once')];
    const keys = ['k/a', 'k/b', 'k/c', 'k/"\\é', 'k/taken', 'k/plain', 'k/drops'];
    await Promise.all(keys.map((key) => save(store, key, { row: rowAt('old'), times: timesAt(1) })));
    await owner.load('k/taken', 2);
    const written = (key: string): RowOptions => {
      if (key === 'k/plain') return { row: 'same' };
      return { row: rowAt(key), times: { ...(key !== 'k/drops' && timesAt(2)), revision: 2 } };
    };
    await Promise.allSettled(
      keys.map((key) => store.save(key, bytes('[2]'), { epoch: 1, version: 2 }, written(key))),
    );
    for (const key of keys) {
      const isOld = key === 'k/taken' || key === 'k/plain';
      const { row, times } = await owner.load(key, 2);
      expect({ row, times }, key).toEqual(isOld ? { row: rowAt('old'), times: timesAt(1) } : written(key));
    }
    expect(await owner.index.count(range)).toMatchObject({ count: keys.length });
  });

  const uncovered = (at: string): IndexRow => ({
    fields: { at },
    places: { by: bytes(at), fixed: bytes('0') },
    isCovering: false,
  });
  const fieldsIn = async ({ index }: Store, list: string) =>
    (await index.find({ ...range, list }, { limit: 9 })).hits.map(({ fields }) => fields);
  const entries = (schema: string) =>
    sql(`select count(*)::int as entries, count(hit)::int as copies from ${schema}.entity_place`);

  test('queries return the current fields while a row changes between covering and non-covering', async () => {
    const store = await open('uncovered');
    for (const [at, isCovering] of [false, false, true, false, true].entries()) {
      await save(store, 'k/a', { row: { ...uncovered(`${at}`), isCovering } });
      for (const list of ['by', 'fixed']) expect(await fieldsIn(store, list)).toEqual([{ at: `${at}` }]);
      expect(await entries('uncovered')).toEqual([{ entries: 2, copies: isCovering ? 2 : 0 }]);
    }
  });

  test('a row without the sort key of a sparse index is neither found nor stale', async () => {
    const store = await open('sparse');
    for (const key of ['k/a', 'k/b'])
      await save(store, key, { row: { ...uncovered(key), places: { by: bytes(key) } } });
    await save(store, 'k/b', { row: { ...uncovered('b'), places: { fixed: bytes('0') } } });
    await save(store, 'k/old', { row: { fields: {}, places: {} } });
    expect(await store.index.count({ ...range, isSparse: true })).toEqual({ count: 1, behind: ['k/old'] });
  });

  test('a non-covering row neither rewrites nor locks an entry whose sort key stays the same', async () => {
    const store = await open('untouched');
    const fixed = () => sql(`select xmin, xmax from untouched.entity_place where substr(place, 25) = '0'`);
    await save(store, 'k/a', { row: uncovered('a') });
    const before = await fixed();
    await save(store, 'k/a', { row: uncovered('b') });
    expect([before.length, await fixed()]).toEqual([1, before]);
    await store.delete('k/a', { epoch: 1, version: 3 });
    expect(await entries('untouched')).toEqual([{ entries: 0, copies: 0 }]);
  });

  test('a batch stores both covering and non-covering rows, but only those of its accepted writes', async () => {
    const store = await open('both');
    const keys = ['k/a', 'k/b', 'k/c', 'k/d', 'k/e', 'k/f'];
    await Promise.all(keys.map((key) => store.load(key, key === 'k/f' ? 2 : 1)));
    await Promise.allSettled(
      keys.map((key, at) => {
        const row = at % 2 === 0 ? rowAt(key) : uncovered(key);
        return store.save(key, bytes('[1]'), { epoch: 1, version: 1 }, { row });
      }),
    );
    expect(await found(store)).toBe('k/a k/b k/c k/d k/e |');
  });

  test('a role that can save entities can call the SQL functions that a migration adds, even if they are not executable by PUBLIC', async () => {
    await earlier('strict');
    await sql(`create role writer login; grant usage on schema strict to writer;
      grant select, insert, update, delete on all tables in schema strict to writer;
      alter default privileges revoke execute on functions from public`);
    await open('strict');
    await sql('alter default privileges grant execute on functions to public');
    const store = await open('strict', { user: 'writer' });
    await save(store, 'k/a', { row: rowAt('a'), times: timesAt(1) });
    expect([await found(store), (await store.load('k/a', 1)).times]).toEqual(['k/a |', timesAt(1)]);
  });

  test('an entity whose first save has no index data is still listed, and is reported as needing to be indexed', async () => {
    const store = await open('unrowed');
    await save(store, 'k/a', { row: 'same' });
    expect(await found(store)).toBe('| k/a');
  });

  test('the background cleanup of empty rows keeps the row of an entity that has reminders but no state', async () => {
    const store = await open('swept');
    for (const key of ['k/waits', 'k/done']) {
      await store.load(key, 1);
      await store.index.putTimes(key, timesAt(5), 1);
    }
    await store.index.putTimes('k/done', { revision: 2 }, 1);
    await sql(`update swept.entity set changed_at = now() - interval '31 days'`);
    const query = (_: string, { text, values = [] }: Statement) => pool.query(text, [...values]);
    await sweepWholeTable({ query }, 'swept');
    expect(await sql('select revision::int from swept.entity')).toEqual([{ revision: 1 }]);
    expect((await store.load('k/waits', 2)).times).toEqual(timesAt(5));
  });

  test("a load that waits for a transaction sees that transaction's index row and reminders", async () => {
    const db = postgres({ pool, schema: 'waited' });
    const store = db.state({ runtime, clusterName: 'test', logger: silentLogger } as never) as Store;
    stores.push(store);
    await store.start();
    await save(store, 'k/a', { row: rowAt('a') });
    const written = { row: rowAt('b'), times: timesAt(5) };
    let loading: Promise<unknown> | undefined;
    const work = async (transaction: unknown) => {
      await store.saveWithin?.(transaction, 'k/a', bytes('[2]'), { epoch: 1, version: 2 }, written);
      loading = store.load('k/a', 2);
      const waits = async () => expect(await sql('select from pg_locks where not granted')).toHaveLength(1);
      await vi.waitFor(waits, { timeout: 20_000 });
    };
    await commitWith(db, work);
    expect(await loading).toMatchObject(written);
  });

  test("index rows and keys round-trip when the server's bytea_output is escape", async () => {
    await sql(`create role legacy login superuser; alter role legacy set bytea_output = 'escape'`);
    const store = await open('escaped', { user: 'legacy' });
    await save(store, 'k/a', { row: rowAt('a') });
    await save(store, 'k/b');
    expect([await found(store), (await store.load('k/a', 1)).row]).toEqual(['k/a | k/b', rowAt('a')]);
  });

  test('the entity_index view exposes fields with unusual strings and dates', async () => {
    const store = await open('reports');
    const dates = ['2026-01-31T09:00:00.123Z', '+012026-01-01T00:00:00Z', '0000-06-01T00:00:00Z'].map(
      (text) => new Date(text),
    );
    for (const [id, at] of [...dates, new Date(-8e15)].entries())
      await save(store, `order/${id}/x`, {
        row: { fields: { status: id > 0 ? 'open' : 'a\0', at }, places: {} },
      });
    const byStatus = `select fields->>'status' as status, count(*)::int from reports.entity_index where kind = 'order' group by 1 order by 1`;
    expect(await sql(byStatus)).toEqual([
      { status: 'a\ufffd', count: 1 },
      { status: 'open', count: 3 },
    ]);
    await save(store, 'order/4');
    await expect(sql(byStatus)).rejects.toThrow('"order/4" has no indexed fields');
    const times = await sql(
      `select cluster, id, (fields->>'at')::timestamptz as at from reports.entity_index where id <> '4' order by id`,
    );
    expect(times).toEqual([...dates, -Infinity].map((at, id) => ({ cluster: 'test', id: `${id}/x`, at })));
  });

  test('a save that changes no index row is a heap-only tuple (HOT) update and touches no other table', async () => {
    const { store, client } = await watched('hot');
    await save(store, 'k/plain');
    await save(store, 'k/same', { row: rowAt('a') });
    const counts = `select relname, seq_scan + coalesce(idx_scan, 0) as scans, n_tup_ins + n_tup_del + n_tup_upd - n_tup_hot_upd as cold
      from pg_stat_xact_user_tables where schemaname = 'hot' order by 1`;
    await client.query('begin');
    const before = (await client.query(counts)).rows;
    await store.save('k/plain', bytes('[2]'), { epoch: 1, version: 2 }, { events: 0 });
    await store.save('k/same', bytes('[2]'), { epoch: 1, version: 2 }, { row: 'same' });
    const after = (await client.query(counts)).rows;
    await client.query('commit');
    const others = (rows: typeof after) =>
      rows.map((row) => (row.relname.match(/^entity(_event)?$/) ? row.cold : row));
    expect(others(after)).toEqual(others(before));
  });

  test('due reminders are returned in order even if one shard has most of them', async () => {
    const store = await open('uneven');
    const all = Array.from({ length: 100 }, (_, at) => at);
    await Promise.all(all.map((at) => save(store, `k/${at}`, { times: timesAt(at, at < 60 ? 7 : at) })));
    const { hits } = await store.index.due({ kind: 'k', shards: all, untilMs: 99, limit: 70 });
    expect(hits.map(({ wake }) => wake.dueMs)).toEqual(all.slice(0, 70));
  });

  test('queries and writes read few disk blocks, whether the planner statistics are missing, stale or accurate', async () => {
    const [{ store, client, said }, writer] = [await watched('planned'), await open('planned')];
    const ids = Array.from({ length: 4_000 }, (_, at) => String(at).padStart(200, '0'));
    // An ordered index must not be sorted again, and rows that lack a requested field must not be scanned
    // individually.
    const queries: readonly (() => Promise<unknown>)[] = [
      () => store.index.find(range, { limit: 5 }),
      () => store.index.find(range, { limit: 5, descending: true }),
      () => store.index.find({ ...range, fields: ['new'] }, { limit: 5 }),
      () => store.index.keys('k', { limit: 5, descending: true }),
      () => store.index.due({ kind: 'k', shards: [0, 1], untilMs: 1e6, limit: 5 }),
    ];
    for (const ask of queries) await ask();
    const statements = said.slice(-queries.length);
    await Promise.all(
      ids.map((id, at) => save(writer, `k/${id}`, { row: rowAt(id), times: timesAt(at, at % 2) })),
    );
    const blocks = async ([text, values]: [string, unknown[]]): Promise<number> => {
      // Warm up first, because the first call also reads the catalog.
      await client.query(text, values);
      const { rows } = await client.query(`explain (analyze, buffers, format json) ${text}`, values);
      const [{ Plan: plan }] = rows[0]['QUERY PLAN'];
      return plan['Shared Hit Blocks'] + plan['Shared Read Blocks'];
    };
    const stale = `update pg_class set reltuples = 0, relpages = 1 where relnamespace = 'planned'::regnamespace`;
    const read = `select sum(seq_tup_read + idx_tup_fetch)::int as rows from pg_stat_xact_user_tables
      where schemaname = 'planned' and relname <> 'entity'`;
    for (const statistics of ['select', stale, 'analyze']) {
      await client.query(`${statistics}; discard plans`);
      for (const statement of statements) expect(await blocks(statement), statement[0]).toBeLessThan(50);
      await client.query('begin');
      const before = (await client.query(read)).rows[0].rows;
      await store.save(
        `k/${ids[0]}`,
        bytes('[2]'),
        { epoch: 1, version: 2 },
        { row: rowAt('moved'), times: { revision: 2 } },
      );
      const after = (await client.query(read)).rows[0].rows;
      await client.query('rollback');
      expect(after - before, statistics).toBeLessThan(10);
    }
  });
});
