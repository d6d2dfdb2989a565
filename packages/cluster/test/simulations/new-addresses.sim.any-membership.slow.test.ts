// Restarts nodes under their names, and with their disks, at other addresses, as happens to the pods of a StatefulSet.
// A node may get an address that another has just given up.

import { ask, durable, formatAddress, protocol, reliable } from '@actor/core';
import { expect, test } from 'vitest';
import { seeds } from '../../../testkit/test/seeds.ts';
import { replicatedState } from '../../src/index.ts';
import { Registry, World } from '../world.ts';

const Counter = protocol('counter', { add: ask<number, number>() });
const counter = durable(Counter, {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});
const names = ['a', 'b', 'c'];
const ids = Array.from({ length: 12 }, (_, index) => `counter-${index}`);
const addresses = Array.from({ length: 5 }, (_, index) => ({ host: `pod-${index}.test`, port: 1 }));
const restartCount = 6;

async function startCluster(seed: number) {
  const world = new World(seed);
  const { simulation, network, fabric } = world;
  const random = simulation.random('restarts');
  network.set({ delayMeanMs: random.pick([0.5, 5, 20]) });
  const registry = new Registry();
  const discovery = random.chance(0.5)
    ? { discovery: registry.factory, joinAddresses: [] }
    : { joinAddresses: addresses };
  const discoveryIntervalMs = random.pick([500, 5_000]);
  const start = (name: string, address: (typeof addresses)[number]) => {
    const config = { ...world.withRaft(name), ...address, ...discovery, discoveryIntervalMs, maxRetries: 10 };
    const cluster = world.make(name, { ...config, bootstrapExpect: names.length });
    return { cluster, address, counters: cluster.entities(counter, { store: replicatedState(), shards: 6 }) };
  };
  const nodes = new Map(names.map((name, index) => [name, start(name, addresses[index]!)]));
  await simulation.settle(Promise.all([...nodes.values()].map(({ cluster }) => cluster.start())));
  const isReady = (name: string): boolean => world.node(name).health().ready;
  await simulation.runUntil(() => names.every(isReady), { what: 'the cluster is ready' });

  async function restart(name: string): Promise<void> {
    const taken = [...nodes.values()].map(({ address }) => formatAddress(address));
    const { cluster, address } = nodes.get(name)!;
    if (random.chance(0.3)) {
      simulation.kill(name);
      fabric.crash(address);
    } else {
      const stopping = cluster.stop();
      // Make a peer join the node while it shuts down. The periodic search rarely does so at that moment.
      const peer = world.node(random.pick(names.filter((other) => other !== name)));
      await simulation.runUntil(() => !peer.members().some(({ nodeId }) => nodeId === name));
      peer.join([address]).catch(() => {});
      await simulation.settle(stopping);
    }
    await simulation.advance(random.pick([0, 500, 3_000]));
    const node = start(name, random.pick(addresses.filter((one) => !taken.includes(formatAddress(one)))));
    nodes.set(name, node);
    await simulation.settle(node.cluster.start());
    await simulation.runUntil(() => isReady(name), { what: `${name} is ready` });
  }
  return { world, random, nodes, restart };
}

test.for(seeds({ first: 6, count: 35, always: 2 }))(
  'calls succeed while nodes restart at other addresses, and all nodes reach each other afterwards (seed %i)',
  async (seed) => {
    const { world, random, nodes, restart } = await startCluster(seed);
    const { simulation } = world;
    const incarnations = () => names.map((name) => world.node(name).self().incarnation);

    for (let round = 1; round <= restartCount; round += 1) {
      const name = random.pick(names);
      const { counters } = nodes.get(random.pick(names.filter((other) => other !== name)))!;
      const adding = Promise.all(ids.map((id) => reliable(counters.get(id)).ask.add(1)));
      await restart(name);
      expect(await simulation.settle(adding)).toEqual(ids.map(() => round));
      await simulation.advance(random.pick([0, 1_000, 15_000]));
    }

    const before = incarnations();
    await simulation.advance(30_000);
    for (const { cluster, counters } of nodes.values()) {
      expect(cluster.health()).toMatchObject({ ready: true });
      const totals = await simulation.settle(Promise.all(ids.map((id) => counters.get(id).ask.add(0))));
      expect(totals).toEqual(ids.map(() => restartCount));
    }
    expect(incarnations()).toEqual(before);
    await world.stop();
  },
);
