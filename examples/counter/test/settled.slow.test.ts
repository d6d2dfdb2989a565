// Repeats the demo's partition in simulated time, and heals it just as the others declare the isolated node dead.

import { ClusterManager, replicatedState } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { FaultNetwork, Simulation } from '@actor/core/testkit';
import { gossip } from '@actor/gossip';
import { memoryStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { counter } from '../src/counter.ts';
import { isSettled, stateOf } from '../src/settled.ts';

const names = ['node-1', 'node-2', 'node-3'];

async function startCluster() {
  const simulation = new Simulation({ seed: 8 });
  const fabric = memoryFabric();
  const network = new FaultNetwork({ seed: 8, conditions: { delayMeanMs: 10 } });
  const nodes = names.map((name) => {
    const cluster = new ClusterManager({
      clusterName: 'counter-demo',
      nodeName: name,
      host: name,
      port: 1,
      joinAddresses: names.map((host) => ({ host, port: 1 })),
      transport: network.wrap(memory({ fabric })),
      gossip: gossip(),
      consensus: raft({ storage: memoryStorage() }),
      bootstrapExpect: 3,
      askTimeoutMs: 60_000,
      runtime: simulation.runtime(name),
      logger: silentLogger,
    });
    const options = { shards: 16, store: replicatedState(), args: () => ({ node: name }) };
    return { name, cluster, counters: cluster.entities(counter, options) };
  });
  /** Runs the simulation until the condition holds. */
  async function until(isDone: () => unknown): Promise<void> {
    const startMs = simulation.nowMs;
    while (!(await isDone())) {
      expect(simulation.nowMs - startMs).toBeLessThan(60_000);
      await simulation.advance(10);
    }
  }
  const untilSettled = () => until(() => isSettled(nodes.map(({ cluster }) => stateOf(cluster))));
  await simulation.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
  await untilSettled();
  return { simulation, network, nodes, until, untilSettled };
}

/** Isolates the owner of a counter, heals the partition, and waits until that node gets a reply again. */
async function healPartition() {
  const { simulation, network, nodes, until, untilSettled } = await startCluster();
  const { node: owner } = await simulation.settle(nodes.at(0)!.counters.get('cleo').ask.read());
  network.isolate(owner);
  await until(() => nodes.some(({ name, cluster }) => name !== owner && cluster.members().length < 3));
  network.heal();
  const cleo = nodes.find(({ name }) => name === owner)!.counters.get('cleo');
  await until(() => simulation.settle(cleo.ask.read(undefined, { timeoutMs: 250 })).catch(() => undefined));

  /** Reads counters through every node for three seconds. */
  async function errorsOfNextAsks(): Promise<string[]> {
    const errors: string[] = [];
    for (let round = 0; round < 30; round += 1) {
      const asks = nodes.flatMap(({ counters }) => ['dan', 'cleo'].map((id) => counters.get(id).ask.read()));
      for (const result of await simulation.settle(Promise.allSettled(asks)))
        if (result.status === 'rejected') errors.push(String(result.reason));
      await simulation.advance(100);
    }
    return errors;
  }
  return { untilSettled, errorsOfNextAsks };
}

test('after a partition, a node can get a reply and then lose its open asks as it rejoins', async () => {
  const { errorsOfNextAsks } = await healPartition();
  expect(await errorsOfNextAsks()).toContainEqual(expect.stringContaining('this node has stopped'));
});

test('no ask fails once the cluster has settled after a partition', async () => {
  const { untilSettled, errorsOfNextAsks } = await healPartition();
  await untilSettled();
  expect(await errorsOfNextAsks()).toEqual([]);
});
