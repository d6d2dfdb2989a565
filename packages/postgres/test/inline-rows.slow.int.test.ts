import { silentLogger, type StateStore, systemRuntime } from '@actor/core';
import type { IndexRow, IndexValue, RowOptions, StateIndex } from '@actor/core/plugin';
import { Pool } from 'pg';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { isBouncerWanted } from './bouncer.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';
import { sweepWholeTable } from './sweep.int.ts';

type Store = StateStore & { readonly index: StateIndex };

const runtime = systemRuntime();
const bytes = (text: string) => new TextEncoder().encode(text);
const rowOf = (id: string, at: string, fields: Record<string, IndexValue> = {}): IndexRow => ({
  fields: { at, ...fields },
  places: {
    id: Uint8Array.of(5, ...bytes(id).map((byte) => byte + 2), 0),
    by: bytes(at + id),
    other: bytes(at + id),
  },
  isCovering: false,
});
const range = { kind: 'k', from: bytes(''), before: bytes('~'), fields: ['at'], behindMax: 9 };
const timesAt = (revision: number, dueMs: number, shard = 0) => ({
  revision,
  wake: { shard, dueMs, setMs: 0, count: 1, failed: 0, notes: bytes('notes') },
});

describe.skipIf(!hasPostgres)("index rows and reminders in an entity's own row", () => {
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
  const open = async (schema: string, version = 9, through: unknown = pool): Promise<Store> => {
    const clusterVersion = { isActive: (wanted: number) => wanted <= version };
    const context = { runtime, clusterName: 'test', logger: silentLogger, clusterVersion };
    const store = postgres({ pool: through as Pool, schema }).state(context as never) as Store;
    stores.push(store);
    await store.start();
    return store;
  };
  const save = async (store: Store, key: string, options?: RowOptions): Promise<void> => {
    const { fence } = await store.load(key, 1);
    await store.save(key, bytes('[1]'), { epoch: 1, version: fence.version + 1 }, { ...options, events: 0 });
  };
  const tableRows = async (schema: string) => {
    const counts = ['key', 'place', 'wake'].map((name) => `(select count(*) from ${schema}.entity_${name})`);
    return (await sql(`select concat_ws(' ', ${counts.join()}) as counts`))[0].counts;
  };
  const dueKeys = async ({ index }: Store) =>
    (await index.due({ kind: 'k', shards: [0], untilMs: 9, limit: 9 })).hits.map(({ key }) => key);

  test('a write moves the rows of version 8 into the entity, and a deletion leaves none', async () => {
    const [before, store] = [await open('moved', 8), await open('moved')];
    await save(before, 'k/a', { row: rowOf('a', '1'), times: timesAt(1, 1) });
    expect(await tableRows('moved')).toBe('1 3 1');
    await save(store, 'k/a', { row: rowOf('a', '2'), times: timesAt(2, 2) });
    expect(await tableRows('moved')).toBe('0 1 0');
    await store.delete('k/a', { epoch: 1, version: 3 }, { times: { revision: 3 } });
    expect(await tableRows('moved')).toBe('0 0 0');
    expect(await sql(`select from moved.entity where entity::text ~ 'k/a|6b2f61'`)).toEqual([]);
  });

  test('reminders keep their key and their row after the state is deleted', async () => {
    const store = await open('outlast');
    for (const id of ['a', 'b\0']) {
      await save(store, `k/${id}`, { row: rowOf(id, '1'), times: timesAt(1, id.length) });
      await store.delete(`k/${id}`, { epoch: 1, version: 2 });
    }
    await sql(`update outlast.entity set changed_at = now() - interval '31 days'`);
    await sweepWholeTable({ query: (_, { text, values = [] }) => pool.query(text, [...values]) }, 'outlast');
    expect(await dueKeys(store)).toEqual(['k/a', 'k/b\0']);
  });

  test('ids that are not plain ASCII are listed in order among the others', async () => {
    const store = await open('mixed');
    const ids = [' ', 'a', 'a\0', 'a b', 'a\\x', 'b/c', 'é', '😀'].toSorted((a, b) =>
      Buffer.compare(bytes(a), bytes(b)),
    );
    for (const id of ids) await save(store, `k/${id}`, { row: rowOf(id, '1') });
    const keys = ids.map((id) => `k/${id}`);
    const { hits } = await store.index.find({ ...range, list: 'id' }, { limit: 99 });
    expect(hits.map(({ key }) => key)).toEqual(keys);
    for (const [at, after] of keys.entries()) {
      expect(await store.index.keys('k', { after, limit: 2 })).toEqual(keys.slice(at + 1, at + 3));
      expect(await store.index.keys('k', { after, limit: 99, descending: true })).toEqual(
        keys.slice(0, at).toReversed(),
      );
    }
    expect(await store.index.countKeys('k')).toBe(ids.length);
  });

  test('a type that has only such rows is reported as a further type', async () => {
    const store = await open('kinds');
    await save(store, 'k/a', { row: rowOf('a', '1') });
    await save(store, 'gone/a', { row: rowOf('a', '1') });
    await store.delete('gone/a', { epoch: 1, version: 2 });
    expect((await store.index.otherKinds?.([]))?.kinds).toEqual(['k']);
  });

  test('the view entity_index and the function states show both forms alike', async () => {
    const dates = ['2026-01-31T09:00:00.123Z', '1969-12-31T23:59:59.999Z', '0000-06-01T00:00:00Z'];
    const edges = ['-004712-01-01T00:00:00Z', '-004713-12-31T23:59:59.999Z', '+275760-09-12T23:59:59.999Z'];
    const values = [
      null,
      true,
      -0,
      1.5,
      1e21,
      'a\0"\\u0000\ud800😀',
      ...[...dates, ...edges].map((text) => new Date(text)),
    ];
    const fields = {
      ...Object.fromEntries(values.map((value, at) => [`f\0"${at}`, value])),
      '#00112233445566': 7,
    };
    const reports = [];
    for (const version of [8, 9]) {
      await save(await open(`report${version}`, version), 'k/a/b', { row: rowOf('a/b', '1', fields) });
      reports.push([
        await sql(`select * from report${version}.entity_index`),
        await sql(`select * from report${version}.states('k')`),
      ]);
    }
    expect(await tableRows('report9')).toBe('0 1 0');
    expect(reports[0]?.flat()).toHaveLength(2);
    expect(reports[1]).toEqual(reports[0]);
  });

  test('the names of fields are removed with their last row, but not while a write is adding one', async () => {
    const store = await open('shapes');
    await save(store, 'k/a', { row: rowOf('a', '1', { rare: 1 }) });
    await save(store, 'k/a', { row: rowOf('a', '1') });
    const prune = async () => {
      await sql('select shapes.prune_shapes()');
      return (await sql('select from shapes.entity_shape')).length;
    };
    const client = await pool.connect();
    onTestFinished(() => client.release());
    await client.query(`begin; select shapes.put_shapes('{}', '{}', '{}', '{}')`);
    expect(await prune()).toBe(2);
    await client.query('commit');
    expect(await prune()).toBe(1);
    await save(store, 'k/a', { row: rowOf('a', '1', { rare: 2 }) });
    expect((await store.read?.('k/a'))?.row?.fields).toEqual({ at: '1', rare: 2 });
  });

  test('queries read few disk blocks, whether the planner statistics are missing, stale or accurate', async () => {
    const [client, said] = [await pool.connect(), [] as [string, unknown[]][]];
    onTestFinished(() => client.release());
    const query = (text: string, values: unknown[]) => (
      said.push([text, values]),
      client.query(text, values)
    );
    const connection = {
      readyForQuery: true,
      getTransactionStatus: () => 'I',
      query,
      on() {},
      off() {},
      release() {},
    };
    const writer = await open('planned');
    const { index } = await open('planned', 9, { connect: async () => connection });
    const narrow = { ...range, from: bytes('0001'), before: bytes('0002') };
    const queries = [
      ...['id', 'by', 'other'].flatMap((list) => [
        () => index.find({ ...range, list }, { limit: 5 }),
        () => index.find({ ...range, list }, { limit: 5, descending: true }),
        () => index.count({ ...narrow, list }),
      ]),
      () => index.find({ ...range, list: 'by', fields: ['new'] }, { limit: 5 }),
      () => index.keys('k', { limit: 5, descending: true }),
      () => index.due({ kind: 'k', shards: [0, 1], untilMs: 1e6, limit: 5 }),
      () => index.tally('k', [7]),
    ];
    for (const ask of queries) await ask();
    const statements = said.slice(-queries.length);
    await Promise.all(
      Array.from({ length: 4_000 }, (_, at) => {
        const id = String(at).padStart(200, '0');
        return save(writer, `k/${id}`, { row: rowOf(id, id.slice(-4)), times: timesAt(1, at, at % 2) });
      }),
    );
    const stale = `update pg_class set reltuples = 0, relpages = 1 where relnamespace = 'planned'::regnamespace`;
    for (const statistics of ['select', stale, 'analyze']) {
      await client.query(`${statistics}; discard plans`);
      for (const [at, [text, values]] of statements.entries()) {
        // The first call also reads the catalog.
        await client.query(text, values);
        const { rows } = await client.query(`explain (analyze, buffers, format json) ${text}`, values);
        const [{ Plan: plan }] = rows[0]['QUERY PLAN'];
        expect(plan['Shared Hit Blocks'] + plan['Shared Read Blocks'], `${statistics} ${at}`).toBeLessThan(
          80,
        );
      }
    }
  });

  describe('on a large table', () => {
    async function withoutIndex(schema: string): Promise<Store> {
      const running = await open(schema, 8);
      await sql(`insert into ${schema}.entity (id, cluster, owner) select sha256(int4send(at)), 'test', 1 from generate_series(1, 70000) as at;
        drop index ${schema}.entity_row_id; delete from ${schema}.schema_step where version >= 26`);
      return running;
    }
    const isValid = async (schema: string) =>
      (await sql(`select indisvalid from pg_index where indexrelid = '${schema}.entity_row_id'::regclass`))[0]
        .indisvalid;

    test('the running nodes keep writing while a start builds an index, and another start is told why it waits', async () => {
      const running = await withoutIndex('built');
      const client = await pool.connect();
      onTestFinished(() => client.release());
      await client.query('begin; lock table built.entity in row exclusive mode');
      const started = open('built');
      await expect
        .poll(() => sql('select from pg_stat_progress_create_index'), { timeout: 9_000 })
        .toHaveLength(1);
      await save(running, 'k/a');
      await expect(open('built')).rejects.toMatchObject({
        retryable: true,
        message: expect.stringMatching(/pg_stat_progress_create_index.*run: create index concurrently/),
      });
      await client.query('commit');
      await started;
      expect(await isValid('built')).toBe(true);
    });

    const builds = () => sql('select command from pg_stat_progress_create_index');

    test.skipIf(isBouncerWanted)(
      "a build outlasts the pool's statement timeout, which applies again afterwards",
      async () => {
        await withoutIndex('long');
        const limited = new Pool({ connectionString: server.connectionString, max: 1 });
        const client = await pool.connect();
        onTestFinished(() => (client.release(true), limited.end()));
        await limited.query('set statement_timeout = 1500');
        await client.query('begin; lock table long.entity in row exclusive mode');
        const started = open('long', 9, limited);
        await expect.poll(builds, { timeout: 9_000 }).toHaveLength(1);
        await Promise.all([started, client.query('select pg_sleep(2); commit')]);
        expect((await limited.query('show statement_timeout')).rows).toEqual([
          { statement_timeout: '1500ms' },
        ]);
        expect(await sql(`select from pg_locks where locktype = 'advisory' and objsubid = 2`)).toEqual([]);
      },
    );

    test.skipIf(isBouncerWanted)(
      'a start builds the index concurrently if another node has just applied the step before it',
      async () => {
        await withoutIndex('behind');
        const client = await pool.connect();
        onTestFinished(() => client.release(true));
        await client.query(
          'delete from behind.schema_step where version = 25; select pg_advisory_lock(4927301846)',
        );
        const started = open('behind');
        await expect
          .poll(() => sql('select from pg_locks where not granted'), { timeout: 9_000 })
          .toHaveLength(1);
        await client.query('insert into behind.schema_step values (25, 1)');
        await client.query(
          'begin; lock table behind.entity in row exclusive mode; select pg_advisory_unlock_all()',
        );
        started.catch(() => {});
        await expect.poll(builds, { timeout: 9_000 }).toEqual([{ command: 'CREATE INDEX CONCURRENTLY' }]);
        await client.query('commit');
        await started;
      },
    );

    test.skipIf(isBouncerWanted)('of several starts, only one builds the index', async () => {
      await withoutIndex('several');
      const client = await pool.connect();
      onTestFinished(() => client.release(true));
      // The server shows no progress for a build that still waits for its lock.
      await client.query('begin; lock table several.entity in share mode');
      const waiting = () => sql('select from pg_locks where not granted');
      const started = open('several');
      await expect.poll(waiting, { timeout: 9_000 }).toHaveLength(1);
      await expect(open('several')).rejects.toMatchObject({ retryable: true });
      expect(await waiting()).toHaveLength(1);
      await client.query('commit');
      await started;
    });

    test('the next start repeats a build that was interrupted', async () => {
      await withoutIndex('again');
      const client = await pool.connect();
      onTestFinished(() => client.release());
      await client.query('begin; lock table again.entity in row exclusive mode');
      const failure = open('again').catch((error: unknown) => error);
      const cancel = `select pg_cancel_backend(pid) from pg_stat_progress_create_index where index_relid <> 0`;
      await expect.poll(() => sql(cancel), { timeout: 9_000 }).toHaveLength(1);
      expect(await failure).toMatchObject({ retryable: true });
      await client.query('commit');
      expect(await isValid('again')).toBe(false);
      await open('again');
      expect(await isValid('again')).toBe(true);
    });
  });
});
