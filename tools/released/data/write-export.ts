// Exports the LMDB data of the application `bank`, for the fixture `export.jsonl.br`.

import { join } from 'node:path';
import { ClusterManager } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { exportRecords } from '../../../packages/ops/src/cli/transfer/export-run.ts';
import { readFixture, restoreFiles } from './fixture.ts';
import { hostBank } from './host-bank.ts';
import { writtenMs } from './nodes.ts';
import { waitUntil } from './wait-until.ts';

/** Restores the release's data into the empty directory `dir`, and returns its export. */
export async function exportBank(release: string, dir: string): Promise<string> {
  restoreFiles(readFixture(release, 'lmdb'), dir);
  await using cluster = new ClusterManager({
    clusterName: 'bank',
    nodeName: 'a',
    logger: silentLogger,
    transport: memory({ fabric: memoryFabric() }),
    maintenance: true,
  });
  hostBank(cluster, lmdbStateStore({ dir: join(dir, 'a/states') }), { version: 3, calls: [] });
  await cluster.start();
  await waitUntil('the store opens', () => cluster.exportPage({ limit: 1 }).then(Boolean, () => false));
  let text = '';
  await exportRecords({
    identity: { exportId: release, createdAt: new Date(writtenMs + 180_000).toISOString() },
    fetchPage: (request) => cluster.exportPage(request),
    cancel: (request) => cluster.exportPage(request),
    append: async (lines) => void (text += lines),
    onProgress() {},
  });
  return text;
}
