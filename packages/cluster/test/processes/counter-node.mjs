// A node with a Raft log in memory and one counter. Its argument has more of its config, and it answers its parent's requests.
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, durable, protocol, reliable, silentLogger } from '@actor/core';
import { memoryStorage, raft, RaftConsensus } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';

const { discovery, ...config } = JSON.parse(process.argv[2]);
const plugin = discovery && (await import(`../../../discovery-${discovery.kind}/dist/index.js`));
const cluster = new ClusterManager({
  clusterName: 'shop',
  logger: silentLogger,
  transport: tcp({ secret: 'correct horse battery staple' }),
  consensus: raft({ storage: memoryStorage() }),
  discovery: plugin?.[discovery.kind](discovery.options),
  ...config,
});
const counter = durable(protocol('counter', { add: ask() }), {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});
const visits = cluster.entities(counter, { store: replicatedState(), shards: 4 }).get('visits');
const requests = {
  health: () => cluster.health(),
  clusterId: () => cluster.plugin(RaftConsensus).clusterId,
  add: () => reliable(visits).ask.add(1, { timeoutMs: 30_000 }),
  stop: () => cluster.stop(),
};
const answer = async (name) => process.send({ value: await requests[name]() });
process.on('message', (name) => void answer(name));
process.on('disconnect', () => process.exit());
process.send({});
await cluster.start();
