// A further server fails over, is copied and is restored while nodes of a5a7a689 run. That release binds a type to its
// store, but can't tell the store's copies apart.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterManager } from '@actor/cluster';
import { expect, onTestFinished, test } from 'vitest';
import { hasBouncer } from '../../../packages/postgres/test/bouncer.int.ts';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const patiently = { timeout: 40_000 };
const ids = ['1', '2', '3', '4', '5', '6', '7', '8'];

test.skipIf(!hasPostgres).for([false, true])(
  'a failover blocks neither a deploy from a5a7a689 nor its rollback, and a copy is refused (PgBouncer: %s)',
  { timeout: 300_000 },
  async (isBehindBouncer, { skip }) => {
    if (isBehindBouncer && !hasBouncer()) skip();
    const folder = mkdtempSync(join(tmpdir(), 'store-copies-'));
    const released = await releasedPackages('a5a7a689', folder);
    const [main, further] = [new PostgresServer(), new PostgresServer(undefined, { isBehindBouncer })];
    const servers = [main, further];
    const nodes = new Map<string, { cluster: ClusterManager; add: (cents: number) => Promise<number[]> }>();
    const warnings: string[] = [];
    const stopAll = () => Promise.all([...nodes.values()].map(({ cluster }) => cluster.stop()));
    onTestFinished(async () => {
      await stopAll();
      for (const server of servers.toReversed()) await server.remove();
      rmSync(folder, { recursive: true });
    });
    await Promise.all([main.start(), further.start()]);

    /** Replaces a node, and returns why it refuses the wallets. */
    async function deploy(
      nodeName: string,
      packages: typeof current,
      server = further,
    ): Promise<string | undefined> {
      await nodes.get(nodeName)?.cluster.stop();
      const { ask, durable, protocol, reliable, silentLogger } = packages.core;
      const db = packages.postgres.postgres({ connectionString: main.connectionString, connectionsMax: 4 });
      const warn = (...given: unknown[]) => void warnings.push(String(given.at(-1)));
      const logger: typeof silentLogger = { ...silentLogger, warn, child: () => logger };
      const cluster = new packages.cluster.ClusterManager({
        clusterName: 'shop',
        nodeName,
        host: '127.0.0.1',
        port: 0,
        transport: packages.transportTcp.tcp({ secret: 'a secret of at least thirty-two characters' }),
        logger,
        discovery: db.discovery,
        consensus: db.consensus,
        askTimeoutMs: 30_000,
      });
      const wallet = durable(protocol('wallet', { add: ask<number, number>() }), {
        state: () => ({ cents: 0 }),
        on: { add: (ctx, cents) => (ctx.state.cents += cents) },
      });
      const store = packages.postgres.postgres({
        connectionString: server.connectionString,
        connectionsMax: 4,
      }).state;
      const wallets = cluster.entities(wallet, { store, shards: 6 });
      // Adding nothing without a key writes nothing, so it doesn't make an entity notice a failover.
      const addTo = (id: string, cents: number) =>
        cents === 0 ? wallets.get(id).ask.add(0) : reliable(wallets.get(id)).ask.add(cents);
      const add = async (cents: number) => [...new Set(await Promise.all(ids.map((id) => addTo(id, cents))))];
      nodes.set(nodeName, { cluster, add });
      await cluster.start();
      const refusal = () => cluster.health().reasons.find((reason) => reason.includes('this node has'));
      const hasShards = () => cluster.health().ready && (cluster.inspect().shards[0]?.owned ?? 0) > 0;
      await expect.poll(() => hasShards() || refusal() !== undefined, patiently).toBe(true);
      return refusal();
    }
    const add = (cents: number) => nodes.get('a')?.add(cents);

    let primary = further;
    /** Restarts the primary, and returns a copy of its files. */
    async function copyFiles(): Promise<PostgresServer> {
      await primary.stop();
      const copy = new PostgresServer(primary, { isBehindBouncer: false });
      servers.push(copy);
      await primary.start(`unix_socket_directories=${further.dir}`);
      return copy;
    }
    /** Fails over to a standby that lacks a payment of 50 cents. */
    async function failOver(): Promise<void> {
      const standby = await copyFiles();
      await add(50);
      await primary.stop('SIGQUIT');
      await standby.takeOver(further);
      primary = standby;
    }

    for (const name of ['a', 'b']) await deploy(name, released);
    expect(await add(100)).toEqual([100]);
    expect(await deploy('b', current)).toBeUndefined();

    const clone = await copyFiles();
    await clone.start();
    expect(await deploy('c', current, clone)).toContain('but this node has a copy of it');
    expect(await add(1)).toEqual([101]);
    await nodes.get('c')?.cluster.stop();

    // Only the current node discards its entities. The other one loses them when it is replaced.
    await failOver();
    expect(await deploy('a', released)).toBeUndefined();
    await expect.poll(() => add(0), patiently).toEqual([101]);

    // After a rollback, no node binds the next server.
    expect(await deploy('b', released)).toBeUndefined();
    await failOver();
    for (const name of ['a', 'b']) expect(await deploy(name, current)).toBeUndefined();
    expect(await add(1)).toEqual([102]);
    await failOver();
    await expect.poll(() => add(0), patiently).toEqual([102]);

    const suspicion = 'check that it is not a copy';
    expect(warnings.join()).not.toContain(suspicion);
    await stopAll();
    expect(await deploy('b', released, clone)).toBeUndefined();
    expect(await deploy('a', current, clone)).toBeUndefined();
    expect(await add(1)).toEqual([101]);
    // The released node can't say which copy it has, so the new address is reported.
    expect(warnings.join()).toContain(suspicion);
  },
);
