// Compares schedules with a calendar, while nodes crash or are replaced and the store fails around each occurrence.

import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { workflow } from '../src/index.ts';
import { day, ids, Job, World } from './world.ts';

test.each(seeds({ first: 1, count: 30 }))(
  'each occurrence starts one run, with the time and the input that status() has shown (seed %i)',
  async (seed) => {
    const dice = new Simulation({ seed }).runtime('dice');
    const pick = (count: number): number => Math.floor(dice.random() * count);
    const [world, reports, expected] = [
      new World({ hasRaft: true }),
      new Map<string, string>(),
      [] as string[],
    ];
    world.storeMs = 20;
    const job = workflow(Job, async (run, input) => {
      // A replay with another time would not match the history.
      await run.sleep(`for ${run.scheduledMs}`, 50);
      if (!input.endsWith('!')) return run.again(`${input}!`);
      return run.step('report', () => void reports.set(run.id, `${input} ${run.scheduledMs}`));
    });
    const options = { deployGapMs: 0 };
    const runs = await world.node('a', job, options);
    const nodes = ['b', 'c'];
    for (const name of nodes) await world.node(name, job, options);
    const wallMs = (): number => world.cluster('a').system.runtime.wallMs();
    for (let round = 0; round < 4; round += 1) {
      const dueMs = Math.ceil(wallMs() / day) * day;
      for (const id of ids(6)) {
        const input = `${id} ${round}`;
        await world.settle(runs.get(id).every({ cron: '0 0 * * *' }, input));
        expect(await world.settle(runs.get(id).status())).toMatchObject({ state: 'scheduled', input, dueMs });
        expected.push(`${input}! ${dueMs}`);
      }
      await world.jump(dueMs - wallMs() - 20_000);
      await world.pass(dueMs - wallMs() - 20 + pick(200));
      const fault = (seed + round) % 3;
      if (fault === 0) {
        world.isStoreDown = true;
        await world.pass(pick(90_000));
        world.isStoreDown = false;
      } else {
        const name = nodes.shift()!;
        if (fault === 1) world.kill(name);
        else await world.stop(name);
        await world.pass(30_000);
        nodes.push(`n${round}`);
        await world.node(`n${round}`, job, options);
      }
      await world.until(() => reports.size >= expected.length);
      await world.pass(120_000);
      expect([...reports.values()].sort()).toEqual(expected.toSorted());
    }
  },
);
