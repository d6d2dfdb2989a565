// A node that copies its store says so, and leaves the entities to the other nodes.

import { describe, expect, test } from 'vitest';
import { ServingCluster } from './serving-cluster.ts';

describe.each([
  ['on disk', true],
  ['in memory', false],
])('with replicas %s', (_, isOnDisk) => {
  function scenario(name: string, nodes: string, body: (cluster: ServingCluster) => Promise<void>): void {
    test(name, () => {
      const cluster = new ServingCluster(isOnDisk);
      return cluster.run(() => cluster.bootstrap(nodes).then(() => body(cluster)));
    });
  }

  scenario('a new node reports its progress, and takes shards afterwards', 'a', async (cluster) => {
    await cluster.fill('a');
    await cluster.expectNoOutage(async () => {
      await cluster.launch('b');
      const reasons = await cluster.untilReady('b');
      expect(reasons.filter((reason) => reason.includes('copying the store')).length).toBeGreaterThan(2);
      expect(reasons.join()).not.toContain('ACTOR_NO_QUORUM');
    });
    expect(cluster.ownedShards('b')).toBe(6);
  });

  scenario('a node that returns from downtime fails no call', 'abc', async (cluster) => {
    await cluster.shutDown('c');
    // After a shorter downtime, the leader still has the log that the node needs, so there is nothing to copy.
    await cluster.sleep(30_000);
    await cluster.fill('a');
    await cluster.expectNoOutage(() => cluster.launch('c').then(() => cluster.untilCopied('c')));
    expect(cluster.ownedShards('c')).toBe(4);
  });

  for (const ms of [3_000, 30_000])
    scenario(
      `a node that returns from a partition of ${ms} ms takes no shards while it copies`,
      'abc',
      async (cluster) => {
        const heal = cluster.network.isolate('c');
        await cluster.sleep(ms);
        await cluster.fill('a');
        heal();
        while (!cluster.node('c').health().reasons.join().includes('copying')) await cluster.sleep(10);
        await cluster.expectNoOutage(async () => {
          await cluster.sleep(500);
          // The returning node's own copy of the shard table may still be behind.
          expect(cluster.ownedShards('a') + cluster.ownedShards('b')).toBe(12);
          await cluster.untilCopied('c');
        });
        expect(cluster.ownedShards('c')).toBe(4);
      },
    );

  for (const leave of [false, true])
    scenario(
      `the only node with the data serves again after a stop during a copy (leave: ${leave})`,
      'a',
      async (cluster) => {
        await cluster.expectNoOutage(() => cluster.fill('a'));
        await cluster.launch('b');
        await cluster.sleep(1_000);
        await cluster.shutDown('a', { leave, deadlineMs: 3_000 });
        await cluster.sleep(10_000);
        expect(cluster.node('b').health().ready).toBe(false);
        expect(cluster.ownedShards('b')).toBe(0);
        await cluster.launch('a');
        await cluster.untilReady('a');
        await cluster.expectNoOutage(() => cluster.untilReady('b'));
      },
    );

  scenario('a node with the wrong store option is never ready, and fails no call', 'abc', (cluster) =>
    cluster.expectNoOutage(async () => {
      await cluster.shutDown('c');
      await cluster.launch('c', { isOnDisk: !isOnDisk });
      for (let ms = 0; ms < 3_000; ms += 1) {
        expect(cluster.node('c').health().ready).toBe(false);
        await cluster.sleep(1);
      }
      expect(cluster.node('c').health().reasons.join()).toContain('the option "storage"');
    }),
  );
});
