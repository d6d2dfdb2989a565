// In a steady cluster, a follower hears only from the leader and watches only the leader's lease.

import { expect, test } from 'vitest';

import { startCluster } from './default-cluster.ts';
import { startLargeCluster } from './large-cluster.ts';

test('an idle follower does as little among 16 nodes as among 4', async () => {
  const small = await (await startLargeCluster(4)).countIdleWork();
  const large = await (await startLargeCluster(16)).countIdleWork();
  for (const [name, count] of Object.entries(small)) expect(large[name], name).toBeLessThan(1.2 * count);
});

test('a leader and a follower whose machines disappear together are both evicted after one lease', async () => {
  const { simulation, network, leader, followers, measure } = await startLargeCluster(5);
  for (const { name } of [leader, followers[0]!]) {
    network.isolate(name);
    simulation.kill(name);
  }
  expect(await measure(() => followers[1]!.hosts()?.length === 3)).toBeLessThan(13_500);
});

test.each([
  ['crashed', 15_000],
  ['lost the database', 17_500],
])('a new leader does not wait another lease to evict a follower that has %s', async (fault, maxMs) => {
  const { simulation, database, leader, followers, measure } = await startLargeCluster(5);
  const { name } = followers[0]!;
  if (fault === 'crashed') simulation.kill(name);
  else database.disconnected.add(name);
  simulation.after(9_000, () => void leader.cluster.stop());
  expect(await measure(() => !followers[1]!.hosts()?.includes(name))).toBeLessThan(maxMs);
});

test('a leader on the smaller side of a partition is replaced by a node of the larger side', async () => {
  const { network, leader, followers, measure } = await startLargeCluster(5);
  const larger = followers.slice(1).map(({ name }) => name);
  network.partition([leader.name, followers[0]!.name], larger);
  expect(await measure(() => larger.includes(followers[1]!.cluster.leader() ?? ''))).toBeLessThan(5_000);
});

test.each([10_000, 3_000].flatMap((leaseMs) => [0, 250, 500, 750].map((delayMs) => ({ leaseMs, delayMs }))))(
  'with a lease of $leaseMs ms, the leader stays when a follower is killed $delayMs ms later',
  async ({ leaseMs, delayMs }) => {
    const { simulation, leader, follower, crash, measure } = await startCluster({ leaseMs });
    await simulation.advance(delayMs);
    crash(follower.name);
    expect(await measure(() => leader.cluster.role() !== 'leader')).toBeGreaterThanOrEqual(30_000);
  },
);
