import { expect, test } from 'vitest';

import { startCluster } from './default-cluster.ts';

test('a node that stops with the default deadline hands over its shards, although a statement is lost', async () => {
  const { simulation, database, leader, follower } = await startCluster();
  await leader.locateAll();
  const { tripOf } = database;
  database.tripOf = (nodeId) =>
    nodeId === follower.name ? { requestMs: Infinity, responseMs: 0 } : tripOf(nodeId);
  simulation.after(50, () => (database.tripOf = tripOf));
  await simulation.settle(follower.cluster.stop());
  await simulation.advance(500);
  expect(leader.hosts()).not.toContain(follower.name);
});
