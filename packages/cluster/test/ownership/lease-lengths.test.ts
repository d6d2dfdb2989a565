// Tests of nodes that are configured with different values of `leaseMs`, as during a rolling deploy.

import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);

/**
 * Starts a cluster. Returns the leader, which has a 2-second lease, and the node `d`, which joins later with
 * an 8-second lease.
 */
async function startCluster(): Promise<readonly [ClusterManager, ClusterManager]> {
  const nodeConfigs = Object.fromEntries([...'abc'].map((name) => [name, world.withRaft(name)]));
  const nodes = await world.of('abc', { leaseMs: 2_000 }, nodeConfigs);
  await world.simulation.runUntil(() => nodes.every((node) => node.health().ready));
  const longLeaseNode = await world.start('d', { ...world.withRaft('d'), leaseMs: 8_000 });
  await world.simulation.runUntil(() => longLeaseNode.health().ready);
  return [nodes.find((node) => node.role() === 'leader')!, longLeaseNode];
}

test('a lock is reassigned only after its holder’s lease expires, even if the leader’s leaseMs is shorter', async () => {
  const [leader, longLeaseNode] = await startCluster();
  const held = await settle(longLeaseNode.lock('till'));
  expect(leader.health().warnings).toEqual([
    expect.stringContaining('leaseMs is 2000 on this node and 8000 on "d"'),
  ]);
  world.network.isolate('d');
  await settle(leader.lock('till', { timeoutMs: 30_000 }));
  expect(held.isHeld).toBe(false);
  expect(leader.health().warnings).toBeUndefined();
});
