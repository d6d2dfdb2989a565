// Which faults move the entities of a cluster on PostgreSQL, and how soon.

import { describe, expect, test } from 'vitest';

import { startCluster } from './default-cluster.ts';
import { SimulatedDatabase } from './simulated-database.ts';

const roles = ['leader', 'follower'] as const;

describe.each([
  [10_000, 13_200],
  [3_000, 4_400],
])('with a lease of %i ms', (leaseMs, failoverMaxMs) => {
  test.each([0, 330, 660].flatMap((atMs) => roles.map((role) => [role, atMs] as const)))(
    `the entities of a crashed %s move within ${failoverMaxMs} ms, and the others keep running (%i ms after a second)`,
    async (role, atMs) => {
      const { simulation, other, measure, crash, ...nodes } = await startCluster({ leaseMs });
      const { name } = nodes[role];
      const before = await other.locateAll();
      await simulation.advance(atMs);
      crash(name);
      const failoverMs = await measure(() => !other.hosts()?.includes(name));
      expect(failoverMs).toBeGreaterThan(leaseMs);
      expect(failoverMs).toBeLessThan(failoverMaxMs);
      const after = await other.locateAll();
      expect(before.map((place, at) => place !== after[at])).toEqual(
        before.map((place) => place[0] === name),
      );
    },
  );

  test('a leader whose machine disappears without closing its connections is replaced just as soon', async () => {
    const { simulation, network, leader, other, measure } = await startCluster({ leaseMs }, Infinity);
    network.isolate(leader.name);
    simulation.kill(leader.name);
    expect(await measure(() => !other.hosts()?.includes(leader.name))).toBeLessThan(failoverMaxMs);
  });

  test.each(roles.flatMap((role) => [0, Infinity].map((noticeMs) => [role, noticeMs] as const)))(
    'a %s that reaches only the database gives up its entities, and the others keep theirs (connections close after %d ms)',
    async (role, noticeMs) => {
      const { network, nodes, leaseLossesWithin, other, ...byRole } = await startCluster(
        { leaseMs },
        noticeMs,
      );
      const cutOff = byRole[role];
      network.isolate(cutOff.name);
      expect(await leaseLossesWithin(2 * leaseMs, nodes)).toEqual([cutOff.name]);
      expect((await other.locateAll()).filter((place) => place[0] === cutOff.name)).toEqual([]);
    },
  );
});

test('a graceful stop moves the entities without waiting for the lease', async () => {
  const { simulation, leader, other } = await startCluster();
  const startMs = simulation.nowMs;
  await simulation.settle(leader.cluster.stop());
  expect((await other.locateAll()).filter((place) => place[0] === leader.name)).toEqual([]);
  expect(simulation.nowMs - startMs).toBeLessThan(2_000);
});

test('a short outage of the database stops no entity', async () => {
  const { database, other, leaseLossesWithin } = await startCluster();
  const before = await other.locateAll();
  database.stop(5_000);
  expect(await leaseLossesWithin(15_000)).toEqual([]);
  expect(await other.locateAll()).toEqual(before);
});

test.each([10_000, 13_000, 70_000])(
  'an outage of the database for %i ms moves no entity',
  async (outageMs) => {
    const { simulation, database, other } = await startCluster();
    const owners = async () => (await other.locateAll()).map((place) => place.split(' ', 2));
    const before = await owners();
    database.stop(outageMs);
    await simulation.advance(outageMs + 15_000);
    expect(await owners()).toEqual(before);
  },
);

test.each(roles)("a %s that can't reach the database for 5 s keeps its entities", async (role) => {
  const { simulation, database, other, ...nodes } = await startCluster();
  const before = await other.locateAll();
  database.disconnected.add(nodes[role].name);
  await simulation.advance(5_000);
  database.disconnected.clear();
  await simulation.advance(15_000);
  expect(await other.locateAll()).toEqual(before);
});

test.each(roles)('a %s that is blocked for 5 s keeps its entities', async (role) => {
  const { simulation, other, ...nodes } = await startCluster();
  const before = await other.locateAll();
  simulation.pause(nodes[role].name, 5_000);
  await simulation.advance(15_000);
  expect(await other.locateAll()).toEqual(before);
});

describe('while every turn of the event loop takes a second', () => {
  test('the nodes keep their leases, their entities and their leader, even if the log keeps growing', async () => {
    const { nodes, leader, other, overload, leaseLossesWithin } = await startCluster();
    const before = await other.locateAll();
    const leaders = new Set<string | undefined>();
    let isBusy = true;
    for (const { name, cluster, runtime } of nodes) {
      overload(name, 1_000, 90_000);
      const useLocks = async (): Promise<void> => {
        leaders.add(cluster.leader());
        await cluster.lock(name, { timeoutMs: 60_000 }).then((lock) => lock.release());
        if (isBusy) runtime.after(0, () => void useLocks());
      };
      runtime.after(0, () => void useLocks());
    }
    expect(await leaseLossesWithin(90_000)).toEqual([]);
    isBusy = false;
    expect([...leaders]).toEqual([leader.name]);
    expect(await other.locateAll()).toEqual(before);
  });

  test('a leader that is also blocked for 2.4 s keeps its term', async () => {
    const { simulation, nodes, leader, overload } = await startCluster();
    const term = () => leader.cluster.inspect().groups[0]?.term;
    const before = term();
    for (const { name } of nodes) overload(name, 1_000, name === leader.name ? 10_000 : 40_000);
    await simulation.advance(10_000);
    overload(leader.name, 2_400, 2_400);
    await simulation.advance(2_400);
    overload(leader.name, 1_000, 27_000);
    await simulation.advance(27_000);
    expect([term(), leader.cluster.leader()]).toEqual([before ?? NaN, leader.name]);
  });

  test('the others replace a crashed leader, and keep their own leases', async () => {
    const { simulation, leader, follower, other, overload, crash, leaseLossesWithin } = await startCluster();
    for (const { name } of [follower, other]) overload(name, 1_000, 80_000);
    await simulation.advance(10_000);
    crash(leader.name);
    expect(await leaseLossesWithin(60_000, [follower, other])).toEqual([]);
    expect(other.hosts()).not.toContain(leader.name);
  });
});

test('an evicted node holds no lease until it has registered again', async () => {
  const { simulation, database, follower, other, leader, measure } = await startCluster();
  database.disconnected.add(follower.name);
  await measure(() => !other.hosts()?.includes(follower.name));
  // The leader deletes the closed row in the meantime.
  await simulation.advance(3_000);
  expect(database.leasedHosts).toHaveLength(2);
  database.disconnected.clear();
  // The node first learns of its eviction, and stays withdrawn for up to 30 s after such a long fault.
  const untilMs = simulation.nowMs + 35_000;
  for (const isListed of [true, false])
    while ((follower.hosts()?.includes(follower.name) === true) === isListed) {
      expect(follower.holdsLease()).toBe(false);
      expect(simulation.nowMs).toBeLessThan(untilMs);
      await simulation.advance(5);
    }
  expect(await measure(follower.holdsLease)).toBeLessThan(4_000);
  // The node has written its registration itself. The others, including the leader, read the log at most every 20 ms.
  const isKnown = () => [leader, other].every((node) => node.hosts()?.includes(follower.name) === true);
  expect(await measure(isKnown)).toBeLessThan(100);
});

test('an eviction that a failover of the database loses does not return the lease', async () => {
  const { database, follower, other, measure } = await startCluster();
  const restore = database.remember();
  database.disconnected.add(follower.name);
  await measure(() => !other.hosts()?.includes(follower.name));
  restore();
  database.replace();
  database.disconnected.clear();
  expect(await measure(follower.holdsLease)).toBeGreaterThan(12_000);
});

test.each(['a', 'b', 'c'])(
  "the cluster works and fails over if node %s can't use the table of leases",
  async (name) => {
    const database = new SimulatedDatabase();
    database.hasLeaseTable = (nodeId) => nodeId !== name;
    const { leader, follower, other, crash, leaseLossesWithin } = await startCluster({}, 0, database);
    expect(database.leasedHosts).toHaveLength(2);
    crash(leader.name);
    expect(await leaseLossesWithin(18_000, [follower, other])).toEqual([]);
    expect(other.hosts()).not.toContain(leader.name);
  },
);
