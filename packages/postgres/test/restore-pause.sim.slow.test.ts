// Alternates failovers and restores under running nodes, one of which reaches the restored database late.

import { Chronicle, RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';

import { startCluster } from './default-cluster.ts';
import { SimulatedDatabase } from './simulated-database.ts';

test.each([1, 2, 3])(
  'a node holds no lease with an open gate between each restore and its resume (seed %i)',
  async (seed) => {
    const { simulation, database, nodes, measure } = await startCluster({}, 0, new SimulatedDatabase(), seed);
    const random = new RandomStream(seed);
    const openGates = () => nodes.filter(({ cluster }) => cluster.workGate.isOpen).length;
    const haveLeases = () => nodes.every((node) => node.holdsLease());
    for (let round = 0; round < 2; round += 1) {
      database.replace();
      await simulation.advance(40_000);
      expect([haveLeases(), openGates()]).toEqual([true, 3]);

      const restore = database.dump();
      await simulation.advance(random.below(5_000));
      database.stop(15_000);
      await simulation.advance(14_000);
      restore();
      const cutOff = nodes[random.below(3)]!.name;
      database.disconnected.add(cutOff);
      simulation.after(random.below(25_000), () => database.disconnected.delete(cutOff));
      for (let elapsedMs = 0; elapsedMs < 60_000; elapsedMs += 20) {
        await simulation.advance(20);
        expect(nodes.filter((node) => node.holdsLease() && node.cluster.workGate.isOpen)).toEqual([]);
      }
      expect([haveLeases(), openGates()]).toEqual([true, 0]);

      const { cluster } = nodes[random.below(3)]!;
      database.stop(2_000);
      await expect(simulation.settle(cluster.resume())).rejects.toMatchObject({
        code: 'ACTOR_STORAGE_UNAVAILABLE',
      });
      await simulation.advance(5_000);
      expect(openGates()).toBe(0);
      expect(await simulation.settle(cluster.resume())).toEqual({ wasPaused: true, pending: [] });
      expect(await measure(() => openGates() === 3)).toBeLessThan(round === 0 ? 1 : 1_500);
    }
  },
);

test('a group whose log is paused for longer than one attempt opens in a later attempt', async () => {
  const { simulation, database, leader, follower, crash } = await startCluster();
  await simulation.settle(follower.cluster.replicate('journal', new Chronicle()));
  crash(follower.name);
  database.pauseAlone('journal');
  const outcomes: unknown[] = [];
  while (outcomes.length < 5 && !outcomes.includes('open')) {
    const opening = leader.cluster.replicate('journal', new Chronicle());
    outcomes.push(
      await simulation.settle(
        opening.then(
          () => 'open',
          ({ code }) => code,
        ),
      ),
    );
  }
  expect(outcomes).toEqual(['ACTOR_NO_QUORUM', 'ACTOR_NO_QUORUM', 'open']);
});
