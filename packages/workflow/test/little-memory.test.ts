// Tests that a node without memory for idle entities doesn't delay its runs.

import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { ids, Job, never, World } from './world.ts';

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

test('a loaded run counts its steps towards entitiesMaxBytes, also after a replay', async () => {
  const world = new World();
  world.entitiesMaxBytes = 1e9;
  const code = workflow(Job, async (run) => {
    for (const _ of ids(100)) await run.step('work', () => 1);
    await run.step('hold', never);
  });
  const used = () =>
    world
      .cluster('a')
      .inspect()
      .capacity?.find(({ limit }) => limit === 'entitiesMaxBytes')?.used;
  await world.settle((await world.node('a', code)).get('1').start(''));
  await world.pass(2_000);
  expect(used()).toBeGreaterThan(150_000);
  await world.settle((await world.deploy(code)).get('1').status());
  expect(used()).toBeGreaterThan(150_000);
  expect(used()).toBeLessThan(250_000);
});
