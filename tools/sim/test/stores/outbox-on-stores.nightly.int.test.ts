// Tests the guarantees of the outbox with 1,000 failing senders and a full backlog, on the stores that need real I/O.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterManager } from '@actor/cluster';
import { silentLogger, type StateStoreFactory } from '@actor/core';
import { postgres } from '@actor/postgres';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { onTestFinished, test } from 'vitest';
import { checkCrowd, defineHub, Hub, Spoke, spoke } from '../../../../packages/cluster/test/outbox/crowd.ts';
import { hasPostgres, PostgresServer } from '../../../../packages/postgres/test/server.int.ts';

const timeoutMs = 900_000;

async function checkStore(createStore: () => StateStoreFactory): Promise<void> {
  const start = async (isBroken: boolean): Promise<ClusterManager> => {
    const transport = memory({ fabric: memoryFabric() });
    const cluster = new ClusterManager({
      enableConsensus: false,
      clusterName: 'crowd',
      nodeName: 'one',
      transport,
      logger: silentLogger,
    });
    const options = { store: createStore(), stateLoss: 'accepted', shards: 2 } as const;
    cluster.entities(spoke, options);
    cluster.entities(
      defineHub(() => isBroken),
      options,
    );
    await cluster.start();
    return cluster;
  };
  let node = await start(true);
  onTestFinished(() => node.stop());
  await checkCrowd({
    hub: () => node.entities(Hub).get('one'),
    spoke: (id) => node.entities(Spoke).get(id),
    sleep,
    deliveryMaxMs: 120_000,
    async deployFix() {
      await node.stop();
      node = await start(false);
    },
  });
}

test(
  'failing senders cost only themselves on LMDB',
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'crowd-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    await checkStore(() => lmdbStateStore({ dir }));
  },
  timeoutMs,
);

test.skipIf(!hasPostgres)(
  'failing senders cost only themselves on PostgreSQL',
  async () => {
    const server = new PostgresServer();
    onTestFinished(() => server.remove());
    await server.start();
    await checkStore(() => postgres({ connectionString: server.connectionString }).state);
  },
  timeoutMs,
);
