// A cluster node with Raft in its own process, using the built packages. It answers each message from the test with its view of the cluster.

import { ClusterManager } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { consul } from '@actor/discovery-consul';
import { fileStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';

const [nodeName, address, dir] = process.argv.slice(2);
if (!address) throw new Error('The address of the test agent is missing.');
const cluster = new ClusterManager({
  clusterName: 'shop',
  nodeName,
  transport: tcp({ secret: 'a secret of these tests' }),
  discovery: consul({ address, ttlMs: 3_000 }),
  consensus: raft({ storage: fileStorage({ dir }) }),
  bootstrapExpect: 3,
  logger: silentLogger,
});
process.on('disconnect', () => process.exit());
await cluster.start();

async function respond(request) {
  if (request === 'stop') {
    await cluster.stop();
    process.exit();
  }
  // Taking a lock commits an entry to the Raft log.
  if (request === 'commit') await (await cluster.lock(nodeName)).release();
  const members = cluster.members().map(({ nodeId }) => nodeId);
  process.send({ members: members.toSorted().join(), leader: cluster.leader() });
}
process.on('message', (request) => void respond(request));
process.send('started');
