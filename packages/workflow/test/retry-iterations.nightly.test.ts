// After `retry()`, a step that followed the failure is only reused if it certainly belongs to the same iteration of a loop.

import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { forEachCollectingErrors, type Step, stuckRun } from './stuck-run.ts';
import { Job, World } from './world.ts';

test("an item that is added to a work queue after retry() does not get another item's step result", async () => {
  const paid = new Set<string>();
  const run = await stuckRun(async (step) => {
    const [queue, errors] = [['ann', 'bob'], [] as unknown[]];
    for (let name = queue.shift(); name !== undefined; name = queue.shift()) {
      try {
        await step('pay', `pay ${name}`);
        paid.add(name);
        await step(`ship ${name}`, name === 'ann' ? '!ship' : 'ship');
        if (name === 'ann') queue.unshift('cy');
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw new AggregateError(errors);
  });
  expect([await run.retry(), paid.has('cy')]).toEqual(['WORKFLOW_CHANGED', false]);
});

test.each<[string, (step: Step, name: string) => Promise<unknown>]>([
  ['stops at the first payment', async () => 'stop'],
  ['stops on an unexpected result', async (step) => typeof (await step('mail')) !== 'number' && 'stop'],
])("retry() never gives one loop item another item's result when the loop %s", async (_, next) => {
  const paid: string[] = [];
  const run = await stuckRun(async (step) => {
    let last: unknown;
    for (const name of ['ann', 'bob']) {
      try {
        if (name === 'ann') await step('!check');
      } catch (error) {
        last = error;
        continue;
      }
      await step('pay', `pay ${name}`);
      paid.push(name);
      if (name === 'bob' || (await next(step, name)) === 'stop') break;
    }
    if (last !== undefined) throw last as Error;
  });
  expect([await run.retry(), paid.includes('ann')]).toEqual(['WORKFLOW_CHANGED', false]);
});

test.each<[string, (step: Step, name: string, pay: () => Promise<void>) => Promise<void>]>([
  [
    'follows a finally block',
    async (step, name, pay) => {
      try {
        if (name === 'ann') await step('!check');
      } finally {
        if (name === 'ann') await step('release');
      }
      await pay();
    },
  ],
  [
    'is in the finally block of another try statement',
    async (step, name, pay) => {
      if (name === 'ann') await step('!check');
      try {
        await Promise.resolve();
      } finally {
        await pay();
      }
    },
  ],
  [
    'is conditional within a finally block',
    async (step, name, pay) => {
      let isChecked = false;
      try {
        if (name === 'ann') await step('!check');
        isChecked = true;
      } finally {
        if (isChecked) await pay();
      }
    },
  ],
])("retry() never gives one loop item another item's result when the step %s", async (_, each) => {
  const paid: string[] = [];
  const run = await stuckRun(async (step) => {
    const errors: unknown[] = [];
    for (const name of ['ann', 'bob']) {
      try {
        await each(step, name, async () => void paid.push((await step('pay', `pay ${name}`), name)));
        break;
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  });
  expect([await run.retry(), paid.includes('ann')]).toEqual(['WORKFLOW_CHANGED', false]);
});

test('after retry(), a step that has not run before is executed, and the workflow function sees only its real result', async () => {
  const results = new Set<string>();
  const run = await stuckRun(async (step, own, argumentsOf) => {
    try {
      await step('!ship');
    } finally {
      await own.step(...argumentsOf('release'));
    }
    results.add(typeof (await step('count')));
  });
  expect([await run.retry(), [...results]]).toEqual(['done', ['number']]);
});

test('a helper with a catch block that rethrows and two steps in its finally block finishes after a retry', async () => {
  const run = await stuckRun(async (step, own, argumentsOf) => {
    try {
      await step('lock');
      await step('!ship', `!ship ${'}'.replace(/['{]/, '')}`);
    } catch (error) {
      throw new Error('not shipped', { cause: error });
    } finally {
      await own.step(...argumentsOf('unlock'));
      await own.step(...argumentsOf('log'));
    }
  });
  expect([await run.retry(), run.effects]).toEqual(['done', ['lock', 'unlock', 'log', '!ship }']]);
});

test('a loop whose steps are all named after their item finishes after a retry', async () => {
  const run = await stuckRun((step) =>
    forEachCollectingErrors(['!ann', 'bob', 'cy'], async (name) => {
      await step(`pay ${name}`);
      await step(name);
    }),
  );
  expect([await run.retry(), run.effects.slice(-2)]).toEqual(['done', ['cy', '!ann']]);
});

test('after a retry, an inner loop does not see a result from the next iteration of the outer loop', async () => {
  const seen = new Set<string>();
  const run = await stuckRun((step) =>
    forEachCollectingErrors(['a', 'b'], async (outer) => {
      for (const id of [`${outer}0`, `${outer}1`]) {
        await step('pay', `pay ${id}`);
        seen.add(id);
        await step(`ship ${id}`, id === 'a0' ? '!ship' : 'ship');
      }
    }),
  );
  expect([await run.retry(), seen.has('a1')]).toEqual(['WORKFLOW_CHANGED', false]);
});

test("an item that is added during a for…of loop after retry() does not get another item's step result", async () => {
  const [world, paid] = [new World(), new Set<string>()];
  let isDown = true;
  const code = workflow(Job, async (run) => {
    const [names, errors] = [['ann', 'bob'], [] as unknown[]];
    for (const name of names) {
      try {
        await run.step('pay', () => name);
        paid.add(name);
        const ship = () => isDown && name === 'ann' && Promise.reject(new Error('down'));
        await run.step(`ship ${name}`, ship, { retry: { max: 0 } });
        if (name === 'ann') names.splice(1, 0, 'cy');
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw new AggregateError(errors);
  });
  const one = (await world.node('a', code)).get('1');
  await expect(world.settle(one.run(''))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  isDown = false;
  await world.settle(one.retry());
  await world.pass(200);
  const { error } = await world.settle(one.status());
  expect([error?.code, paid.has('cy')]).toEqual(['WORKFLOW_CHANGED', false]);
});

test("retry() never gives one item another item's result when a second loop processes the successful items", async () => {
  const paid = new Set<string>();
  const run = await stuckRun(async (step) => {
    const [shipped, errors] = [[] as string[], [] as unknown[]];
    for (const name of ['!ann', 'bob'])
      await step(name).then(
        () => shipped.push(name),
        (error: unknown) => errors.push(error),
      );
    for (const name of shipped) await step('pay', `pay ${name}`).then(() => paid.add(name));
    if (errors.length > 0) throw new AggregateError(errors);
  });
  expect([await run.retry(), paid.has('!ann')]).toEqual(['WORKFLOW_CHANGED', false]);
});

test("an item that is added to a loop after retry() does not get another item's result from a finally block", async () => {
  const paid = new Set<string>();
  const run = await stuckRun(async (step, own, argumentsOf) => {
    const names = ['ann', 'bob'];
    await forEachCollectingErrors(names, async (name) => {
      try {
        if (name === 'ann') await step('!check').then(() => names.splice(1, 0, 'cy'));
      } finally {
        await own.step(...argumentsOf('pay', `pay ${name}`));
        paid.add(name);
        await own.step(...argumentsOf(`log ${name}`));
      }
    });
  });
  expect([await run.retry(), paid.has('cy')]).toEqual(['WORKFLOW_CHANGED', false]);
});
