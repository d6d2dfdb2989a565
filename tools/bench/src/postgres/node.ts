// Starts a single-node cluster, so that the measurements include the database but no remote calls.
import { ClusterManager } from '@actor/cluster';
import { type Runtime, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';

export async function startSingleNode(runtime?: Runtime): Promise<ClusterManager> {
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'a',
    transport,
    enableConsensus: false,
    logger: silentLogger,
    runtime,
  });
  await cluster.start();
  return cluster;
}
