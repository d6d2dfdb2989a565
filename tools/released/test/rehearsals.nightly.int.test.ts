// Has each release export its stored data, and rehearses today's packages on that file.

import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterManager } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { rehearse, testCluster } from '@actor/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { exportRecords } from '../../../packages/ops/src/cli/transfer/export-run.ts';
import { type Environment, install } from '../data/application.ts';
import { installBookings } from '../data/bookings.ts';
import { readFixture, releasesWithData, restoreFiles } from '../data/fixture.ts';
import { installMeters } from '../data/meters.ts';
import { writtenMs } from '../data/nodes.ts';
import { installOrders } from '../data/orders.ts';
import { installPurchases } from '../data/purchases.ts';
import { installTrips } from '../data/trips.ts';
import { installWallets } from '../data/wallets.ts';
import { releasedPackages, runsTonight } from '../programs.mjs';

const parts = [install, installOrders, installPurchases, installMeters, installTrips, installBookings];

async function exportWith(release: string, types: readonly string[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'rehearsals-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  restoreFiles(readFixture(release, 'lmdb'), folder);
  const { core, cluster, storageLmdb, transportMemory } = await releasedPackages(release, folder);
  const transport = transportMemory.memory({ fabric: transportMemory.memoryFabric() });
  const node = new cluster.ClusterManager({
    clusterName: 'bank',
    nodeName: 'a',
    logger: core.silentLogger,
    transport,
    maintenance: true,
  });
  onTestFinished(() => node.stop());
  const store = storageLmdb.lmdbStateStore({ dir: join(folder, 'a/states') });
  // An export runs no application code, so the names of the types are enough.
  for (const type of types)
    node.entities(core.actor(core.protocol(type, {}), { on: {} }), {
      store,
      shards: 4,
      stateLoss: 'accepted',
    });
  await node.start();
  await expect.poll(() => node.exportPage({ limit: 1 }), { timeout: 60_000 }).toBeDefined();
  const file = join(folder, 'bank.jsonl');
  await exportRecords({
    identity: { exportId: release, createdAt: new Date(writtenMs + 180_000).toISOString() },
    fetchPage: (request) => node.exportPage(request),
    cancel: (request) => node.exportPage(request),
    append: async (text) => appendFileSync(file, text),
    onProgress: () => {},
  });
  return file;
}

// Release 7561df54 has no export.
test.each(releasesWithData('lmdb').filter((one) => one !== '7561df54' && runsTonight(one)))(
  'the export of release %s is rehearsed',
  async (release) => {
    const environment: Environment = { version: 3, calls: [] };
    const host = (cluster: ClusterManager, store: StateStoreFactory): ClusterManager => {
      for (const part of parts) part(cluster, store, environment);
      installWallets(cluster, store, environment, store);
      return cluster;
    };
    let types: readonly string[] = [];
    await testCluster(
      { host, nodes: 1 },
      ({ app }) => (types = app.inspect().entities.map(({ kind }) => kind)),
    );
    const { tried } = await rehearse({ host, file: await exportWith(release, types) });
    expect(tried.runs).toBeGreaterThan(20);
    expect(environment.calls.map(({ name }) => name)).toEqual(
      expect.arrayContaining(['running work', 'sleeping work', 'queued print']),
    );
  },
);
