// The store's ping shows whether this node can write, however busy its connections are.

import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';

import { silentLogger, type StateStore, systemRuntime } from '@actor/core';
import { Client, Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { postgres, type Postgres } from '../src/index.ts';
import { isBouncerWanted } from './bouncer.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const patiently = { timeout: 20_000 };

async function startStore(
  db: Postgres,
  { hasConsensus = true } = {},
): Promise<StateStore & { readonly ping: () => Promise<void> }> {
  const replicate = hasConsensus ? () => {} : undefined;
  const store = db.state({
    runtime: systemRuntime(),
    clusterName: 'test',
    logger: silentLogger,
    replicate,
  } as never);
  await store.start();
  onTestFinished(() => store.stop());
  return store as never;
}

/** Resolves with the message of the ping's error, or with 'ok'. */
const outcomeOf = (store: StateStore): Promise<string | undefined> =>
  Promise.resolve(store.ping?.().then(() => 'ok')).catch((error: Error) => error.message);

describe.skipIf(!hasPostgres)('the ping of the store', () => {
  let server: PostgresServer;
  let admin: Client;
  const urlOf = (role: string): string => server.connectionString.replace('user=shop', `user=${role}`);
  const countSessions = async (condition: string): Promise<number> =>
    (await admin.query(`select from pg_stat_activity where ${condition}`)).rows.length;
  const endSessions = async (role: string): Promise<void> => {
    await admin.query('select pg_terminate_backend(pid) from pg_stat_activity where usename = $1', [role]);
    await expect.poll(() => countSessions(`usename = '${role}'`), patiently).toBe(0);
  };
  function createPool(max: number, connectionString = server.connectionString): Pool {
    const pool = new Pool({ connectionString, max });
    onTestFinished(() => pool.end());
    return pool;
  }

  /** Sends more transactions than the application may have connections, which all wait for a lock. Returns how many have ended. */
  async function fillPool(db: Postgres, connections: number): Promise<() => number> {
    await admin.query('select pg_advisory_lock(1)');
    let endedCount = 0;
    const calls = Array.from({ length: connections + 2 }, () =>
      db
        .once(crypto.randomUUID(), async (tx) => void (await tx.query('select pg_advisory_xact_lock(1)')))
        .finally(() => (endedCount += 1)),
    );
    onTestFinished(async () => {
      await admin.query('select pg_advisory_unlock(1)');
      await Promise.all(calls);
    });
    await expect.poll(() => countSessions("wait_event = 'advisory'"), patiently).toBe(connections);
    return () => endedCount;
  }

  /** Makes a load hold the store's own connection, until the returned function is called. */
  async function blockStore(store: StateStore): Promise<() => Promise<unknown>> {
    await admin.query('begin; lock table actor.entity');
    const load = store.load('k/blocked', 1);
    const countBlocked = async () =>
      (await admin.query("select from pg_locks where not granted and locktype = 'relation'")).rowCount;
    await expect.poll(countBlocked, patiently).toBe(1);
    return () => Promise.all([admin.query('rollback'), load]);
  }

  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    await server.execute('create role writer login superuser', 'create role clerk login');
    admin = new Client({ connectionString: server.connectionString });
    await admin.connect();
  });
  afterAll(async () => {
    await admin.end();
    await server.remove();
  });

  test.each(['a connection string', 'a pool'])(
    'waits behind no statement, and stays within the limit of connections, with %s',
    async (way) => {
      const connectionString = urlOf('writer');
      await endSessions('writer');
      const db = postgres(
        way === 'a pool'
          ? { pool: createPool(3, connectionString) }
          : { connectionString, connectionsMax: 3 },
      );
      const store = await startStore(db);
      const endedCount = await fillPool(db, 1);
      const unblock = await blockStore(store);
      await Promise.all(Array.from({ length: 50 }, () => store.ping()));
      await store.ping();
      expect([endedCount(), await countSessions("usename = 'writer'")]).toEqual([0, 3]);
      await unblock();
    },
  );

  test('the stores of one pool hold one connection together, and return it when the last one stops', async () => {
    const pool = createPool(2);
    const [first, second] = [
      await startStore(postgres({ pool })),
      await startStore(postgres({ pool, schema: 'second' })),
    ];
    const heldCount = () => pool.totalCount - pool.idleCount;
    await Promise.all([first.ping(), second.ping()]);
    await first.stop();
    await expect.poll(heldCount).toBe(1);
    await second.stop();
    expect(heldCount()).toBe(0);
  });

  test('holds no connection of a pool that has only one', async () => {
    const store = await startStore(postgres({ pool: createPool(1) }));
    await store.ping();
    expect((await store.load('k/single', 1)).value).toBeUndefined();
  });

  test('holds no connection of a pool on a node without a consensus, which never pings', async () => {
    const pool = createPool(2);
    const db = postgres({ pool });
    await startStore(db, { hasConsensus: false });
    await db.once('alone', async () => {});
    expect(pool.idleCount).toBe(pool.totalCount);
  });

  // PgBouncer keeps the client's connection when the server ends a session.
  test.skipIf(isBouncerWanted)('replaces a lost connection of a pool before the pool fills up', async () => {
    const pool = createPool(3, urlOf('writer'));
    const db = postgres({ pool });
    const store = await startStore(db);
    await endSessions('writer');
    await expect.poll(() => pool.totalCount).toBe(0);
    await expect.poll(() => pool.totalCount - pool.idleCount, patiently).toBe(1);
    const endedCount = await fillPool(db, 1);
    const unblock = await blockStore(store);
    await store.ping();
    expect(endedCount()).toBe(0);
    await unblock();
  });

  test('fails while the role is read-only, and passes once writes work again', async () => {
    const store = await startStore(postgres({ connectionString: urlOf('writer') }));
    await admin.query('alter role writer set default_transaction_read_only = on');
    await endSessions('writer');
    await expect.poll(() => outcomeOf(store), patiently).toContain('default_transaction_read_only is on');
    // Reads leave read-only connections in the pool.
    await Promise.all([1, 2, 3, 4].map(async () => store.identify?.()));
    await admin.query('alter role writer reset default_transaction_read_only');
    // PgBouncer keeps its read-only sessions.
    if (isBouncerWanted) await endSessions('writer');
    // A ping doesn't wait for the pool, so it can pass before the pings have closed all read-only connections.
    const [{ now }] = (await admin.query('select now()::text')).rows;
    const isStale = `usename = 'writer' and backend_start < '${now}'`;
    await expect
      .poll(async () => [await outcomeOf(store), await countSessions(isStale)], patiently)
      .toEqual(['ok', 0]);
    await store.load('k/recovered', 1);
  });

  test.skipIf(isBouncerWanted).each([
    ['set default_transaction_read_only = on', 'reset all', 'default_transaction_read_only is on'],
    ['nologin', 'login', 'is not permitted to log in'],
  ])('fails if only new connections are affected by "alter role %s"', async (fault, fix, message) => {
    const pool = createPool(2, urlOf('writer'));
    const store = await startStore(postgres({ pool }));
    await store.ping();
    const pooled = await pool.connect();
    await admin.query(`alter role writer ${fault}`);
    pooled.release(true);
    await expect.poll(() => outcomeOf(store), patiently).toContain(message);
    expect(await outcomeOf(store)).toContain(message);
    await admin.query(`alter role writer ${fix}`);
    expect(await outcomeOf(store)).toBe('ok');
  });

  test.each([
    ['are closed', 'a connection string'],
    ['are closed', 'a pool'],
    ['hang', 'a connection string'],
    ['hang', 'a pool'],
  ])('does not pass while new connections %s and only its own is left, with %s', async (fault, way) => {
    const sockets: Socket[] = [];
    let isBroken = false;
    const proxy = createServer((client) => {
      sockets.push(client.on('error', () => {}));
      if (!isBroken) {
        const upstream = connect(`${server.dir}/.s.PGSQL.5432`).on('error', () => {});
        // Without its client, the socket would stop reading, and so never notice that the server has closed it.
        client.on('close', () => upstream.destroy());
        client.pipe(upstream).pipe(client);
      } else if (fault === 'are closed') client.resume().end();
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxy.close());
    const connectionString = `postgres://writer@127.0.0.1:${(proxy.address() as { port: number }).port}/postgres`;
    await endSessions('writer');
    const db = postgres(
      way === 'a pool' ? { pool: createPool(2, connectionString) } : { connectionString, connectionsMax: 2 },
    );
    const store = await startStore(db);
    await store.ping();
    const workingCount = sockets.length;
    // The pool has one connection besides that of the pings.
    const losing = db.once(crypto.randomUUID(), async (tx) => {
      isBroken = true;
      await tx.query('select pg_terminate_backend(pg_backend_pid())');
    });
    await expect(losing).rejects.toThrow('terminating connection');
    const outcome = await Promise.race([outcomeOf(store), setTimeout(1_000, 'late')]);
    isBroken = false;
    for (const socket of sockets.slice(workingCount)) socket.destroy();
    expect(outcome).toContain(fault === 'hang' ? 'late' : 'Connection terminated');
    await expect.poll(() => outcomeOf(store), patiently).toBe('ok');
  });

  test('fails if the role may not write', async () => {
    await startStore(postgres({ connectionString: server.connectionString }));
    await admin.query(
      'grant usage on schema actor to clerk; grant all on all tables in schema actor to clerk',
    );
    const store = await startStore(postgres({ connectionString: urlOf('clerk') }));
    await store.ping();
    await admin.query('revoke update on actor.entity from clerk');
    expect(await outcomeOf(store)).toContain('may not update the table "entity"');
  });

  test('fails on a standby', async () => {
    const own = new PostgresServer();
    onTestFinished(() => own.remove());
    await own.start();
    const store = await startStore(postgres({ connectionString: own.connectionString }));
    await own.stop();
    await own.startAsStandby();
    await expect.poll(() => outcomeOf(store), patiently).toContain('the server is a read-only standby');
  });

  test('sends one statement for all pings while the server is silent, and then replaces the connection', async () => {
    const sockets: Socket[] = [];
    let silencedCount = 0;
    let lostStatementCount = 0;
    const proxy = createServer((client) => {
      const upstream = connect(`${server.dir}/.s.PGSQL.5432`);
      const index = sockets.push(client, upstream);
      for (const socket of [client, upstream]) socket.on('error', () => {});
      upstream.pipe(client);
      client.on('data', (bytes) => {
        if (index > silencedCount) upstream.write(bytes);
        else if (bytes.includes('may_write')) lostStatementCount += 1;
      });
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    const { port } = proxy.address() as { port: number };
    const store = await startStore(
      postgres({ connectionString: `postgres://shop@127.0.0.1:${port}/postgres` }),
    );
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
      proxy.close();
    });
    await store.ping();
    silencedCount = sockets.length;
    const outcomes = await Promise.all(Array.from({ length: 50 }, () => outcomeOf(store)));
    expect([...new Set(outcomes)]).toEqual([expect.stringContaining('no response within')]);
    // The other statement went through the pool.
    expect(lostStatementCount).toBeLessThanOrEqual(2);
    await store.ping();
  });
});
