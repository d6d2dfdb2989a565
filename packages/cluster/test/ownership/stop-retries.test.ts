// Tests stops and idempotent commands that meet a broken link or a change of leader, and the stop of a cluster's only node.

import { ActorError, ask, durable, protocol, reliable } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { memoryStorage, raft, RaftConsensus } from '@actor/raft';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ClusterChanges } from '../../src/clustering/ownership/cluster-changes.ts';
import { encode } from '../../src/clustering/ownership/table-command.ts';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const Counter = protocol('counter', { read: ask<void, number>(), relay: ask<string, number>() });

async function startCluster(names: string) {
  const world = new World();
  const { simulation } = world;
  const joinAddresses = [...names].map((name) => `${name}.test:1`);
  const nodes = [...names].map((name) => {
    const node = world.make(name, { ...world.withRaft(name), joinAddresses, bootstrapExpect: names.length });
    const counter = durable(Counter, {
      state: () => ({ count: 7 }),
      on: {
        read: (ctx) => ctx.state.count,
        relay: async (_, id): Promise<number> => {
          await pause(node.system.runtime, 30);
          return node.entities(Counter).get(id).ask.read();
        },
      },
    });
    node.entities(counter, { store: replicatedState(), shards: 12 });
    return node;
  });
  await simulation.settle(Promise.all(nodes.map((node) => node.start())));
  await simulation.advance(5_000);
  return { world, simulation, nodes };
}

test.each([0.2, 1, 2])(
  'a node whose link to the leader breaks %d ms into its stop still leaves the shard table',
  async (ms) => {
    const { world, simulation } = await startCluster('abc');
    const leader = world.node('a').leader() ?? '';
    const name = leader === 'a' ? 'b' : 'a';
    simulation.after(ms, () => world.network.reset(name, leader));
    await simulation.settle(world.node(name).stop());
    await simulation.advance(100);
    expect(world.node(leader).inspect().ownership?.hosts).toHaveLength(2);
  },
);

test('the only node finishes its running handlers and stops at once, while calls keep arriving', async () => {
  const { world, simulation } = await startCluster('a');
  const counters = world.node('a').entities(Counter);
  const call = (at: number) => reliable(counters.get(`r${at}`)).ask.relay(`c${at}`);
  const running = Promise.all([1, 2, 3].map(call));
  await simulation.advance(20);
  const startMs = simulation.nowMs;
  const stopped = world
    .node('a')
    .stop()
    .then(() => simulation.nowMs - startMs);
  const late: Promise<unknown>[] = [];
  for (let at = 0; at < 5; at += 1) {
    late.push(call(10 + at).catch((error: unknown) => error));
    await simulation.advance(2);
  }
  expect(await simulation.settle(stopped)).toBeLessThan(200);
  expect(await running).toEqual([7, 7, 7]);
  for (const error of await simulation.settle(Promise.all(late)))
    expect(error).toMatchObject({ code: 'ACTOR_NODE_STOPPED', outcome: 'none' });
});

const leaderLost = new ActorError('ACTOR_LEADERSHIP_LOST', 'The leader was replaced.', {
  outcome: 'unknown',
});

test('an upgrade is proposed again after an unknown outcome', async () => {
  const { simulation } = new World();
  const receipt = { kind: 'committed', result: encode({ version: 9 }) };
  const propose = vi.fn().mockRejectedValueOnce(leaderLost).mockResolvedValue(receipt);
  const changes = new ClusterChanges({
    runtime: simulation.runtime('a'),
    consensus: () => ({ propose }),
  } as never);
  expect(await simulation.settle(changes.raiseVersion(9, {}))).toBe(true);
});

test("the command that enables the application's value is proposed again after an unknown outcome", async () => {
  const world = new World();
  const node = await world.start('a', { consensus: raft({ storage: memoryStorage() }), joinAddresses: [] });
  await world.simulation.advance(5_000);
  const propose = vi.spyOn(RaftConsensus.prototype, 'propose').mockRejectedValueOnce(leaderLost);
  onTestFinished(() => propose.mockRestore());
  await world.simulation.settle(node.plugin(RaftConsensus).propose(Buffer.from('v')));
  expect(propose.mock.calls.filter(([entry]) => Buffer.from(entry).includes('enable-value'))).toHaveLength(2);
});
