import { expect, onTestFinished, test } from 'vitest';
import { seeds } from '../../../testkit/test/seeds.ts';
import { type ClusterManager, replicatedState } from '../../src/index.ts';
import { counter, failuresOfCalls } from '../replicated-store/counters.ts';
import { World } from '../world.ts';

const isMoving = (node: ClusterManager): boolean => node.inspect().shards.some(({ leaving }) => leaving > 0);

test.each(seeds({ first: 1, count: 3 }))(
  'a move that a change of leader interrupts does not wait for a lease (seed %i)',
  async (seed) => {
    const world = new World(seed);
    onTestFinished(() => world.stop());
    const { simulation, network } = world;
    network.setDelay({ delayMinMs: 1, delayMeanMs: 30 });
    const start = (name: string): ClusterManager => {
      const node = world.make(name, { ...world.withRaft(name), leaseMs: 30_000 });
      node.entities(counter, { store: replicatedState(), shards: 16 });
      void node.start();
      return node;
    };
    const nodes = [...'abc'].map(start);
    await simulation.advance(5_000);
    const leader = world.node('a').leader()!;

    start('d');
    await simulation.runUntil(() => nodes.some((node) => node.role() !== 'leader' && isMoving(node)));
    const heal = network.isolate(leader);
    await simulation.advance(2_500);
    heal();

    expect(await failuresOfCalls(world, 'abcd'.replace(leader, ''), 3_000)).toEqual([]);
    expect(nodes.some(isMoving)).toBe(false);
  },
);
