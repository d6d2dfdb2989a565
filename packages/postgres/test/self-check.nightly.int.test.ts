// A node gives up its entities if it can't write to the database, but not if it is merely busy.

import { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Client, Pool } from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { isBouncerWanted } from './bouncer.int.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const patiently = { timeout: 40_000 };
const orderSql = 'update tenant set orders = orders + 1';
const Cart = protocol('cart', { where: ask<void, string>(), run: ask<string, string>() });

interface Setup {
  /** Whether the application passes its own pool. */
  readonly hasPool: boolean;
  /** Whether the store's `postgres()` is the one of the consensus. */
  readonly sharesConsensus: boolean;
}

/** Starts three nodes. The store of the node `a` has the role `writer`. */
async function setUp({ hasPool, sharesConsensus }: Setup) {
  const server = new PostgresServer();
  onTestFinished(() => server.remove());
  await server.start();
  const admin = new Client({ connectionString: server.connectionString });
  await admin.connect();
  onTestFinished(() => admin.end());
  await admin.query('create role writer login superuser; create table tenant as select 0 as orders');
  const fabric = memoryFabric();
  const withdrawals: string[] = [];
  const nodes = ['a', 'b', 'c'].map((name) => {
    const connectionString = server.connectionString.replace('shop', name === 'a' ? 'writer' : 'shop');
    const pool = hasPool ? new Pool({ connectionString, max: 3 }) : undefined;
    const db = postgres(pool ? { pool } : { connectionString, connectionsMax: 3 });
    const main = sharesConsensus ? db : postgres({ connectionString: server.connectionString });
    const warn = (_: object | string, text = ''): void =>
      void (text.includes("this node's entities move to other nodes") && withdrawals.push(name));
    const logger = { ...silentLogger, warn, child: () => logger };
    const node = new ClusterManager({
      clusterName: 'shop',
      nodeName: name,
      host: name,
      port: 1,
      transport: memory({ fabric }),
      logger,
      discovery: main.discovery,
      consensus: main.consensus,
      leaseMs: 4_000,
      // The nodes share one event loop, so its load says nothing about one of them.
      rebalanceMinLoad: Infinity,
    });
    onTestFinished(async () => {
      await node.stop();
      await pool?.end();
    });
    const cart = durable(Cart, {
      state: () => ({ count: 0 }),
      on: {
        where: () => name,
        run(ctx, sql) {
          ctx.state.count += 1;
          db.onCommit(ctx, (tx) => tx.query(sql));
          return name;
        },
      },
    });
    node.entities(cart, { store: db.state, shards: 6 });
    return node;
  });
  await Promise.all(nodes.map((node) => node.start()));
  const owned = () => nodes.map((node) => node.inspect().shards[0]?.owned);
  await expect.poll(owned, patiently).toEqual([2, 2, 2]);
  const carts = Array.from({ length: 30 }, (_, id) => nodes[2]!.entities(Cart).get(`${id}`));
  const owners = await Promise.all(carts.map((cart) => cart.ask.where()));
  const cartsOfA = carts.filter((_, at) => owners[at] === 'a').slice(0, 4);
  const runOnA = (sql: string) =>
    Promise.all(cartsOfA.map((cart) => cart.ask.run(sql).catch(() => 'failed')));
  return { admin, withdrawals, runOnA, owned, isReady: () => nodes[0]!.health().ready };
}

describe.skipIf(!hasPostgres)('the self-check of a node on PostgreSQL', { timeout: 120_000 }, () => {
  test.each([
    { load: 'a locked row', sql: orderSql, hasPool: true },
    { load: 'a slow query', sql: 'select pg_sleep(30)', hasPool: false },
  ])('$load that fills the pool makes no node give up', async ({ sql, hasPool }) => {
    const { admin, withdrawals, runOnA, owned } = await setUp({ hasPool, sharesConsensus: true });
    await admin.query('begin; select from tenant for update');
    // Each round lasts until its calls time out, which is longer than a node may fail its probes.
    for (let round = 0; round < 2; round += 1) expect(await runOnA(sql)).toContain('failed');
    expect([withdrawals, owned()]).toEqual([[], [2, 2, 2]]);
    await admin.query('rollback');
    await admin.query("select pg_terminate_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'");
  });

  test.each([
    { parts: 'store and consensus', sharesConsensus: true },
    { parts: 'store', sharesConsensus: false },
  ])(
    'a node with a read-only role for its $parts gives up, and returns afterwards',
    async ({ sharesConsensus }) => {
      const { admin, withdrawals, runOnA, owned, isReady } = await setUp({ hasPool: true, sharesConsensus });
      const endSessions = "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'writer'";
      await admin.query('alter role writer set default_transaction_read_only = on');
      await admin.query(endSessions);
      const worksElsewhere = async () =>
        (await runOnA(orderSql)).every((name) => name === 'b' || name === 'c');
      await expect.poll(worksElsewhere, patiently).toBe(true);
      await expect.poll(() => [withdrawals, isReady()], patiently).toEqual([['a'], false]);
      await admin.query('alter role writer reset default_transaction_read_only');
      // PgBouncer keeps its read-only sessions.
      if (isBouncerWanted) await admin.query(endSessions);
      await expect.poll(owned, patiently).toEqual([2, 2, 2]);
      expect([await runOnA(orderSql), isReady()]).toEqual([expect.not.arrayContaining(['failed']), true]);
    },
  );
});
