// Tests which loads wait for the disk, and that the others are fenced all the same.

import { silentLogger, type StateStore, systemRuntime } from '@actor/core';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const lost = { code: 'ACTOR_LEASE_LOST' };
const state = new TextEncoder().encode('["a book"]');
/** With this setting, the server flushes nothing for seconds unless a commit asks it to. */
const rareFlushes = 'wal_writer_delay=10s';

/** Records each transaction that changes an entity's row and waits for the disk. The trigger runs at the commit. */
const recordSyncsSql = `
  create table synced (transaction bigint primary key);
  create function record_sync() returns trigger language plpgsql as $$
  begin
    insert into synced select txid_current() where current_setting('synchronous_commit') <> 'off' on conflict do nothing;
    return null;
  end $$;
  create constraint trigger record_sync after insert or update on actor.entity
    initially deferred for each row execute function record_sync()`;

describe.skipIf(!hasPostgres)('the fence of a load in PostgreSQL', () => {
  let server: PostgresServer;
  let pool: Pool;
  let store: StateStore;

  beforeAll(async () => {
    server = new PostgresServer();
    await server.start(rareFlushes);
    const { connectionString } = server;
    pool = new Pool({ connectionString }).on('error', () => {});
    const context = { runtime: systemRuntime(), clusterName: 'test', logger: silentLogger };
    store = postgres({ connectionString }).state(context as never);
    await store.start();
    await pool.query(recordSyncsSql);
  });
  afterAll(async () => {
    await Promise.all([store.stop(), pool.end()]);
    await server.remove();
  });

  async function loadAndSave(key: string, epoch: number): Promise<void> {
    const { fence } = await store.load(key, epoch);
    await store.save(key, state, { epoch, version: fence.version + 1 });
  }

  async function countSyncs(body: () => Promise<unknown>): Promise<number | null> {
    await pool.query('delete from synced');
    await body();
    return (await pool.query('select from synced')).rowCount;
  }

  async function restart(signal: 'SIGINT' | 'SIGQUIT', ...settings: readonly string[]): Promise<void> {
    await server.stop(signal);
    await server.start(rareFlushes, ...settings);
    await expect
      .poll(() => Promise.all([store.read?.('cart/0'), pool.query('select')]), { timeout: 10_000 })
      .toBeDefined();
  }

  test('reloading and saving an entity takes one sync, and a new owner takes two', async () => {
    expect(await countSyncs(() => loadAndSave('cart/1', 1))).toBe(2);
    expect(await countSyncs(() => loadAndSave('cart/1', 1))).toBe(1);
    expect(await countSyncs(() => loadAndSave('cart/1', 2))).toBe(2);
  });

  test('a batch of loads waits for the disk only if one of them changes the owner', async () => {
    const keys = Array.from({ length: 10 }, (_, at) => `cart/batch ${at}`);
    await Promise.all(keys.map((key) => loadAndSave(key, 1)));
    const loadAll = (moved?: string) =>
      Promise.all(keys.map((key) => store.load(key, key === moved ? 2 : 1)));
    expect(await countSyncs(loadAll)).toBe(0);
    expect(await countSyncs(() => loadAll(keys[5]))).toBe(1);
  });

  test('a change of owner does not write the state to the WAL again', async () => {
    const large = new TextEncoder().encode(JSON.stringify(['x'.repeat(1_500)]));
    await store.load('cart/large', 1);
    await store.save('cart/large', large, { epoch: 1, version: 1 });
    const walBytes = async (): Promise<number> =>
      Number((await pool.query(`select pg_current_wal_insert_lsn() - '0/0' as bytes`)).rows[0].bytes);
    // Take the smallest of several samples, because autovacuum writes to the same log.
    const samples: number[] = [];
    for (const epoch of [2, 3, 4]) {
      const before = await walBytes();
      await store.load('cart/large', epoch);
      samples.push((await walBytes()) - before);
    }
    expect(Math.min(...samples)).toBeLessThan(large.length / 2);
  });

  test('a reload waits for a write that is being committed, and returns it', async () => {
    await loadAndSave('cart/2', 1);
    const writer = await pool.connect();
    onTestFinished(() => writer.release());
    await writer.query(`begin; update actor.entity set version = 2, mark = mark + 4 where key = 'cart/2'`);
    const load = store.load('cart/2', 1);
    const countWaiting = async () => (await pool.query('select from pg_locks where not granted')).rowCount;
    await expect.poll(countWaiting).toBe(1);
    await writer.query('commit');
    expect((await load).fence.version).toBe(2);
  });

  test('after a database crash, the owner can write and the previous owner cannot', async () => {
    await loadAndSave('cart/3', 1);
    await store.load('cart/3', 2);
    await store.load('cart/3', 2);
    await restart('SIGQUIT');
    await expect(store.save('cart/3', state, { epoch: 1, version: 2 })).rejects.toMatchObject(lost);
    await store.save('cart/3', state, { epoch: 2, version: 2 });
  });

  test('a reload waits like any other commit if the server has a synchronous standby', async () => {
    await loadAndSave('cart/4', 1);
    // No standby exists, so let commits wait only for the local disk.
    await restart('SIGINT', 'synchronous_standby_names=standby', 'synchronous_commit=local');
    onTestFinished(() => restart('SIGINT'));
    expect(await countSyncs(() => store.load('cart/4', 1))).toBe(1);
  });
});
