// Runs simulated nodes of unequal speed under load until their shards stop moving. The handlers take only
// simulated time, so this measures the overhead of running, monitoring and balancing the nodes.
import { ClusterManager } from '@actor/cluster';
import { actor, protocol, silentLogger, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { gossip } from '@actor/gossip';
import { memoryStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { type Cost, measureCpu } from './meter.ts';

const Job = protocol('job', { run: tell<void>() });
const speeds = [2, 0.5, 1];
const shardsEach = 32;
/** Each node generates a load of 0.4 at normal speed. */
const [messageMs, everyMs] = [10, 25];
const [settleSeconds, restSeconds] = [70, 20];

export async function unequalNodes(count: number): Promise<Cost> {
  const simulation = new Simulation({ seed: 1 });
  const transport = memory({ fabric: memoryFabric() });
  const nodes = Array.from({ length: count }, (_, at) => {
    const runtime = simulation.runtime(`n${at}`);
    runtime.setSpeed(speeds[at % speeds.length] ?? 1);
    const cluster: ClusterManager = new ClusterManager({
      clusterName: 'growth',
      nodeName: `n${at}`,
      host: `n${at}`,
      port: 1,
      joinAddresses: ['n0:1'],
      transport,
      runtime,
      logger: silentLogger,
      consensus: raft({ storage: memoryStorage() }),
      gossip: gossip(),
    });
    const job = actor(Job, { on: { run: () => runtime.work(messageMs) } });
    return {
      runtime,
      cluster,
      jobs: cluster.entities(job, { shards: count * shardsEach, balanceBy: 'load' }),
    };
  });
  await simulation.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
  await simulation.advance(5_000);
  for (const { runtime, jobs } of nodes) {
    const send = (): void => {
      jobs.get(`${Math.floor(runtime.random() * count * shardsEach * 10)}`).tell.run();
      simulation.after(2 * everyMs * runtime.random(), send);
    };
    send();
  }
  const moves = (): number =>
    nodes.reduce((sum, { cluster }) => sum + (cluster.inspect().ownership?.moves?.load ?? 0), 0);
  const skew = async (seconds: number): Promise<string> => {
    const before = nodes.map(({ runtime }) => runtime.busyMs());
    await simulation.advance(seconds * 1_000);
    const busy = nodes.map(({ runtime }, at) => runtime.busyMs() - (before[at] ?? 0));
    return ((Math.max(...busy) * count) / busy.reduce((sum, ms) => sum + ms)).toFixed(2);
  };
  let note = '';
  const cost = await measureCpu(count * (settleSeconds + restSeconds), async () => {
    const first = await skew(10);
    await skew(settleSeconds - 10);
    const settled = moves();
    const last = await skew(restSeconds);
    note = `the busiest of ${count} nodes had ${first} times the average load, and ${last} after ${settled} moves in ${settleSeconds} s; ${moves() - settled} more moves in the next ${restSeconds} s`;
  });
  return { ...cost, note };
}
