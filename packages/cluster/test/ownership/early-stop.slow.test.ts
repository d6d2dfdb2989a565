// Tests a node that stops while its first registration in the shard table is in flight.

import { ask, durable, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const counter = durable(protocol('counter', { add: ask<void, number>() }), {
  state: () => ({ count: 0 }),
  on: { add: (ctx) => (ctx.state.count += 1) },
});
const options = () => ({ store: replicatedState(), shards: 12 });

/** Starts three nodes, of which one follower has yet to host the counters. */
async function startCluster() {
  const world = new World();
  const { simulation } = world;
  const nodes = [...'abc'].map((name) => world.make(name, world.withRaft(name)));
  await simulation.settle(Promise.all(nodes.map((node) => node.start())));
  await simulation.advance(5_000);
  const leader = world.node(world.node('a').leader() ?? '');
  const [other, late] = nodes.filter((node) => node !== leader);
  for (const node of [leader, other]) node?.entities(counter, options());
  await simulation.advance(5_000);
  return { world, simulation, leader, late: late! };
}

test.each([0, 0.5, 1, 2, 4])(
  'a node that stops %d ms after it registers leaves the shard table',
  async (ms) => {
    const { simulation, leader, late } = await startCluster();
    late.entities(counter, options());
    await simulation.advance(ms);
    await simulation.settle(late.stop());
    await simulation.advance(100);
    expect(leader.inspect().ownership?.hosts).toHaveLength(2);
  },
);

test.each(['has', 'has not'])('a node without a quorum stops soon if it %s noticed that', async (noticed) => {
  const { world, simulation, late } = await startCluster();
  for (const name of 'abc') if (world.node(name) !== late) world.crash(name);
  if (noticed === 'has')
    await simulation.runUntil(() => late.leader() === undefined, { what: 'the leader is lost' });
  late.entities(counter, options());
  await simulation.advance(1);
  const clock = simulation.runtime('clock');
  const startedMs = clock.monotonicMs();
  await simulation.settle(late.stop({ deadlineMs: 60_000 }));
  expect(clock.monotonicMs() - startedMs).toBeLessThan(6_000);
});
