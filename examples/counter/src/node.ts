// The entry point of one node, which joins the cluster, hosts counters and executes the demo's commands.
// Arguments: the node name, the data directory, the port (0 for any), and the seed addresses.

import { ClusterManager, replicatedState } from '@actor/cluster';
import { isActorError, silentLogger } from '@actor/core';
import { FaultNetwork } from '@actor/core/testkit';
import { staticDiscovery } from '@actor/discovery-static';
import { gossip } from '@actor/gossip';
import { fileStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import type { Count } from './contract.ts';
import { counter } from './counter.ts';
import type { Command, Commands, Report } from './commands.ts';
import { stateOf } from './settled.ts';

const [name = 'node', dir = '', port = '0', ...seeds] = process.argv.slice(2);
const secret = process.env['CLUSTER_SECRET'] ?? '';
const report = (message: Report): void => void process.send?.(message);

/** Drops packets to simulate a partition. A real application would not need this. */
const network = new FaultNetwork({ seed: 1 });

const cluster = new ClusterManager({
  clusterName: 'counter-demo',
  nodeName: name,
  port: Number(port),
  transport: network.wrap(tcp({ secret })),
  discovery: staticDiscovery(seeds),
  gossip: gossip(),
  consensus: raft({ storage: fileStorage({ dir }) }),
  // Bootstrap with all three nodes, so that the cluster can lose any one of them.
  bootstrapExpect: 3,
  // The first asks wait for elections, which are slow on a busy machine.
  askTimeoutMs: 60_000,
  // The demo prints its own output.
  logger: silentLogger,
});

const counters = cluster.entities(counter, {
  shards: 16,
  store: replicatedState(),
  args: () => ({ node: name }),
});

async function reportEvents(): Promise<void> {
  for await (const event of cluster.events()) {
    if (event.kind === 'leader-changed' && event.leader !== undefined)
      report({ kind: 'leader', leader: event.leader });
    if (!('member' in event)) continue;
    const { nodeId, incarnation } = event.member;
    report({ kind: 'member', event: event.kind, nodeId, incarnation, members: cluster.members().length });
  }
}

async function count({ name: id, times }: Commands['count']['order']): Promise<Count> {
  const one = counters.get(id);
  for (let left = times; left > 1; left -= 1) await one.ask.add(1);
  return one.ask.add(1);
}

async function execute({ name: order, order: details }: Command): Promise<object> {
  switch (order) {
    case 'count':
      return count(details);
    case 'read':
      return counters.get(details.name).ask.read(undefined, { timeoutMs: details.timeoutMs });
    case 'cutOff':
      if (details.node === undefined) network.heal();
      else network.isolate(details.node);
      return {};
    case 'state':
      return stateOf(cluster);
    case 'leave':
      await cluster.stop();
      return {};
  }
}

process.on('message', (message: Command) => {
  execute(message).then(
    (result) => {
      report({ kind: 'done', id: message.id, result });
      if (message.name === 'leave') process.disconnect();
    },
    (error: unknown) => {
      const reason = isActorError(error) ? `${error.code}: ${error.message}` : String(error);
      report({ kind: 'failed', id: message.id, reason });
    },
  );
});
// Exit when the demo exits.
process.on('disconnect', () => process.exit(0));

void reportEvents();
await cluster.start();
report({ kind: 'running', address: cluster.address, incarnation: cluster.self().incarnation });
