import { silentLogger, systemRuntime } from '@actor/core';
import {
  realTime,
  type StateIndexFixture,
  stateIndexSuite,
  stateItemsSuite,
  stateQueueSuite,
  stateSnapshotSuite,
} from '@actor/core/testkit';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { EarlierReleaseStore, withoutRows } from './earlier.int.ts';
import { commitWith } from './entity-transaction.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const runtime = systemRuntime();

describe.skipIf(!hasPostgres)('state conformance', () => {
  let server: PostgresServer;
  let pool: Pool;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    pool = new Pool({ connectionString: server.connectionString });
    // The server may stop before a connection has finished closing.
    pool.on('error', () => {});
  });
  afterAll(async () => {
    await pool.end();
    await server.remove();
  });

  test('a snapshot outlasts the transaction_timeout of its connection', async ({ skip }) => {
    const { rowCount } = await pool.query("select from pg_settings where name = 'transaction_timeout'");
    if (rowCount === 0) skip();
    const context = { runtime, clusterName: 'timeouts', logger: silentLogger } as never;
    const limited = new Pool({ connectionString: server.connectionString });
    await using store = postgres({ pool: limited }).state(context);
    await store.start();
    limited.once('acquire', (client) => void client.query('set transaction_timeout = 2000'));
    const snapshot = await store.snapshot?.();
    await pool.query('select pg_sleep(2.1)');
    expect((await snapshot?.read('k/1'))?.fence.version).toBe(0);
    await snapshot?.release();
    await store.stop();
    await limited.end();
  });

  test('snapshots leave half of a pool to the entities, and a small pool has none', async () => {
    const context = { runtime, clusterName: 'snapshots', logger: silentLogger } as never;
    const { connectionString } = server;
    await using store = postgres({ connectionString }).state(context);
    await store.start();
    const [first] = [await store.snapshot?.(), await store.snapshot?.()];
    await expect(store.snapshot?.()).rejects.toMatchObject({ code: 'ACTOR_STORAGE_UNAVAILABLE' });
    await store.load('k/1', 1);
    await store.save('k/1', Buffer.from('1'), { epoch: 1, version: 1 });
    const terminate =
      "select pg_terminate_backend(pid) from pg_stat_activity where state = 'idle in transaction'";
    await expect.poll(async () => (await pool.query(terminate)).rowCount).toBe(0);
    await expect(first?.read('k/1')).rejects.toMatchObject({ outcome: 'none' });
    await first?.release();
    expect((await (await store.snapshot?.())?.read('k/1'))?.fence.version).toBe(1);

    const small = new Pool({ connectionString, max: 2 });
    for (const options of [{ pool: small }, { connectionString, connectionsMax: 2 }]) {
      await using other = postgres(options).state(context);
      await other.start();
      expect(await other.snapshot?.()).toBeUndefined();
    }
    await small.end();
  });

  // Each case uses its own cluster name in the same tables, which also tests isolation between clusters.
  let made = 0;
  const fixture = async (isActive: () => boolean): Promise<StateIndexFixture> => {
    const clusterName = `cluster-${(made += 1)}`;
    const context = { runtime, clusterName, logger: silentLogger, clusterVersion: { isActive } } as never;
    let db = postgres({ connectionString: server.connectionString, valueMaxBytes: 100_000 });
    return {
      ...realTime(runtime),
      make: () => db.state(context),
      close: async () => {},
      transact: (work) => commitWith(db, work),
      async writeAsEarlier(key) {
        db = postgres({ connectionString: server.connectionString, schema: 'earlier' });
        await using store = db.state(context);
        await store.start();
        await pool.query(withoutRows('earlier'));
        await new EarlierReleaseStore(pool, 'earlier', clusterName).write(key, ['save']);
      },
    };
  };
  // Nodes learn of an upgrade at different times, so a write can find either form of a row.
  let asked = 0;
  describe.each([
    ['index, in version 8', stateIndexSuite, 0],
    ['index', stateIndexSuite, 7],
    ['index, during an upgrade', stateIndexSuite, 4],
    ['queue', stateQueueSuite, 7],
    ['items', stateItemsSuite, 7],
    ['snapshot', stateSnapshotSuite, 4],
  ] as const)('%s', (_, suiteOf, upgradedOfSeven) => {
    const isActive = () => (asked += 1) % 7 < upgradedOfSeven;
    const cases = suiteOf(() => fixture(isActive)).filter(({ requires }) => requires !== 'bounded');
    for (const c of cases) test(c.name, () => c.run());
  });
});
