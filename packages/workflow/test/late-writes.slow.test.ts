// Holds back each write of a run in turn, and lets it reach the store after the run has ended and was removed.
// The model: the run executes once, and the late write changes nothing.

import { describe, expect, test } from 'vitest';
import { type RunHandle, workflow } from '../src/index.ts';
import { day, Job, never, World } from './world.ts';

type Removal = (world: World, run: RunHandle<typeof Job.messages>) => Promise<unknown>;

const removals: Record<string, { keepMs?: number; remove: Removal; remains?: true }> = {
  'delete()': { remove: (world, run) => world.settle(run.delete()) },
  'the deletion of its entity': {
    remove: (world) => world.settle(world.cluster('a').entities(Job).delete('7')),
  },
  'a keepMs of 0': { keepMs: 0, remove: async () => {} },
  'the expiry of its result': { remove: (world) => world.jump(day), remains: true },
  'the expiry of its id': { remove: (world) => world.jump(day).then(() => world.jump(7 * day)) },
};

describe.each(['times out', 'is cut off by a crash'])('a write that %s', (fault) => {
  test.each(Object.keys(removals))('revives no run after %s', async (name) => {
    const { keepMs, remove, remains = false } = removals[name]!;
    for (let heldAt = 0; ; heldAt += 1) {
      const world = new World();
      const keys = new Set<string>();
      const job = workflow(Job, async (run) => {
        await run.step('snapshot', ({ key }) => (keys.add(key), 'x'.repeat(3_000)));
        await run.step('event', ({ key }) => void keys.add(key));
      });
      let run = (await world.node('a', job, { keepMs })).get('7');
      let held: (() => unknown) | undefined;
      world.losesWrite = () => {
        if (world.writes.length === heldAt) world.replacesNextWrite = (write) => ((held = write), never());
        return false;
      };
      let isDone = false;
      void run.run('', { timeoutMs: 300_000 }).then(() => (isDone = true));
      await world.until(() => isDone || held !== undefined);
      if (held === undefined) return expect(heldAt).toBeGreaterThan(2);
      if (fault !== 'times out') {
        run = (await world.deploy(job, { keepMs })).get('7');
        await world.settle(run.run(''));
      } else await world.until(() => isDone);

      await world.pass(70_000);
      await remove(world, run);
      await world.jump(900_000);
      const before = await world.stored('7');
      expect(before !== '').toBe(remains);
      await expect(held()).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
      await world.pass(60_000);
      expect([await world.stored('7'), keys.size]).toEqual([before, 2]);
    }
  });
});
