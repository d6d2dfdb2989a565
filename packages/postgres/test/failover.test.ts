// Failover with the default settings, in which the heartbeat lease is shorter than the lease from the leader.

import { expect, test } from 'vitest';

import { startCluster } from './default-cluster.ts';

test.each([0, 330, 660].flatMap((atMs) => [['leader', atMs] as const, ['follower', atMs] as const]))(
  'the entities of a crashed %s move within 4 s, and the others keep running (%i ms after a second)',
  async (role, atMs) => {
    const { simulation, other, measure, crash, ...nodes } = await startCluster();
    const { name } = nodes[role];
    const before = await other.locateAll();
    await simulation.advance(atMs);
    crash(name);
    expect(await measure(() => !other.hosts()?.includes(name))).toBeLessThan(4_000);
    const after = await other.locateAll();
    expect(before.map((place, at) => place !== after[at])).toEqual(before.map((place) => place[0] === name));
  },
);

test.each([
  ['close', 5_000, 0],
  ['stay open', 9_000, Infinity],
])(
  'a node whose machine disappears and whose connections %s is evicted within %i ms',
  async (_, limitMs, noticeMs) => {
    const { simulation, network, leader, other, measure } = await startCluster({}, noticeMs);
    network.isolate(leader.name);
    simulation.kill(leader.name);
    expect(await measure(() => !other.hosts()?.includes(leader.name))).toBeLessThan(limitMs);
  },
);

test('a short outage of the database stops no entity', async () => {
  const { simulation, database, nodes, other } = await startCluster();
  const before = await other.locateAll();
  database.stop(5_000);
  for (let elapsedMs = 0; elapsedMs < 15_000; elapsedMs += 100) {
    expect(nodes.map((node) => node.holdsLease())).toEqual([true, true, true]);
    await simulation.advance(100);
  }
  expect(await other.locateAll()).toEqual(before);
});

test.each([10_000, 70_000])('an outage of the database for %i ms moves no entity', async (outageMs) => {
  const { simulation, database, other } = await startCluster();
  const owners = async () => (await other.locateAll()).map((place) => place.split(' ', 2));
  const before = await owners();
  database.stop(outageMs);
  await simulation.advance(outageMs + 15_000);
  expect(await owners()).toEqual(before);
});

test("a node that can't reach the database for 5 s keeps its entities", async () => {
  const { simulation, database, follower, other } = await startCluster();
  const before = await other.locateAll();
  database.disconnected.add(follower.name);
  await simulation.advance(5_000);
  database.disconnected.clear();
  await simulation.advance(15_000);
  expect(await other.locateAll()).toEqual(before);
});

test('an isolated node stops before its eviction, and its peers do not extend its lease afterwards', async () => {
  const { simulation, database, follower, other, measure, stallDisconnected } = await startCluster();
  database.disconnected.add(follower.name);
  stallDisconnected(follower.name, 4_800);
  await measure(() => !other.hosts()?.includes(follower.name));
  for (let elapsedMs = 0; elapsedMs < 4_000; elapsedMs += 50) {
    expect(follower.holdsLease()).toBe(false);
    await simulation.advance(50);
  }
});

test('a node whose lease was revoked discards its lease from the leader, and registers again', async () => {
  const { simulation, follower, other, measure, stallDisconnected } = await startCluster();
  stallDisconnected(follower.name, 4_800);
  await measure(() => !other.hosts()?.includes(follower.name));
  while (!other.hosts()?.includes(follower.name)) {
    expect(follower.holdsLease()).toBe(false);
    await simulation.advance(1);
  }
  expect(await measure(follower.holdsLease)).toBeLessThan(1_000);
});

test('a revocation that a failover loses does not return the lease', async () => {
  const { simulation, database, follower, other, measure, stallDisconnected } = await startCluster();
  const restore = database.remember();
  stallDisconnected(follower.name, 4_800);
  await measure(() => !other.hosts()?.includes(follower.name));
  restore();
  database.replace();
  for (let elapsedMs = 0; elapsedMs < 4_000; elapsedMs += 50) {
    expect(follower.holdsLease()).toBe(false);
    await simulation.advance(50);
  }
});

test.each([
  [1_800, {}],
  [6_000, { stallTimeoutMs: 10_000 }],
])('a node that is blocked for %i ms keeps its entities with the options %j', async (blockedMs, config) => {
  const { simulation, follower, other } = await startCluster(config);
  const before = await other.locateAll();
  simulation.pause(follower.name, blockedMs);
  await simulation.advance(15_000);
  expect(await other.locateAll()).toEqual(before);
});
