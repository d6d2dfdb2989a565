import { actor, protocol, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { Deployment, shardCount, shardsOf } from '../src/lasting/deployment.ts';
import { drawPlan } from '../src/lasting/plan.ts';
import { testReadyNodesServe } from './ready-nodes.ts';

testReadyNodesServe([{ backend: 'memory', fault: 'broken-peer', victim: 'store-leader' }]);

/** Starts nodes whose consensus is in the database. */
async function startNodes(nodes: number) {
  const simulation = new Simulation({ seed: 1 });
  const plan = drawPlan(simulation.random('plan'), { backend: 'database', fault: 'broken-peer', nodes });
  const lines: string[] = [];
  const observer = { onSingletonAct() {}, onReplaced() {}, onLog: (line: string) => void lines.push(line) };
  const deployment = new Deployment(simulation, plan, observer);
  await simulation.settle(deployment.start());
  const [leader = ''] = deployment.leaders();
  const follower = deployment.nodes.find(({ name }) => name !== leader)!;
  return { simulation, deployment, lines, leader, follower };
}

test('the follower of two nodes doesn’t take the leader’s crash for a broken link', async () => {
  const { simulation, deployment, lines, leader, follower } = await startNodes(2);
  deployment.network.isolate(leader);
  simulation.kill(leader);
  await simulation.advance(30_000);
  expect(lines.filter((line) => line.includes('entities move to other nodes'))).toEqual([]);
  expect(shardsOf(follower)).toBe(shardCount);
});

test('the leader of two nodes keeps its incarnation when their link returns', async () => {
  const { simulation, deployment, lines, leader, follower } = await startNodes(2);
  // The membership by itself would keep the node with the lower id.
  expect(follower.name < leader).toBe(true);
  const heal = deployment.network.partition([leader], [follower.name]);
  await simulation.advance(25_000);
  heal();
  await simulation.runUntil(() => follower.cluster.health().ready, { withinMs: 60_000 });
  expect(lines.filter((line) => line.startsWith(leader) && line.includes('rejoining'))).toEqual([]);
  expect(lines).toContainEqual(expect.stringContaining(`${follower.name} warn: declared-dead`));
});

test('a node that has given up doesn’t rejoin because the leader of a larger cluster leaves', async () => {
  const { simulation, deployment, lines, leader, follower } = await startNodes(4);
  deployment.database.faultyLinks.set(follower.name, () => ({ requestMs: 350, responseMs: 350 }));
  follower.journals
    .get('first')
    .ask.add(1)
    .catch(() => {});
  await simulation.runUntil(() => follower.cluster.inspect().ownership?.isWithdrawn === true);
  await simulation.settle(deployment.nodes.find(({ name }) => name === leader)!.cluster.stop());
  await simulation.advance(10_000);
  expect(lines.filter((line) => line.includes('rejoining'))).toEqual([]);
});

test('a follower that is cut off from the leader is not ready, although it is the only host of a type', async () => {
  const { simulation, deployment, leader, follower } = await startNodes(2);
  follower.cluster.entities(actor(protocol('printer', { print: tell() }), { on: { print() {} } }), {
    shards: 1,
  });
  await simulation.advance(2_000);
  const heal = deployment.network.partition([leader], [follower.name]);
  await simulation.advance(30_000);
  for (let second = 0; second < 30; second += 1) {
    await simulation.advance(1_000);
    expect(follower.cluster.health().reasons).toEqual([expect.stringContaining('has lost its lease')]);
  }
  heal();
  await simulation.runUntil(() => follower.cluster.health().ready, { withinMs: 60_000 });
});
