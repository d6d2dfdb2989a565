// Deploys from the last release without store identities, with a wrong address on the first new node, and rolls back.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterManager } from '@actor/cluster';
import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const patiently = { timeout: 40_000 };
const ids = ['1', '2', '3', '4', '5', '6', '7', '8'];

test.skipIf(!hasPostgres)(
  'the data of 0b41224a is bound to its store during a deploy',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'store-bindings-'));
    const released = await releasedPackages('0b41224a', folder);
    const server = new PostgresServer();
    const nodes = new Map<string, ClusterManager>();
    onTestFinished(async () => {
      await Promise.all([...nodes.values()].map((node) => node.stop()));
      await server.remove();
      rmSync(folder, { recursive: true });
    });
    await server.start();

    let cents = 0;
    /** Replaces a node, pays into each wallet through it, and returns why it refuses the wallets. */
    async function deploy(
      nodeName: string,
      packages: typeof current,
      schema: string,
    ): Promise<string | undefined> {
      await nodes.get(nodeName)?.stop();
      const { ask, durable, protocol, reliable, silentLogger } = packages.core;
      const { connectionString } = server;
      const db = packages.postgres.postgres({ connectionString, connectionsMax: 4 });
      const cluster = new packages.cluster.ClusterManager({
        clusterName: 'shop',
        nodeName,
        host: '127.0.0.1',
        port: 0,
        transport: packages.transportTcp.tcp({ secret: 'a secret of at least thirty-two characters' }),
        logger: silentLogger,
        discovery: db.discovery,
        consensus: db.consensus,
        askTimeoutMs: 30_000,
      });
      nodes.set(nodeName, cluster);
      const wallet = durable(protocol('wallet', { add: ask<void, number>() }), {
        state: () => ({ cents: 0 }),
        on: { add: (ctx) => (ctx.state.cents += 1) },
      });
      const store = packages.postgres.postgres({ connectionString, schema, connectionsMax: 4 }).state;
      const wallets = cluster.entities(wallet, { store, shards: 6 });
      await cluster.start();
      const refusal = () => cluster.health().reasons.find((reason) => reason.includes('The entity type'));
      const hasShards = () => cluster.health().ready && (cluster.inspect().shards[0]?.owned ?? 0) > 0;
      await expect.poll(() => hasShards() || refusal() !== undefined, patiently).toBe(true);
      cents += 1;
      expect(await Promise.all(ids.map((id) => reliable(wallets.get(id)).ask.add()))).toEqual(
        ids.map(() => cents),
      );
      return refusal();
    }

    for (const name of ['a', 'b']) await deploy(name, released, 'wallets');
    expect(await deploy('b', current, 'wrong')).toContain('has run on another store before');
    expect(await deploy('b', current, 'wallets')).toBeUndefined();
    expect(await deploy('c', current, 'wrong')).toContain('is bound to the schema "wallets"');
    for (const name of ['c', 'b']) expect(await deploy(name, released, 'wallets')).toBeUndefined();
    expect(await deploy('a', current, 'wrong')).toContain('has run on another store before');
    for (const name of ['a', 'b', 'c']) expect(await deploy(name, current, 'wallets')).toBeUndefined();
    expect(await deploy('a', current, 'wrong')).toContain('is bound to the schema "wallets"');
  },
  240_000,
);
