// Runs entity types on two PostgreSQL servers: the carts and the consensus on the first, and the stock on the second.

import { join } from 'node:path';
import { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, reliable, silentLogger, tell } from '@actor/core';
import { postgres } from '@actor/postgres';
import { memory, memoryFabric } from '@actor/transport-memory';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { copyDatabaseSql, hasDump, hasPostgres, PostgresServer } from '../../../postgres/test/server.int.ts';
import { run } from '../../src/cli/run.ts';
import { admin } from '../../src/index.ts';
import { createFolder, token } from './shop.int.ts';

const patiently = { timeout: 30_000 };
const counting = { count: ask<void, number>(), add: tell() };
const Audit = protocol('audit', counting);
const Stock = protocol('stock', { ...counting, report: ask() });
const Cart = protocol('cart', { buy: ask() });
const cart = durable(Cart, { on: { buy: (ctx) => ctx.outbox(Stock, ctx.entityId).tell.add() } });
const stock = durable(Stock, {
  state: () => ({ count: 0 }),
  on: {
    add: (ctx) => void (ctx.state.count += 1),
    count: (ctx) => ctx.state.count,
    report: (ctx) => ctx.outbox(Audit, 'all').tell.add(),
  },
});
const audit = durable(Audit, {
  state: () => ({ count: 0 }),
  on: { add: (ctx) => void (ctx.state.count += 1), count: (ctx) => ctx.state.count },
});
const ids = ['1', '2', '3', '4', '5', '6'];
const each = (value: number): number[] => ids.map(() => value);

describe.skipIf(!hasPostgres)('entity types on two servers', () => {
  let one: PostgresServer;
  let two: PostgresServer;
  beforeAll(async () => {
    [one, two] = [new PostgresServer(), new PostgresServer()];
    await Promise.all([one.start(), two.start()]);
  });
  afterAll(() => Promise.all([one.remove(), two.remove()]));

  const urlOf = (server: PostgresServer, database: string): string =>
    `${server.connectionString.replace('/postgres?', `/${database}?`)}&password=hunter2`;
  async function createDatabase(server: PostgresServer, name: string): Promise<string> {
    await server.execute(`create database ${name}`);
    return urlOf(server, name);
  }

  const describeStore = (schema: string, database: string, { connectionString }: PostgresServer): string =>
    `the schema "${schema}" of the database "${database}" at ${new URL(connectionString).searchParams.get('host')}:5432`;

  const fabric = memoryFabric();
  interface Settings {
    readonly main: string;
    readonly stock: string;
    readonly schema?: string;
    readonly maintenance?: boolean;
  }

  /** Starts a node, and waits until it is ready or refuses the stock. */
  async function start(nodeName: string, { main, stock: stockUrl, schema, maintenance }: Settings) {
    const db = postgres({ connectionString: main, connectionsMax: 4 });
    const stockDb =
      stockUrl === main ? db : postgres({ connectionString: stockUrl, schema, connectionsMax: 4 });
    const cluster = new ClusterManager({
      clusterName: 'shop',
      nodeName,
      host: nodeName,
      port: 1,
      transport: memory({ fabric }),
      logger: silentLogger,
      discovery: db.discovery,
      consensus: db.consensus,
      leaseMs: 3_000,
      askTimeoutMs: 30_000,
      maintenance,
    });
    onTestFinished(() => cluster.stop());
    const carts = cluster.entities(cart, { store: db.state, shards: 4 });
    const stocks = cluster.entities(stock, { store: stockDb.state, shards: 4 });
    await cluster.start();
    const endpoint = admin({ port: 0, token });
    await cluster.open(endpoint);
    const refusal = () => cluster.health().reasons.find((reason) => reason.includes('is bound to'));
    await expect.poll(() => cluster.health().ready || refusal() !== undefined, patiently).toBe(true);
    const counts = () => Promise.all(ids.map((id) => reliable(stocks.get(id)).ask.count()));
    return {
      cluster,
      db,
      stocks,
      refusal,
      counts,
      buy: () => Promise.all(ids.map((id) => reliable(carts.get(id)).ask.buy())),
      expectCounts: (count: number) => expect.poll(counts, patiently).toEqual(each(count)),
      async ops(...args: string[]) {
        let output = '';
        const print = (text: string): void => void (output += text);
        const env = { ACTOR_OPS_URL: endpoint.url, ACTOR_OPS_TOKEN: token };
        const { signal } = new AbortController();
        const code = await run(args, { env, signal, screen: undefined, print, printError: print });
        return { code, output };
      },
    };
  }

  async function startShop(name: string) {
    const settings = { main: await createDatabase(one, name), stock: await createDatabase(two, name) };
    const a = await start('a', settings);
    await a.buy();
    await a.expectCounts(1);
    return { settings, a };
  }

  test('each message between the servers arrives once, while a node leaves and both servers crash', async () => {
    const { settings, a } = await startShop('messages');
    const b = await start('b', settings);
    for (const server of [two, one]) {
      const buying = Promise.all([a.buy(), a.buy(), server === one && b.cluster.stop()]);
      await server.stop('SIGQUIT');
      await server.start();
      await buying;
    }
    await a.expectCounts(5);
    expect(await a.stocks.count()).toBe(ids.length);
    expect((await a.cluster.exportPage({})).isConsistent).toBe(false);
  });

  test('a node with another server or schema refuses the type, and says why without a password', async () => {
    const { settings, a } = await startShop('wrong');
    for (const [changes, schema, server] of [
      [{ stock: settings.main }, 'actor', one],
      [{ schema: 'other' }, 'other', two],
    ] as const) {
      const b = await start('b', { ...settings, ...changes });
      expect(b.refusal()).toContain(`is bound to ${describeStore('actor', 'wrong', two)}`);
      expect(b.refusal()).toContain(`but this node has ${describeStore(schema, 'wrong', server)}`);
      expect(JSON.stringify(b.cluster.inspect())).not.toContain('hunter2');
      expect((await b.ops('status')).output).toContain('The entity type "stock" is bound to');
      expect(await b.counts()).toEqual(each(1));
      expect(await b.stocks.count()).toBe(ids.length);
      await b.cluster.stop();
    }
    const b = await start('b', settings);
    await b.buy();
    await a.expectCounts(2);
    expect(b.refusal()).toBeUndefined();
  });

  async function restore(server: PostgresServer, from: string, to: string): Promise<string> {
    if (hasDump) {
      server.run('pg_dump', '--format=custom', '--file=shop.dump', from);
      await createDatabase(server, to);
      server.run('pg_restore', '--exit-on-error', `--dbname=${to}`, 'shop.dump');
    } else await server.execute(...copyDatabaseSql(from, to));
    return urlOf(server, to);
  }

  test('a restored store is accepted under another address, with or without its consensus', async () => {
    const { settings, a } = await startShop('saved');
    await a.cluster.stop();
    const [stockCopy, mainCopy] = [await restore(two, 'saved', 'copy'), await restore(one, 'saved', 'copy')];
    let count = 1;
    // The consensus is the running one, its restored copy, and a new one.
    for (const main of [settings.main, mainCopy, await createDatabase(one, 'new_main')]) {
      const node = await start('a', { main, stock: stockCopy });
      expect(node.refusal()).toBeUndefined();
      await node.expectCounts(count);
      // The first round ends the pause of the further server's copy, and the second that of the main one.
      expect(await node.cluster.resume()).toEqual({ wasPaused: count < 3, pending: [] });
      await node.buy();
      await node.expectCounts((count += 1));
      await node.cluster.stop();
    }
  });

  test('one type moves to the other server, with a message that waits in its outbox', async () => {
    const main = await createDatabase(one, 'moved');
    const [before, after] = [
      { main, stock: main },
      { main, stock: await createDatabase(two, 'moved') },
    ];
    const file = join(createFolder(), 'stock.jsonl');
    let a = await start('a', before);
    await a.buy();
    await a.expectCounts(1);
    await a.stocks.get('1').ask.report();
    const restart = async (settings: Settings): Promise<void> => {
      await a.cluster.stop();
      a = await start('a', settings);
    };
    await restart({ ...before, maintenance: true });
    expect(await a.ops('export', file, '--type', 'stock')).toMatchObject({ code: 0 });
    await restart(after);
    expect(a.refusal()).toContain('ACTOR_MAINTENANCE=1');
    await restart({ ...after, maintenance: true });
    expect(await a.ops('import', file, '--type', 'stock', '--messages', 'skip')).toMatchObject({ code: 0 });
    await restart(after);
    await a.buy();
    await a.expectCounts(2);
    const audits = a.cluster.entities(audit, { store: a.db.state, shards: 1 });
    await a.stocks.get('1').ask.report();
    await expect.poll(() => audits.get('all').ask.count(), patiently).toBe(2);
    expect((await start('b', before)).refusal()).toContain(
      `is bound to ${describeStore('actor', 'moved', two)}`,
    );
  });

  // This test comes last, because it replaces the second server.
  test('after a failover of the second server that loses writes, an entity reloads at its next write', async () => {
    const { settings, a } = await startShop('failed');
    await two.stop();
    const standby = new PostgresServer(two);
    onTestFinished(() => standby.remove());
    await two.start();
    await Promise.all(ids.map((id) => reliable(a.stocks.get(id)).tell.add()));
    await a.expectCounts(2);
    await two.stop('SIGQUIT');
    await standby.takeOver(two);
    await Promise.all(ids.map((id) => reliable(a.stocks.get(id)).tell.add()));
    await a.expectCounts(2);
    expect((await start('b', settings)).refusal()).toBeUndefined();
  });
});
