/* oxlint-disable typescript/unbound-method -- the subject of these tests */

import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

test('the methods of a run work when destructured', async () => {
  const seen: unknown[] = [];
  const job = workflow(
    Job,
    async ({ step, sleep, until, child, again, cancel, since, now, progress, entities }, input) => {
      if (input === 'child') return 'grown';
      if (input === 'again') throw cancel('enough');
      entities(Job);
      const beganMs = now();
      await sleep('nap', 1_000);
      progress('awake');
      const values = [since(1), now() - beganMs >= 1_000, await child('child', Job, 'child')];
      const { payload } = await until('note');
      await step('report', () => seen.push(...values, payload));
      return again('again');
    },
  );
  const world = new World({ hasOutbox: true });
  await world.settle((await world.node('a', job)).get('1').start('first'));
  await world.pass(5_000);
  const one = (await world.deploy(job)).get('1');
  await world.settle(one.tell.note('hello'));
  await expect(world.settle(one.result())).rejects.toThrow('cancelled: enough');
  expect(seen).toEqual([true, true, 'grown', 'hello']);
});
