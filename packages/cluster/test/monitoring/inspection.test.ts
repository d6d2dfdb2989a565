import { actor, ask, protocol, tell } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { World } from '../world.ts';

const Cart = protocol('cart', { total: ask<void, number>(), add: tell<string>() });
const cart = actor(Cart, { on: { total: () => 0, add: () => {} } });

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

test('inspect() reports the identity, uptime and health of a node, even before start()', async () => {
  const node = world.make('a', { appVersion: '1.2' });
  expect(node.inspect()).toMatchObject({
    nodeId: 'a',
    appVersion: '1.2',
    status: 'initializing',
    uptimeMs: 0,
    eventLoopDelayMs: undefined,
    health: { live: true, ready: false },
    links: [],
    groups: [],
    shards: [],
  });
  await world.simulation.settle(node.start());
  await world.simulation.advance(5_000);
  world.seat('a').runtime.pause(400);
  await world.simulation.advance(1_000);
  const { uptimeMs, eventLoopDelayMs, health } = node.inspect();
  expect(uptimeMs).toBeGreaterThanOrEqual(6_000);
  expect(uptimeMs).toBeLessThan(10_000);
  expect(eventLoopDelayMs).toBe(400);
  expect(health).toEqual(node.health());
});

test('inspect() reports the status, queued bytes and reconnect count of each link', async () => {
  const [a, b] = await world.of('ab');
  b?.registerActor(cart, { name: 'lot' });
  const link = () => a?.inspect().links;
  expect(link()).toEqual([{ nodeId: 'b', isUp: true, queuedBytes: 0, reconnects: 0 }]);
  world.network.isolate('b');
  a?.ref(Cart, `${b?.address}/lot`).tell.add('x'.repeat(1_000));
  await world.simulation.advance(100);
  expect(link()?.[0]?.queuedBytes).toBeGreaterThan(1_000);
  world.network.heal();
  await world.simulation.runUntil(() => link()?.[0]?.queuedBytes === 0, { what: 'the message has arrived' });
  world.crash('b');
  await world.waitForEvent('a', 'dead b');
  expect(link()).toEqual([]);
  await world.start('b');
  await world.agree('ab');
  // The link reconnected once after the partition healed, and once to the new process.
  expect(link()).toMatchObject([{ nodeId: 'b', isUp: true, reconnects: 2 }]);
});

test('the shard counts that the nodes report add up to all shards of the entity type', async () => {
  const nodes = await world.of('abc');
  for (const node of nodes) node.entities(cart, { shards: 64 });
  const owned = (): number => nodes.reduce((sum, node) => sum + (node.inspect().shards[0]?.owned ?? 0), 0);
  const allKnowTotal = (): boolean => nodes.every((node) => node.inspect().shards[0]?.total === 64);
  await world.simulation.runUntil(() => allKnowTotal() && owned() === 64, {
    what: 'each shard has one owner',
  });
  expect(nodes[0]?.inspect().shards).toEqual([
    { kind: 'cart', owned: expect.any(Number), leaving: 0, total: 64 },
  ]);
});

test('every node reports its Raft groups, and the reports agree', async () => {
  const nodeConfigs = Object.fromEntries([...'abc'].map((name) => [name, world.withRaft(name)]));
  const nodes = await world.of('abc', {}, nodeConfigs);
  const hasThreeVoters = (): boolean => nodes.every((node) => node.inspect().groups[0]?.voters.length === 3);
  await world.simulation.runUntil(hasThreeVoters, { what: 'all three nodes are voters' });
  await world.simulation.advance(2_000);
  const groups = nodes.flatMap((node) => node.inspect().groups);
  expect(groups).toHaveLength(3);
  for (const group of groups) expect(group).toMatchObject({ name: 'cluster', voters: ['a', 'b', 'c'] });
  expect(new Set(groups.map(({ leader, term, applied }) => `${leader} ${term} ${applied}`)).size).toBe(1);
  expect(groups.map(({ role }) => role).sort()).toEqual(['follower', 'follower', 'leader']);
});
