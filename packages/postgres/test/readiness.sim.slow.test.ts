// Tests which nodes stay ready while the database of the consensus is unavailable.

import { ClusterManager } from '@actor/cluster';
import { expect, test } from 'vitest';

import { startCluster } from './default-cluster.ts';

test('a node without entities stays ready in an outage for all nodes, but not if it alone is cut off', async () => {
  const { simulation, database, nodes, configOf } = await startCluster();
  const web = new ClusterManager(configOf('web'));
  await simulation.settle(web.start());
  await simulation.runUntil(() => web.health().ready);
  const readiness = (): boolean[] =>
    [web, ...nodes.map(({ cluster }) => cluster)].map((one) => one.health().ready);

  database.stop(25_000);
  await simulation.advance(24_000);
  expect(readiness()).toEqual([true, true, true, true]);
  expect(web.health().warnings).toContainEqual(expect.stringContaining('No node can run entities'));
  await simulation.advance(15_000);

  database.disconnected.add('web');
  await simulation.advance(25_000);
  expect(readiness()).toEqual([false, true, true, true]);
  database.disconnected.clear();
  await simulation.advance(5_000);
  expect(readiness()).toEqual([true, true, true, true]);
});
