// Tests that after `retry()` a run is either correct or stuck, and that its history loses no entry.

import { expect, test } from 'vitest';
import { fits, workflow } from '../src/index.ts';
import { forEachCollectingErrors, stuckRun } from './stuck-run.ts';
import { Job, World } from './world.ts';

test('retry() fails with WORKFLOW_CHANGED instead of giving a step the result of a later loop iteration', async () => {
  const run = await stuckRun((step) =>
    forEachCollectingErrors(['!ann', 'bob'], (name) => step(name).then(() => step('pay', `pay ${name}`))),
  );
  expect([await run.retry(), await run.retry()]).toEqual(['WORKFLOW_CHANGED', 'WORKFLOW_CHANGED']);
  expect(run.effects).toEqual(['bob', 'pay bob', '!ann']);
  expect([await run.cancel(), run.undone]).toEqual(['cancelled', ['!ann', 'pay bob', 'bob']]);
});

test('retry() does not reuse the idempotency key of a step that failed in a later loop iteration', async () => {
  const run = await stuckRun((step) =>
    forEachCollectingErrors(['!ann', 'bob'], (name) => step(name).then(() => step('pay', `!pay ${name}`))),
  );
  expect([await run.retry(), run.effects]).toEqual(['WORKFLOW_CHANGED', ['bob', '!ann']]);
});

test('retry() does not repeat a step that a later loop iteration has already run', async () => {
  const run = await stuckRun((step) =>
    forEachCollectingErrors(['ann', 'bob'], async (name) => {
      if (name === 'ann') await step('!check');
      await step('pay', `pay ${name}`);
    }),
  );
  expect([await run.retry(), run.effects]).toEqual(['WORKFLOW_CHANGED', ['pay bob', '!check']]);
});

test('after a retry, a step does not get the result of a same-named step in a finally block', async () => {
  const run = await stuckRun(async (step, own, argumentsOf) => {
    try {
      await step('!ship');
      await step('pack');
      await step('pay', 'pay ann');
    } finally {
      await own.step(...argumentsOf('pay', 'pay the fee'));
    }
  });
  expect([await run.retry(), run.effects]).toEqual(['WORKFLOW_CHANGED', ['pay the fee', '!ship', 'pack']]);
});

test('a run stays stuck after retry() if its catch block has already run a refund step', async () => {
  const run = await stuckRun(async (step) => {
    await step('charge');
    await step('!ship').catch((error: unknown) => step('refund').then(() => Promise.reject(error as Error)));
  });
  const before = await run.history();
  expect(await run.status()).toMatchObject({ step: '!ship', stepsAfterFailure: ['refund'] });
  expect(await run.retry()).toBe('WORKFLOW_CHANGED');
  expect(await run.status()).toMatchObject({ step: 'refund', stepsAfterFailure: ['refund'] });
  const after = await run.history();
  expect(after.entries).toMatchObject([...before.entries, { name: '!ship', is: 'done' }]);
  expect(await fits(run.code, after)).toEqual({ ok: true });
  expect([await run.cancel(), run.undone]).toEqual(['cancelled', ['!ship', 'refund', 'charge']]);
});

test('a loop with a finally block finishes after a retry', async () => {
  const run = await stuckRun(async (step, own, argumentsOf) => {
    for (const item of ['a', '!b', 'c']) {
      try {
        await step('work', item);
      } finally {
        await own.step(...argumentsOf('clean', `clean ${item}`));
      }
    }
  });
  expect([await run.retry(), run.effects]).toEqual([
    'done',
    ['a', 'clean a', 'clean !b', '!b', 'c', 'clean c'],
  ]);
});

test('all failed parallel branches continue after a retry', async () => {
  const run = await stuckRun(async (step) => {
    const branches = ['!a', 'b', '!c'].map((name) => step(name).then(() => step(`ship ${name}`)));
    await Promise.allSettled(branches).then(() => Promise.all(branches));
  });
  expect([await run.retry(), run.effects.toSorted()]).toEqual([
    'done',
    ['!a', '!c', 'b', 'ship !a', 'ship !c', 'ship b'],
  ]);
  expect(await run.status()).not.toHaveProperty('stepsAfterFailure');
});

test('after a retry, a step of an inner loop does not get the result of the next outer iteration', async () => {
  const run = await stuckRun((step, own, argumentsOf) =>
    forEachCollectingErrors(['!a', 'b'], async (outer) => {
      for (const id of [`${outer}0`, `${outer}1`]) {
        try {
          await step('pay', id);
        } finally {
          await own.step(...argumentsOf(`log ${id}`));
        }
        await step(`ship ${id}`);
      }
    }),
  );
  const before = run.effects.length;
  expect([await run.retry(), run.effects.slice(before)]).toEqual(['WORKFLOW_CHANGED', ['!a0', 'ship !a0']]);
});

test('run.version at a line is the same before and after a retry', async () => {
  const [world, fees] = [new World(), [] as string[]];
  const nameOf = (run: { version: number }, version: number, name: string) =>
    version > 1 && run.version > 1 ? `new ${name}` : name;
  let isDown = true;
  const code = (version: number) =>
    workflow(
      Job,
      async (run) => {
        try {
          await run.step('ship', () => isDown && Promise.reject(new Error('down')), { retry: { max: 0 } });
          await run.step(nameOf(run, version, 'mail'), () => {});
        } catch (error) {
          await run.sleep('a while', 3_000);
          throw error;
        } finally {
          const name = nameOf(run, version, 'fee');
          await run.step(name, () => fees.push(name));
        }
      },
      { version },
    );
  await world.settle((await world.node('a', code(1))).get('1').start(''));
  await world.pass(100);
  const one = (await world.deploy(code(2))).get('1');
  await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  isDown = false;
  await world.settle(one.retry());
  await world.pass(100);
  expect(fees).toEqual(['new fee']);
});

test('a retried run can be cancelled if a deploy added a finally step while a parallel step was running', async () => {
  const [world, undone] = [new World(), [] as string[]];
  let isDown = true;
  const code = (version: number) =>
    workflow(
      Job,
      async (run) => {
        const step = (name: string, body: () => unknown) =>
          run.step(name, body, { retry: { max: 0 }, undo: () => void undone.push(name) });
        const audit = step('audit', () => version === 1 && new Promise(() => {}));
        try {
          await step('ship', () => isDown && Promise.reject(new Error('down')));
          await run.sleep('delivery', 60_000);
        } finally {
          const hasFee = version > 1 && run.version > 1;
          await audit;
          if (hasFee) await step('fee', () => {});
        }
      },
      { version },
    );
  await world.settle((await world.node('a', code(1))).get('1').start(''));
  await world.pass(100);
  const one = (await world.deploy(code(2))).get('1');
  await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  isDown = false;
  await world.settle(one.retry());
  await world.pass(100);
  const reloaded = (await world.deploy(code(2))).get('1');
  await world.settle(reloaded.cancel());
  await expect(world.settle(reloaded.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  expect(undone.toSorted()).toEqual(['audit', 'fee', 'ship']);
});

test('in nested loops, retry() does not reuse the idempotency key of a failed step from another iteration', async () => {
  const run = await stuckRun((step) =>
    forEachCollectingErrors(['!a', '!b'], (outer) =>
      step('pay', `${outer}0`).then(() => step('pay', `${outer}1`)),
    ),
  );
  const nested = await stuckRun((step) =>
    forEachCollectingErrors(['!a', '!b'], async (outer) => {
      for (const inner of [0, 1]) await step('pay', `${outer}${inner}`);
    }),
  );
  for (const one of [run, nested])
    expect([await one.retry(), one.effects]).toEqual(['WORKFLOW_CHANGED', ['!a0']]);
});

test('parallel branches with the same step names finish after a retry', async () => {
  const run = await stuckRun(async (step) => {
    const branches = ['!a', 'b', 'c'].map((id) => step('pay', id).then(() => step('ship', `ship ${id}`)));
    await Promise.allSettled(branches).then(() => Promise.all(branches));
  });
  expect([await run.retry(), run.effects]).toEqual(['done', ['b', 'c', 'ship b', 'ship c', '!a', 'ship !a']]);
});

test('retry() does not confuse a run.until in a try block with one that already ran in the finally block', async () => {
  const run = await stuckRun(async (step, own) => {
    try {
      await step('!ship');
      await own.until('note', { timeoutMs: 10 });
    } finally {
      await Promise.race([own.until('note'), own.sleep('a while', 10)]);
    }
  });
  expect(await run.retry()).toBe('WORKFLOW_CHANGED');
});

test('retry() fails with WORKFLOW_CHANGED if a deploy has renamed the failed step, even on a second retry', async () => {
  const [world, ran] = [new World(), [] as string[]];
  const code = (name: string) =>
    workflow(Job, async (run) => {
      const failing = (own: string, ms: number) =>
        run.step(own, () => world.sleep(ms).then(() => (ran.push(own), Promise.reject(new Error('down')))), {
          retry: { max: 0 },
        });
      run
        .sleep('a while', 1_500)
        .then(() => failing('audit', 0))
        .catch(() => {});
      await run.sleep('first', 10);
      await failing(name, 1_000);
    });
  const before = (await world.node('a', code('pay'))).get('1');
  await expect(world.settle(before.run(''))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  await world.settle(before.retry());
  await world.pass(2_000);
  const after = (await world.deploy(code('charge'))).get('1');
  await world.settle(after.retry());
  await world.pass(10_000);
  expect(ran).toEqual(['pay', 'audit', 'pay']);
  expect((await world.settle(after.status())).error?.code).toBe('WORKFLOW_CHANGED');
});

test.each([
  ['in each iteration', ['pay bob', 'mail bob', '!check']],
  ['in the failed iteration only', ['pay bob', '!check']],
])(
  "retry() does not repeat a later loop item's payment step when another step follows it %s",
  async (where, effects) => {
    const run = await stuckRun(async (step) => {
      const errors: unknown[] = [];
      for (const name of ['ann', 'bob']) {
        try {
          if (name === 'ann') await step('!check');
          await step('pay', `pay ${name}`);
          if (name === 'ann' || where === 'in each iteration') await step(`mail ${name}`);
        } catch (error) {
          errors.push(error);
        }
      }
      if (errors.length > 0) throw errors[0];
    });
    expect([await run.retry(), run.effects]).toEqual(['WORKFLOW_CHANGED', effects]);
  },
);

test("retry() does not repeat the last loop item's step when the middle item had failed", async () => {
  const run = await stuckRun(async (step) => {
    const errors: unknown[] = [];
    for (const name of ['zoe', 'ann', 'bob']) {
      try {
        if (name === 'ann') await step('!check');
        await step('pay', `pay ${name}`);
        if (name !== 'bob') await step(`mail ${name}`);
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  });
  expect(await run.retry()).toBe('WORKFLOW_CHANGED');
  expect(run.effects.filter((one) => one === 'pay bob')).toHaveLength(1);
});

test.each<[string, (result: unknown) => unknown]>([
  ['ignores', () => {}],
  ['reads', (result) => (result as number).toFixed().length],
  ['validates', (result) => typeof result === 'number' || Promise.reject(new Error('invalid'))],
])(
  "retry() never gives one loop item another item's result when the loop %s the next step's result",
  async (_, use) => {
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
        if (typeof (await step('pay', `pay ${name}`)) === 'number') paid.push(name);
        if (name === 'ann') await use(await step('mail'));
      }
      if (last !== undefined) throw last as Error;
    });
    expect([await run.retry(), run.effects]).toEqual(['WORKFLOW_CHANGED', ['pay bob', '!check']]);
    expect(paid).not.toContain('ann');
    expect([await run.cancel(), run.undone]).toEqual(['cancelled', ['!check', 'pay bob']]);
  },
);

test('a helper with a finally block finishes after a retry, including its later steps and waits', async () => {
  const run = await stuckRun(async (step, own, argumentsOf) => {
    try {
      await step('!ship');
    } finally {
      await own.step(...argumentsOf('release'));
    }
    await step('mail', `mail ${((await step('count')) as number).toFixed()}`);
    await own.until('note', { timeoutMs: 10 });
  });
  expect([await run.retry(), run.effects]).toEqual(['done', ['release', '!ship', 'count', 'mail 3']]);
});

test('a loop with a step name per item finishes after a retry, even if the function validates later results', async () => {
  const run = await stuckRun(async (step) => {
    await forEachCollectingErrors(['!ann', 'bob'], step);
    if (typeof (await step('count')) !== 'number') throw new Error('invalid');
  });
  expect([await run.retry(), run.effects]).toEqual(['done', ['bob', '!ann', 'count']]);
});

test.each<[string, (result: { next?: unknown }) => unknown]>([
  ['validates', (result) => typeof result === 'object' || Promise.reject(new Error('invalid'))],
  ['waits for', (result) => typeof result === 'object' || new Promise(() => {})],
  [
    'follows the links of',
    (result) => {
      for (let node: unknown = result; node !== undefined;) node = (node as typeof result).next;
    },
  ],
])(
  "a workflow with a finally block finishes after retry(), even if its later code %s a step's result",
  async (_, use) => {
    const [world, released] = [new World(), [] as string[]];
    let isDown = true;
    const code = workflow(Job, async (run) => {
      try {
        await run.step('ship', () => isDown && Promise.reject(new Error('down')), { retry: { max: 0 } });
      } finally {
        await run.step('release', ({ key }) => released.push(key));
      }
      await use(await run.step('list', () => ({})));
      return 'shipped';
    });
    const one = (await world.node('a', code)).get('1');
    await expect(world.settle(one.run(''))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
    isDown = false;
    await world.settle(one.retry());
    expect([await world.settle(one.result()), released.length]).toEqual(['shipped', 1]);
  },
);

test("retry() never gives one loop item another item's result when a catch block has a step of the same name", async () => {
  const paid: string[] = [];
  const run = await stuckRun(async (step) => {
    try {
      await forEachCollectingErrors(['ann', 'bob'], async (name) => {
        if (name === 'ann') await step('!check');
        if (typeof (await step('pay', `pay ${name}`)) === 'number') paid.push(name);
        if (name === 'ann') await step('mail');
      });
    } catch (error) {
      await Promise.all([step('alert'), step('pay', 'pay the fee')]);
      throw error;
    }
  });
  expect([await run.retry(), paid.includes('ann')]).toEqual(['WORKFLOW_CHANGED', false]);
});
