// Tests which copies of a database start paused, and how the pause ends.

import { ClusterManager } from '@actor/cluster';
import { ask, durable, message, protocol, silentLogger, systemRuntime, tell } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';

import { postgres } from '../src/index.ts';
import { fixtures, OldDatabase } from './old-database.int.ts';
import { copyDatabaseSql, hasDump, hasPostgres, PostgresServer } from './server.int.ts';

const Shop = protocol('shop', { order: ask(), pay: tell<string>(), look: ask() });
const patiently = { timeout: 30_000 };
const restored = 'select actor.restored()';

async function sql(connectionString: string, text: string): Promise<void> {
  const client = new Client({ connectionString });
  await client.connect();
  await client.query(text);
  await client.end();
}

const urlOf = (server: PostgresServer, database: string): string =>
  server.connectionString.replace('/postgres?', `/${database}?`);

interface NodeOptions {
  readonly nodeName?: string;
  readonly clusterName?: string;
  readonly fabric?: ReturnType<typeof memoryFabric>;
  readonly hasConsensus?: boolean;
  readonly startPaused?: boolean;
}

/** Starts a node, and waits until its store is open. */
async function start(connectionString: string, options: NodeOptions = {}) {
  const { fabric = memoryFabric(), hasConsensus = true, nodeName = 'a', ...config } = options;
  const db = postgres({ connectionString });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName,
    host: nodeName,
    transport: memory({ fabric }),
    logger: silentLogger,
    ...(hasConsensus && { discovery: db.discovery, consensus: db.consensus, leaseMs: 2_000 }),
    ...config,
  });
  onTestFinished(() => cluster.stop());
  const payments: string[] = [];
  const shop = durable(Shop, {
    state: () => ({}),
    on: {
      order(ctx) {
        ctx.outbox(Shop, 'bank').tell.pay('outbox');
        ctx.remind('pay', { afterMs: 1 }, message('pay', 'reminder'));
      },
      pay: (_, why) => void payments.push(why),
      look() {},
    },
  });
  const shops = cluster.entities(shop, {
    store: db.state,
    shards: 2,
    ...(!hasConsensus && ({ exclusive: false } as const)),
  });
  await cluster.start();
  for (const id of ['7', 'bank']) await shops.get(id).ask.look(undefined, { timeoutMs: 30_000 });
  return { cluster, shops, payments };
}

async function startsPaused(connectionString: string, options?: NodeOptions): Promise<boolean> {
  const { cluster } = await start(connectionString, options);
  const isPaused = cluster.isPaused();
  await cluster.stop();
  return isPaused;
}

describe.skipIf(!hasPostgres)('a restored database', () => {
  let server: PostgresServer;
  let copyCount = 0;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
  });
  afterAll(() => server.remove());

  /** Returns a database in which a message and a reminder are due. */
  async function createShop(options?: NodeOptions): Promise<string> {
    const name = `shop_${(copyCount += 1)}`;
    await server.execute(`create database ${name}`);
    const { cluster, shops } = await start(urlOf(server, name), { ...options, startPaused: true });
    await shops.get('7').ask.order();
    await cluster.stop();
    return name;
  }

  async function copy(name: string): Promise<string> {
    await server.execute(...copyDatabaseSql(name, `${name}_copy`));
    return urlOf(server, `${name}_copy`);
  }

  test.each([true, false])(
    'holds its work through restarts until resume (consensus: %s)',
    async (hasConsensus) => {
      const url = await copy(await createShop({ hasConsensus }));
      const first = await start(url, { hasConsensus });
      await first.cluster.stop();
      const { cluster, payments } = await start(url, { hasConsensus });
      expect([cluster.isPaused(), ...first.payments, ...payments]).toEqual([true]);
      expect(cluster.health().warnings?.join()).toContain('its database was restored or copied');
      expect(await cluster.resume()).toEqual({ wasPaused: true, pending: [] });
      await expect.poll(() => payments.toSorted(), patiently).toEqual(['outbox', 'reminder']);
      await cluster.stop();
      expect(await startsPaused(url, { hasConsensus })).toBe(false);
    },
  );

  test('pauses every node, and one resume ends that, also beside startPaused', async () => {
    const [url, fabric] = [await copy(await createShop()), memoryFabric()];
    const a = await start(url, { fabric });
    const b = await start(url, { fabric, nodeName: 'b' });
    expect([a.cluster.isPaused(), b.cluster.isPaused()]).toEqual([true, true]);
    const c = await start(url, { fabric, nodeName: 'c', startPaused: true });
    await expect.poll(() => b.cluster.members().length, patiently).toBe(3);
    expect(await b.cluster.resume()).toEqual({ wasPaused: true, pending: [] });
    expect([a, b, c].map(({ cluster }) => cluster.isPaused())).toEqual([false, false, false]);
  });

  test.each([true, false])('is paused in place by restored() (consensus: %s)', async (hasConsensus) => {
    const url = urlOf(server, await createShop({ hasConsensus }));
    expect(await startsPaused(url, { hasConsensus })).toBe(false);
    await sql(url, restored);
    expect(await startsPaused(url, { hasConsensus })).toBe(true);
  });

  test('pauses each cluster of its schema separately, and no new one', async () => {
    const name = await createShop();
    await startsPaused(urlOf(server, name), { clusterName: 'other' });
    const url = await copy(name);
    await (await start(url)).cluster.resume();
    expect(await startsPaused(url, { clusterName: 'other' })).toBe(true);
    expect(await startsPaused(url, { clusterName: 'new' })).toBe(false);
  });

  test.skipIf(!hasDump)('is paused after pg_restore into the same database', async () => {
    const name = await createShop();
    server.run('pg_dump', '--format=custom', '--file=shop.dump', name);
    await sql(urlOf(server, name), 'drop schema actor cascade');
    server.run('pg_restore', '--exit-on-error', `--dbname=${name}`, 'shop.dump');
    expect(await startsPaused(urlOf(server, name))).toBe(true);
  });

  test('is paused on another server that repeats its OIDs, unless that is a major upgrade', async () => {
    const url = urlOf(server, await createShop());
    await sql(url, `update actor.cluster_origin set server = '1'`);
    expect(await startsPaused(url)).toBe(true);
    await sql(url, 'update actor.cluster_origin set major = major - 1');
    expect(await startsPaused(url)).toBe(false);
    // The origin has followed the upgrade, so the next server is noticed again.
    await sql(url, `update actor.cluster_origin set server = '1'`);
    expect(await startsPaused(url)).toBe(true);
  });

  test('is checked without a write, so a store opens on a read-only database', async () => {
    const name = await createShop();
    await sql(server.connectionString, `alter database ${name} set default_transaction_read_only = on`);
    const checkRestore = vi.fn(async (pause) => pause.isHeld());
    const context = { clusterName: 'shop', runtime: systemRuntime(), logger: silentLogger, checkRestore };
    await using store = postgres({ connectionString: urlOf(server, name) }).state(context as never);
    await store.start();
    expect(checkRestore).toHaveResolvedWith(false);
  });

  test('is not assumed after a failover', async () => {
    const primary = new PostgresServer();
    onTestFinished(() => primary.remove());
    await primary.start();
    await startsPaused(primary.connectionString);
    await primary.stop();
    const standby = new PostgresServer(primary);
    onTestFinished(() => standby.remove());
    await standby.takeOver(primary);
    expect(await startsPaused(primary.connectionString)).toBe(false);
  });

  const inPlace = 'update actor.cluster_head set server = actor.server_history()';
  test.each([
    [true, 'a dump', 22, 'select'],
    [true, 'a dump', 10, 'select'],
    [true, 'a physical copy after restored()', 22, `${inPlace}; ${restored}`],
    [true, 'a physical copy after restored()', 10, `${inPlace}; ${restored}`],
    [false, 'the original', 22, inPlace],
    [false, 'the original', 10, inPlace],
    [false, 'the original', 3, inPlace],
  ] as const)(
    'of an earlier release is paused (%s) if it is %s of schema %i',
    async (isPaused, _, version, text) => {
      const database = await OldDatabase.restore(server, fixtures[version]);
      await database.sql(text);
      await database.convert();
      expect(await database.sql(`select actor.is_restored('bank')`)).toEqual([{ is_restored: isPaused }]);
    },
  );
});
