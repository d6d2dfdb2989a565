// Tests that a node without memory for idle entities doesn't delay its runs.

import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

test('a run that is passivated during a short sleep continues on time', async () => {
  const world = new World();
  world.entitiesMaxBytes = 1;
  const code = workflow(Job, async (run) => {
    const startMs = await run.step('before', () => world.nowMs);
    await run.sleep('pause', 3_000);
    return (await run.step('after', () => world.nowMs)) - startMs;
  });
  const one = (await world.node('a', code)).get('1');
  await world.settle(one.start(''));
  await world.pass(60_000);
  expect(await world.settle(one.result())).toBeLessThan(3_100);
});
