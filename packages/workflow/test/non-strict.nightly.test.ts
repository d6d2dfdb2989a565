// Cases in which a run that is not strict must not repeat or misdirect an effect.

import { silentLogger } from '@actor/core';
import { expect, test } from 'vitest';
import { limits, workflow } from '../src/index.ts';
import { forEachCollectingErrors, stuckRun } from './stuck-run.ts';
import { day, Job, World } from './world.ts';

test('retry() does not repeat a failure that the function has handled', async () => {
  const run = await stuckRun((step) =>
    forEachCollectingErrors(['!ann', 'bob'], async (name) => {
      await step(`look up ${name}`, name);
      await step(`card ${name}`, `!card ${name}`).catch(() => step(`wallet ${name}`));
    }),
  );
  await run.retry();
  expect(run.effects).toEqual(['bob', 'wallet bob', '!ann', '!card !ann']);
});

test('retry() does not repeat a failure that a parallel branch has handled', async () => {
  const run = await stuckRun(async (step) => {
    const branches = [step('!ship'), step('!card').catch(() => step('wallet'))];
    await Promise.allSettled(branches).then(() => Promise.all(branches));
  });
  expect([await run.retry(), run.effects]).toEqual(['done', ['wallet', '!ship']]);
});

test('one retry() finishes a loop that throws only the first of its failures', async () => {
  const run = await stuckRun(async (step) => {
    const errors: unknown[] = [];
    for (const name of ['!ann', '!bob', '!cy', 'dan'])
      await step(`pay ${name}`, name).catch((error) => errors.push(error));
    if (errors.length > 0) throw errors[0];
  });
  expect([await run.retry(), run.effects]).toEqual(['done', ['dan', '!ann', '!bob', '!cy']]);
});

test('retry() does not pay an item again under the name of another version', async () => {
  const [world, paid] = [new World(), [] as string[]];
  let isDown = true;
  const code = (version: number) =>
    workflow(
      Job,
      (run) =>
        forEachCollectingErrors(['ann', 'bob', 'cy'], async (name) => {
          const check = () => isDown && name === 'ann' && Promise.reject(new Error('down'));
          await run.step(`check ${name}`, check, { retry: { max: 0 } });
          const isNew = version > 1 && run.version > 1;
          await run.sleep(`notice to ${name}`, 100);
          await run.step(`${isNew ? 'transfer' : 'pay'} ${name}`, () => void paid.push(name));
          await run.sleep(`report ${name}`, 800);
        }),
      { version },
    );
  await world.settle((await world.node('a', code(1))).get('1').start(''));
  await world.pass(500);
  const one = (await world.deploy(code(2))).get('1');
  await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  isDown = false;
  await world.settle(one.retry());
  await expect(world.settle(one.result())).rejects.toMatchObject({ cause: { code: 'WORKFLOW_CHANGED' } });
  expect(paid).toEqual(['bob', 'cy']);
});

test.each(['before', 'after'])(
  'a step is undone with the run.version that it ran with, if cancelled %s newer code has followed a rollback',
  async (when) => {
    const [world, log] = [new World(), [] as string[]];
    const code = (version: number) =>
      workflow(
        Job,
        async (run) => {
          const bank = version > 1 && run.version > 1 ? 'new' : 'old';
          const step = (name: string) =>
            run.step(name, () => log.push(`${name} ${bank}`), {
              undo: () => log.push(`undo ${name} ${bank}`),
            });
          await step('charge');
          if (bank === 'new') await run.step('score', () => {}, { limit: { name: 'scoring', atOnce: 1 } });
          await step('pack');
          await run.sleep('cool-off', day);
        },
        { version },
      );
    const first = (await world.node('a', code(2))).get('1');
    await world.settle(limits(world.cluster('a')).get('scoring').pause());
    await world.settle(first.start(''));
    await world.pass(1_000);
    await world.settle((await world.deploy(code(1))).get('1').tell.note(''));
    await world.pass(1_000);
    const one = (await world.deploy(code(2))).get('1');
    if (when === 'after') await world.settle(one.tell.note('')).then(() => world.pass(6_000));
    await world.settle(one.cancel());
    await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(log).toEqual(['charge new', 'pack old', 'undo pack old', 'undo charge new']);
  },
);

test('retry() warns once about a reused step that followed the failure, and names the option', async () => {
  const [world, warnings] = [new World(), [] as unknown[]];
  const warn = (fields: object, text: string) =>
    void (text.includes('strict: true') && warnings.push(fields));
  world.logger = { ...silentLogger, warn, child: () => world.logger } as never;
  let isDown = true;
  const code = workflow(Job, async (run) => {
    const audit = run.step('audit', () => world.sleep(50));
    try {
      await run.step('ship', () => isDown && Promise.reject(new Error('down')), { retry: { max: 0 } });
    } finally {
      await run.step('unlock', () => {});
    }
    await audit;
    await run.sleep('cool-off', 20_000);
  });
  const one = (await world.node('a', code)).get('1');
  await expect(world.settle(one.run(''))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  isDown = false;
  await world.settle(one.retry());
  await world.settle(one.result());
  expect(warnings).toMatchObject([{ step: 'unlock' }]);
});
