// The application's SQL leaves a connection for the store, however much of it waits for a lock.

import { silentLogger, type StateStore, systemRuntime } from '@actor/core';
import { Client, Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { postgres, type Postgres } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const patiently = { timeout: 20_000 };
const waitSql = 'select pg_advisory_xact_lock(1)';

async function startStore(db: Postgres): Promise<StateStore> {
  const context = { runtime: systemRuntime(), clusterName: 'test', logger: silentLogger, replicate() {} };
  const store = db.state(context as never);
  await store.start();
  onTestFinished(() => store.stop());
  return store;
}

describe.skipIf(!hasPostgres)("the application's share of a pool", () => {
  let server: PostgresServer;
  let admin: Client;
  const countWaiting = async (): Promise<number> =>
    (await admin.query("select from pg_stat_activity where wait_event = 'advisory'")).rows.length;
  function openPool(max: number, connectionTimeoutMillis = 0): Pool {
    const pool = new Pool({ connectionString: server.connectionString, max, connectionTimeoutMillis });
    onTestFinished(() => pool.end());
    return pool;
  }

  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    // This client holds a session's lock, so it bypasses any pooler.
    admin = new Client({ host: server.dir, user: 'shop', database: 'postgres' });
    await admin.connect();
  });
  afterAll(async () => {
    await admin.end();
    await server.remove();
  });

  test.each([
    ['transactions', 'a connection string'],
    ['transactions', 'a pool'],
    ['queries', 'a pool'],
  ])('the store works while %s wait for a lock and a snapshot is open, with %s', async (work, way) => {
    const pool = openPool(5);
    const db = postgres(way === 'a pool' ? { pool } : { connectionString: server.connectionString });
    const store = await startStore(db);
    const snapshot = await store.snapshot?.();
    await admin.query('select pg_advisory_lock(1)');
    let endedCount = 0;
    const run = (): Promise<unknown> =>
      work === 'queries'
        ? pool.query(waitSql)
        : db.once(crypto.randomUUID(), async (tx) => void (await tx.query(waitSql)));
    const calls = Promise.all(Array.from({ length: 8 }, () => run().finally(() => (endedCount += 1))));
    try {
      await expect.poll(countWaiting, patiently).toBe(2);
      // The reservation outlasts the store's connections.
      await admin.query(`select pg_terminate_backend(pid) from pg_stat_activity
        where state = 'idle' and backend_type = 'client backend'`);
      await expect.poll(() => store.load(`k/${work} with ${way}`, 1), patiently).toBeDefined();
      await snapshot?.release();
      await expect.poll(countWaiting, patiently).toBe(3);
      await store.load(`k/${work} with ${way}`, 2);
      expect(endedCount).toBe(0);
    } finally {
      await admin.query('select pg_advisory_unlock(1)');
      await calls;
    }
  });

  test("a wait ends at the pool's timeout, and the application gets every connection once the store has stopped", async () => {
    const pool = openPool(3, 2_000);
    const store = await startStore(postgres({ pool }));
    await expect(pool.query('select nothing')).rejects.toThrow('nothing');
    const first = await pool.connect();
    await expect(pool.query('select')).rejects.toThrow("The application's SQL holds 1 of the pool's 3");
    const others = Promise.all([pool.connect(), pool.connect()]);
    expect(pool.waitingCount).toBe(2);
    await store.stop();
    for (const client of [first, ...(await others)]) client.release();
    expect(() => first.release()).toThrow('already been released');
    expect([pool.totalCount, pool.idleCount]).toEqual([3, 3]);
  });

  test("a repeated call of a callback's `done` doesn't release the connection of its next user", async () => {
    const pool = openPool(1);
    postgres({ pool });
    const done = await new Promise<() => void>((resolve) =>
      pool.connect((_, __, release) => resolve(release)),
    );
    done();
    const next = await pool.connect();
    expect(done).toThrow('already been released');
    next.release();
  });
});
