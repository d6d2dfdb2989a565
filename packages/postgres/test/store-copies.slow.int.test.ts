// The wallets are on a further server, which is copied, restored and replaced by a standby.

import { ClusterManager } from '@actor/cluster';
import { ask, durable, message, protocol, reliable, silentLogger, tell } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { describe, expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { copyDatabaseSql, hasPostgres, PostgresServer } from './server.int.ts';

const patiently = { timeout: 30_000 };
const ids = ['1', '2', '3', '4', '5', '6', '7', '8'];
const Wallet = protocol('wallet', { add: ask<number, number>(), plan: ask<number>(), payOut: tell() });
const wallet = durable(Wallet, {
  state: () => ({ cents: 0 }),
  on: {
    add: (ctx, cents) => (ctx.state.cents += cents),
    plan: (ctx, afterMs) => ctx.remind('pay', { afterMs }, message('payOut')),
    payOut: (ctx) => void (ctx.state.cents += 1_000),
  },
});

function createServer(...options: ConstructorParameters<typeof PostgresServer>): PostgresServer {
  const server = new PostgresServer(...options);
  onTestFinished(() => server.remove());
  return server;
}
const urlOf = (server: PostgresServer, database: string): string =>
  server.connectionString.replace('/postgres?', `/${database}?`);

/** Starts the node `a`, and pays 100 cents into each wallet. */
async function setUp({ isOneDatabase = false } = {}) {
  const further = createServer();
  const main = isOneDatabase ? further : createServer();
  await Promise.all([...new Set([main, further])].map((server) => server.start()));
  await further.execute('create database wallets');
  const fabric = memoryFabric();
  const nodes = new Map<string, ClusterManager>();
  const warnings: string[] = [];
  const warn = (fields: object | string, text = ''): void =>
    void warnings.push(`${text} ${(fields as { err?: Error }).err?.message ?? ''}`);
  const logger = { ...silentLogger, warn, child: () => logger };
  const stopAll = () => Promise.all([...nodes.values()].map((node) => node.stop()));
  onTestFinished(async () => void (await stopAll()));

  /** Starts or restarts a node, and resolves with its reason if it refuses the wallets. */
  async function start(
    name: string,
    connectionString = urlOf(further, 'wallets'),
  ): Promise<string | undefined> {
    await nodes.get(name)?.stop();
    const walletDb = postgres({ connectionString, connectionsMax: 4 });
    const db = isOneDatabase ? walletDb : postgres({ connectionString: main.connectionString });
    const node = new ClusterManager({
      clusterName: 'shop',
      nodeName: name,
      host: name,
      port: 1,
      transport: memory({ fabric }),
      logger,
      discovery: db.discovery,
      consensus: db.consensus,
      askTimeoutMs: 30_000,
    });
    nodes.set(name, node);
    node.entities(wallet, { store: walletDb.state, shards: 4 });
    await node.start();
    const refusal = () => node.health().reasons.find((reason) => reason.includes('this node has'));
    const hasShards = () => node.health().ready && (node.inspect().shards[0]?.owned ?? 0) > 0;
    await expect.poll(() => hasShards() || refusal() !== undefined, patiently).toBe(true);
    return refusal();
  }
  const wallets = () => ids.map((id) => nodes.get('a')!.entities(Wallet).get(id));
  const distinct = async (replies: Promise<number>[]) => [...new Set(await Promise.all(replies))];
  const add = (cents: number) => distinct(wallets().map((one) => reliable(one).ask.add(cents)));
  /** Reads without a write, which would make an entity notice a failover by itself. */
  const balances = () => distinct(wallets().map((one) => one.ask.add(0)));
  /** Restarts the further server, and returns a copy of its files. */
  async function copyFiles(): Promise<PostgresServer> {
    await further.stop();
    const copy = createServer(further, { isBehindBouncer: false });
    await further.start();
    return copy;
  }
  await start('a');
  await add(100);
  return { further, warnings, start, stopAll, wallets, add, balances, copyFiles };
}

describe.skipIf(!hasPostgres)('a further server', () => {
  test('a copy of its files or of its database is refused, and is a restore after a full stop', async () => {
    const { further, start, stopAll, add, copyFiles } = await setUp();
    const clone = await copyFiles();
    await clone.start();
    await clone.execute(...copyDatabaseSql('wallets', 'staging'));
    expect(await add(50)).toEqual([150]);
    expect(await start('b', urlOf(clone, 'wallets'))).toContain('but this node has a copy of it');
    expect(await add(1)).toEqual([151]);
    expect(await start('b', urlOf(clone, 'staging'))).toContain(
      'but this node has a copy of it: the schema "actor" of the database "staging"',
    );
    expect(await start('b', urlOf(further, 'wallets'))).toBeUndefined();
    expect(await add(1)).toEqual([152]);

    await stopAll();
    for (const name of ['a', 'b']) expect(await start(name, urlOf(clone, 'staging'))).toBeUndefined();
    expect(await add(1)).toEqual([101]);
  }, 120_000);

  test('its crash discards nothing, and its failover makes the entities load again', async () => {
    const { further, warnings, start, add, balances, copyFiles } = await setUp();
    await further.stop('SIGQUIT');
    await further.start();
    expect(await start('b')).toBeUndefined();
    expect(warnings.join()).not.toMatch(/copy|lost writes/);

    const standby = await copyFiles();
    expect(await add(50)).toEqual([150]);
    await further.stop('SIGQUIT');
    await standby.takeOver(further);
    expect(await start('c')).toBeUndefined();
    await expect.poll(balances, patiently).toEqual([100]);
    expect(warnings.join()).toContain('a store may have lost writes');
    expect(warnings.join()).not.toContain('this node has a copy');
  }, 120_000);

  test('a reminder fires that a lost write had postponed', async () => {
    const { further, wallets, balances, copyFiles } = await setUp();
    await Promise.all(wallets().map((one) => one.ask.plan(4_000)));
    const standby = await copyFiles();
    await Promise.all(wallets().map((one) => reliable(one).ask.plan(3_600_000)));
    await further.stop('SIGQUIT');
    await standby.takeOver(further);
    await expect.poll(balances, patiently).toEqual([1_100]);
  }, 120_000);
});

describe.skipIf(!hasPostgres)('a single database', () => {
  test('a node on its copy is refused by the nodes that the copy lists', async () => {
    const { start, add, copyFiles } = await setUp({ isOneDatabase: true });
    const clone = await copyFiles();
    await clone.start();
    expect(await start('b', urlOf(clone, 'wallets'))).toContain('but this node has a copy of it');
    expect(await add(1)).toEqual([101]);
  }, 120_000);
});
