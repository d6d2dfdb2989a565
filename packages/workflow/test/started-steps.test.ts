// A step that may have run keeps its key and is undone. A step that never started is not.

import { describe, expect, test } from 'vitest';
import { fits, type Run, type StepContext, workflow } from '../src/index.ts';
import { ids, Job, never, World } from './world.ts';

type JobRun = Run<typeof Job.messages>;

describe('a deploy while a step is unfinished', () => {
  const interruptions = {
    'is running': never,
    'waits for its next attempt': () => Promise.reject(new Error('socket hang up')),
  };

  function charging(interrupt: () => unknown) {
    const keys: string[] = [];
    const body = ({ key }: StepContext) => (keys.push(key) === 1 ? interrupt() : undefined);
    return { keys, charge: (run: JobRun, name: string) => run.step(name, body, { retry: { minMs: 8_000 } }) };
  }

  test.each(Object.entries(interruptions))(
    'a deploy does not change run.version for a step that %s',
    async (_, interrupt) => {
      const [world, { keys, charge }] = [new World(), charging(interrupt)];
      const code = (version: number) =>
        workflow(
          Job,
          async (run) => {
            await charge(run, run.version > 1 ? 'new' : 'old');
            await run.until('note');
            return run.version;
          },
          { version },
        );
      await world.settle((await world.node('a', code(1))).get('1').start(''));
      await world.pass(100);
      await world.deploy(code(2));
      await world.until(() => keys.length === 2);
      await world.pass(100);
      const replayed = (await world.deploy(code(2))).get('1');
      await world.settle(replayed.tell.note(''));
      expect([await world.settle(replayed.result()), keys]).toEqual([2, [keys[0], keys[0]]]);
    },
  );

  test.each([
    ['start', 'stop'],
    ['startAll', 'stop'],
    ['startAll', 'kill'],
  ] as const)(
    'a run becomes stuck if a deploy renames a step that has already started (run created by %s, node ended by %s)',
    async (how, end) => {
      const [world, { keys, charge }] = [new World(), charging(never)];
      const runs = await world.node(
        'a',
        workflow(Job, (run) => charge(run, 'old')),
        { stopTimeoutMs: 100 },
      );
      const [id = '1'] = await world.settle(
        how === 'start'
          ? runs
              .get('1')
              .start('')
              .then(() => [])
          : runs.startAll(['']),
      );
      await world.pass(100);
      await world[end]('a');
      const renamed = workflow(Job, (run) => charge(run, 'new'));
      const one = (await world.node('a', renamed)).get(id);
      await expect(world.settle(one.result())).rejects.toMatchObject({ cause: { code: 'WORKFLOW_CHANGED' } });
      expect(await fits(renamed, await world.settle(one.history()), { lateMs: 0 })).toMatchObject({
        step: 'old',
      });
      expect(keys).toHaveLength(1);
    },
  );
});

test('a run that newer code has advanced fails with WORKFLOW_CHANGED after a rollback, and resumes after a redeploy', async () => {
  const [world, ran] = [new World(), [] as string[]];
  const code = (version: number) =>
    workflow(
      Job,
      (run) =>
        Promise.all([
          run.step('a', () => (ran.push('a') === 1 ? never() : undefined)),
          run.step(version > 1 && run.version > 1 ? 'new' : 'old', () => ran.push(`b ${version}`)),
        ]),
      { version },
    );
  await world.settle((await world.node('a', code(2), { stepsMax: 1 })).get('1').start(''));
  await world.pass(1_000);
  const rolledBack = (await world.deploy(code(1))).get('1');
  await expect(world.settle(rolledBack.result())).rejects.toMatchObject({
    cause: { code: 'WORKFLOW_CHANGED' },
  });
  await world.settle((await world.deploy(code(2))).get('1').status());
  await world.pass(100);
  expect(ran).toEqual(['a', 'a', 'b 2']);
});

describe('a cancelled run', () => {
  test.each([
    ['a limit', { name: 'bank', atOnce: 1 }, 10],
    ['stepsMax', undefined, 1],
  ])(
    'cancelling does not undo a step that was still waiting for %s, even after a crash',
    async (_, limit, stepsMax) => {
      const [world, undone] = [new World(), [] as string[]];
      const code = workflow(Job, (run) => run.step('pay', never, { limit, undo: () => undone.push(run.id) }));
      const before = await world.node('a', code, { stepsMax });
      for (const id of ids(2)) await world.settle(before.get(id).start('')).then(() => world.pass(1_000));
      const runs = await world.deploy(code, { stepsMax });
      await world.settle(runs.get('1').cancel());
      await world.settle(runs.get('0').cancel());
      await world.until(() => undone.length > 0);
      await world.pass(10_000);
      expect([undone, await world.settle(runs.count({ where: { state: 'cancelled' } }))]).toEqual([['0'], 2]);
    },
  );

  test('cancelling a job right after its batch has crashed undoes the step that was running', async () => {
    const [world, undone] = [new World(), [] as string[]];
    const code = workflow(Job, (run) => run.step('pay', never, { undo: () => undone.push(run.id) }));
    const [id = ''] = await world.settle((await world.node('a', code)).startAll(ids(2)));
    await world.pass(100);
    await world.settle((await world.deploy(code)).get(id).cancel());
    await world.pass(100);
    expect(undone).toEqual([id]);
  });

  test('cancelling a run after one parallel step has failed undoes the step that was still running', async () => {
    const [world, undone] = [new World(), [] as string[]];
    const code = workflow(Job, (run) =>
      Promise.all([
        run.step('pay', () => world.sleep(1_000), { undo: () => undone.push('pay') }),
        run.step('ship', () => Promise.reject(new Error('down')), { retry: { max: 0 } }),
      ]),
    );
    const one = (await world.node('a', code)).get('1');
    await world.settle(one.start(''));
    await world.pass(100);
    await world.settle(one.cancel());
    await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(undone).toEqual(['pay']);
  });

  test('cancelling after a restart undoes a started step, even if the workflow awaits an ordinary promise before it', async () => {
    const [world, undone] = [new World(), [] as string[]];
    const code = workflow(Job, async (run) => {
      await world.sleep(50);
      await run.step('ship', never, { undo: () => undone.push('ship') });
    });
    await world.settle((await world.node('a', code)).get('1').start(''));
    await world.pass(100);
    const one = (await world.deploy(code)).get('1');
    await world.settle(one.cancel());
    await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(undone).toEqual(['ship']);
  });
});

test('graceful shutdowns do not count as crashes', async () => {
  const world = new World();
  let started = 0;
  const code = workflow(Job, (run) => run.step('work', () => ((started += 1), never())));
  const options = { stopTimeoutMs: 100 };
  const runs = await world.node('a', code, options);
  await world.settle(Promise.all(ids(2).map((id) => runs.get(id).start(''))));
  for (const restarts of [1, 2, 3, 4]) {
    await world.until(() => started === 2 * restarts, 40_000);
    await world.stop('a');
    await world.node('a', code, options);
  }
  await world.pass(40_000);
  expect(started).toBe(10);
});

describe('the key of a step', () => {
  const names = ['Łódź', 'mail to ann@example.org', 'x'.repeat(200), 'charge', 'Łódź'];

  test("a step's key is short, ASCII and unique, and does not reveal a name with special characters", async () => {
    const world = new World();
    const code = workflow(Job, (run) => Promise.all(names.map((name) => run.step(name, ({ key }) => key))));
    const one = (await world.node('a', code)).get('1');
    const keys = (await world.settle(one.run(''))) as string[];
    expect(new Set(keys.filter((key) => /^[\w.-]{1,59}$/.test(key) && !key.includes('ann@'))).size).toBe(5);
    expect((await world.settle(one.history())).entries.map(({ name }) => name)).toEqual(names);
  });

  test('a batched step with a non-ASCII name keeps the same idempotency key after a crash', async () => {
    const [world, keys] = [new World(), [] as string[]];
    const code = workflow(Job, (run) => run.step('Łódź', ({ key }) => (keys.push(key) <= 3 ? never() : key)));
    const all = await world.settle((await world.node('a', code)).startAll(ids(3)));
    await world.pass(100);
    expect(world.writes).toHaveLength(1);
    const runs = await world.deploy(code);
    expect(await world.settle(Promise.all(all.map((id) => runs.get(id).result())))).toEqual(keys.slice(0, 3));
    expect(keys.join('')).toMatch(/^[\w.-]+$/);
  });
});

test('a step interrupted by a deploy keeps the old run.version, even if it follows an ordinary await', async () => {
  const [world, ran] = [new World(), [] as string[]];
  const code = (version: number) =>
    workflow(
      Job,
      async (run) => {
        const mail = run.step('mail', () => world.sleep(500));
        await world.sleepAt('a', 100);
        const name = version > 1 && run.version > 1 ? 'new charge' : 'charge';
        await run.step(name, () => (ran.push(name) === 1 ? never() : undefined));
        await mail;
      },
      { version },
    );
  await world.settle((await world.node('a', code(1))).get('1').start(''));
  await world.pass(1_000);
  await world.settle((await world.deploy(code(2))).get('1').result());
  expect(ran).toEqual(['charge', 'charge']);
});

test('a step interrupted by a deploy keeps the old run.version through a later failure and retry()', async () => {
  const [world, ran] = [new World(), new Set<string>()];
  let fail: (ms: number) => unknown = never;
  const code = (version: number) =>
    workflow(
      Job,
      async (run) => {
        const step = (name: string, ms: number, max: number) =>
          run.step(name, () => (ran.add(name), fail(ms)), { retry: { max } });
        await run.sleep('first', 10);
        await Promise.all([step('audit', 500, 1), step(run.version > 1 ? 'new' : 'old', 10, 0)]);
      },
      { version },
    );
  await world.settle((await world.node('a', code(1))).get('1').start(''));
  await world.pass(100);
  fail = (ms) => world.sleep(ms).then(() => Promise.reject(new Error('down')));
  const one = (await world.deploy(code(2))).get('1');
  await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  fail = () => {};
  await world.settle(one.retry());
  await world.settle(one.result());
  expect([...ran]).toEqual(['audit', 'old']);
});
