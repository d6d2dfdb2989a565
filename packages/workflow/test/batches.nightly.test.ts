import { ask, protocol, type StandardSchema } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type Run, type StepContext, type StepOptions, workflow } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { day, ids, Job, never, World } from './world.ts';

/** Returns a one-step workflow and the list of attempts that it has started. */
function jobs(
  body: (input: string, context: StepContext) => unknown = (input) => input,
  options?: StepOptions<unknown>,
) {
  const tries: { input: string; key: string; attempt: number }[] = [];
  const job = workflow(Job, (run, input) =>
    run.step(
      'work',
      (context) => {
        tries.push({ input, key: context.key, attempt: context.attempt });
        return body(input, context);
      },
      options,
    ),
  );
  return { job, tries, inputs: () => tries.map(({ input }) => input) };
}

describe('startAll', () => {
  test('startAll() runs short jobs once and in order, with only a few writes per hundred jobs', async () => {
    const [world, { job, tries, inputs }] = [new World(), jobs((input) => `sent ${input}`)];
    const runs = await world.node('a', job);
    const all = await world.settle(runs.startAll(ids(250), { key: 'news' }));
    await world.pass(1_000);
    expect([all.length, all[0], all[249]]).toEqual([250, 'news/batch-0/0', 'news/batch-2/49']);
    expect(inputs().filter((input) => Number(input) < 100)).toEqual(ids(100));
    expect([tries.length, new Set(tries.map(({ key }) => key)).size]).toEqual([250, 250]);
    expect(world.writes.length).toBeLessThanOrEqual(12);
    const { items } = await world.settle(runs.find({ where: { state: 'done' } }));
    expect(items.map(({ step }) => String(step)).sort()).toEqual([
      'a batch of 100',
      'a batch of 100',
      'a batch of 50',
    ]);
  });

  test('job results are saved in combined writes even when many batches are waiting', async () => {
    const world = new World();
    world.storeMs = 6;
    const { job, tries } = jobs((input) => world.sleep(5 + (Number(input) % 7)));
    const runs = await world.node('a', job, { stepsMax: 20 });
    await world.settle(runs.startAll(ids(2_000)));
    await world.pass(5_000);
    expect(tries).toHaveLength(2_000);
    expect(world.writes.length).toBeLessThan(800);
  });

  test('the ids from startAll() work like the ids of any other run until keepMs expires', async () => {
    const [world, { job, tries }] = [new World(), jobs((input) => new Date(Number(input)))];
    const runs = await world.node('a', job);
    const [first = '', second = ''] = await world.settle(runs.startAll(ids(2)));
    await world.pass(60_000);
    const writes = world.writes.length;
    expect(await world.settle(runs.get(second).result())).toEqual(new Date(1));
    expect(await world.settle(runs.get(second).status())).toMatchObject({
      state: 'done',
      result: new Date(1),
    });
    expect(world.writes).toHaveLength(writes);
    expect(await world.settle(runs.get(first).history())).toMatchObject({
      input: '"0"',
      entries: [{ name: 'work' }],
    });
    expect(await world.settle(runs.get(second).cancel())).toMatchObject({ state: 'done' });
    await expect(world.settle(runs.get(first).tell.note('late'))).rejects.toMatchObject({
      code: 'WORKFLOW_ENDED',
    });
    expect(await world.settle(runs.get(first).run('0'))).toEqual(new Date(0));
    expect(tries).toHaveLength(2);
    await world.jump(day);
    expect(await world.settle(runs.count({ where: { state: 'done' } }))).toBe(0);
    expect(await world.settle(runs.get(first).status())).toMatchObject({ state: 'new' });
  });

  test('repeating startAll() with the same key starts nothing for the same inputs and rejects different inputs', async () => {
    const [world, { job, tries }] = [new World(), jobs()];
    const runs = await world.node('a', job);
    const start = (inputs: Iterable<string>) => world.settle(runs.startAll(inputs, { key: 'k' }));
    expect(await start(new Set(ids(3)))).toEqual(await start(ids(3)));
    await expect(start(ids(4))).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
    expect(await start([])).toEqual([]);
    await world.pass(1_000);
    expect(tries).toHaveLength(3);
  });

  test('start() rejects with WORKFLOW_ID_TAKEN for an id in the format that startAll() reserves for batches', async () => {
    const world = new World();
    const runs = await world.node('a', jobs().job);
    await world.settle(runs.startAll(['x'], { key: 'k' }));
    const calls = [
      runs.get('k/batch-0/1').start(''),
      runs.get('k/batch-1').start(''),
      runs.get('k/batch-0').retry(),
    ];
    const refusals = await world.settle(Promise.allSettled(calls));
    expect(refusals).toMatchObject(calls.map(() => ({ reason: { code: 'WORKFLOW_ID_TAKEN' } })));
  });

  test('startAll() rejects all inputs if one is invalid, and applies the schema to each input once', async () => {
    const validate = (value: unknown) =>
      typeof value === 'number' ? { value: value + 1 } : { issues: [{ message: 'must be a number' }] };
    const schema: StandardSchema<number> = { '~standard': { version: 1, vendor: 'test', validate } };
    const world = new World();
    const Next = protocol('job', { run: ask<number, number>(schema) });
    const runs = await world.node(
      'a',
      workflow(Next, (_, number) => number),
    );
    const start = (inputs: unknown) => world.settle(runs.startAll(inputs as number[]));
    await expect(start([...ids(150).map(Number), 'x'])).rejects.toThrow(
      'The input at index 150 is invalid: must be a number',
    );
    await expect(start('abc')).rejects.toThrow('must be an array or another iterable');
    await expect(start(new Array(100_001).fill(1))).rejects.toThrow('at most 100000');
    expect(world.writes).toEqual([]);
    const [id = ''] = await start([1]);
    expect(await world.settle(runs.get(id).result())).toBe(2);
  });

  test('startAll() handles large inputs and results', async () => {
    const [world, { job, tries }] = [new World(), jobs()];
    const runs = await world.node('a', job);
    const inputs = ids(12).map((id) => id.padEnd(90_000, 'x'));
    const all = await world.settle(runs.startAll(inputs));
    await world.pass(1_000);
    expect(await world.settle(Promise.all(all.map((id) => runs.get(id).result())))).toEqual(inputs);
    expect(tries).toHaveLength(12);
  });

  test('every job of a batch returns its result after a crash at any storage write', () =>
    testWorkflow(
      jobs().job,
      async (runs) => {
        const all = await runs.startAll(ids(3));
        expect(await Promise.all(all.map((id) => runs.get(id).result()))).toEqual(ids(3));
      },
      { crashes: true },
    ));
});

describe('a run in a batch', () => {
  test('a failing job is retried with the same idempotency key, and becomes stuck without affecting the other jobs', async () => {
    const fail = (input: string) => (input === '1' ? Promise.reject(new Error('no')) : input);
    const [world, { job, tries }, stuck] = [new World(), jobs(fail, { retry: { max: 1 } }), [] as string[]];
    const runs = await world.node('a', job, { onStuck: ({ id }) => stuck.push(id) });
    const all = await world.settle(runs.startAll(ids(3)));
    await world.pass(5_000);
    const key = tries[1]?.key;
    expect(tries.filter(({ input }) => input === '1')).toMatchObject([
      { key, attempt: 1 },
      { key, attempt: 2 },
    ]);
    expect((await world.settle(runs.find({ where: { state: 'stuck' } }))).items).toMatchObject([
      { id: all[1] },
    ]);
    expect([stuck, tries.length]).toEqual([[all[1]], 4]);
    expect(await world.settle(runs.count({ where: { state: 'running' } }))).toBe(0);
  });

  test('a batched run continues after its first step, and receives a message sent during that step', async () => {
    const [world, steps] = [new World(), [] as string[]];
    const job = workflow(Job, async (run, input) => {
      await run.step('first', () => world.sleep(1_000).then(() => steps.push(`first ${input}`)));
      const { payload } = await run.until('note');
      return run.step('second', () => `${input} ${payload}`);
    });
    const runs = await world.node('a', job);
    const all = await world.settle(runs.startAll(ids(2)));
    await world.settle(Promise.all(all.map((id) => runs.get(id).tell.note('hi'))));
    expect(await world.settle(Promise.all(all.map((id) => runs.get(id).result())))).toEqual(['0 hi', '1 hi']);
    expect(steps.sort()).toEqual(['first 0', 'first 1']);
  });

  test.each([
    ['parallel steps', (run: Run) => Promise.all([run.step('a', () => 1), run.step('b', () => 2)]), [1, 2]],
    ['a sleep', (run: Run) => run.sleep('nap', 10).then(() => 'up'), 'up'],
    ['a new round', (run: Run, input: string) => (input === '' ? run.again('next') : input), 'next'],
  ])('a batched run may begin with %s', async (_, body, result) => {
    const world = new World();
    const runs = await world.node('a', workflow(Job, body as never));
    const [id = ''] = await world.settle(runs.startAll(['']));
    await world.pass(1_000);
    expect(await world.settle(runs.get(id).status())).toMatchObject({ state: 'done', result });
  });

  test.each([
    ['stepsMax', { stepsMax: 3 }, undefined],
    ['its limit', {}, { limit: { name: 'three', atOnce: 3 } }],
  ])('the jobs of a batch respect %s', async (_, options, terms) => {
    const [world, seen] = [new World(), { now: 0, most: 0 }];
    const { job, tries } = jobs(async () => {
      seen.most = Math.max(seen.most, (seen.now += 1));
      await world.sleep(100);
      seen.now -= 1;
    }, terms);
    const runs = await world.node('a', job, options);
    await world.settle(runs.startAll(ids(120)));
    await world.pass(15_000);
    expect([tries.length, seen.most]).toEqual([120, 3]);
  });

  test('a delayed batch starts no job before its start time', async () => {
    const [world, { job, tries }] = [new World(), jobs()];
    const runs = await world.node('a', job);
    await world.settle(runs.startAll(ids(5), { afterMs: day }));
    await world.pass(20_000);
    expect([await world.settle(runs.count({ where: { state: 'sleeping' } })), tries.length]).toEqual([5, 0]);
    await world.jump(day);
    expect(tries).toHaveLength(5);
  });

  test('a batched run can be cancelled and undone while its step is running', async () => {
    const [world, undone] = [new World(), [] as string[]];
    const aborted = (_: string, { signal }: StepContext) =>
      new Promise((_resolve, reject) => (signal.onabort = () => reject(signal.reason)));
    const { job, tries } = jobs(aborted, { retry: { max: 0 }, undo: (_, { key }) => undone.push(key) });
    const stuck: string[] = [];
    const runs = await world.node('a', job, { stepsMax: 2, onStuck: ({ id }) => stuck.push(id) });
    const all = (await world.settle(runs.startAll(ids(6)))).map((id) => runs.get(id));
    await world.pass(100);
    expect(await world.settle(all.at(0)!.status())).toMatchObject({ state: 'running', step: 'work' });
    for (const one of all.toReversed()) await world.settle(one.cancel('no'));
    await world.pass(1_000);
    for (const one of all)
      expect(await world.settle(one.status())).toMatchObject({ state: 'cancelled', cancelled: 'no' });
    expect([tries.length, stuck]).toEqual([2, []]);
    expect(undone).toEqual(expect.arrayContaining(tries.map(({ key }) => key)));
  });

  test('a batched step that ignores its cancellation is undone, unless the run is cancelled with undo: false', async () => {
    const [world, undone] = [new World(), [] as unknown[]];
    const { job } = jobs((input) => world.sleep(1_000).then(() => input), {
      undo: (result) => undone.push(result),
    });
    const runs = await world.node('a', job);
    const all = (await world.settle(runs.startAll(ids(2)))).map((id) => runs.get(id));
    await world.settle(Promise.all(all.map((one, at) => one.cancel('no', { undo: at === 0 }))));
    await world.pass(1_000);
    expect([await world.settle(runs.count({ where: { state: 'cancelled' } })), undone]).toEqual([2, ['0']]);
  });

  test('a batched run that is cancelled while it waits in its batch never starts its step', async () => {
    const world = new World();
    const { job, inputs } = jobs((input) => (input === '0' ? world.sleep(9_000) : input));
    const runs = await world.node('a', job, { stepsMax: 1, shards: 60 });
    await world.node('b', job, { stepsMax: 1, shards: 60 });
    const all = await world.settle(runs.startAll(ids(10)));
    await world.settle(Promise.all(all.slice(1).map((id) => runs.get(id).cancel())));
    await world.pass(10_000);
    expect(inputs()).toEqual(['0']);
  });

  test('after a crash, stored jobs do not run again and interrupted jobs keep their keys', async () => {
    const [world, { job, tries }] = [
      new World(),
      jobs((input): unknown => (tries.length === 3 ? never() : input)),
    ];
    const runs = await world.node('a', job, { stepsMax: 1 });
    const all = await world.settle(runs.startAll(ids(5)));
    await world.pass(100);
    const next = await world.deploy(job);
    await world.until(() => tries.length === 6);
    expect(tries.map(({ input }) => input).sort()).toEqual(['0', '1', '2', '2', '3', '4']);
    expect(new Set(tries.map(({ key }) => key)).size).toBe(5);
    expect(await world.settle(Promise.all(all.map((id) => next.get(id).result())))).toEqual(ids(5));
  });

  test('a job that crashes its process becomes stuck after ten crashes, and the other jobs of its batch finish', async () => {
    const [world, { job, inputs }] = [new World(), jobs((input) => (input === '2' ? never() : input))];
    let runs = await world.node('a', job);
    const all = await world.settle(runs.startAll(ids(5)));
    const lives = () => inputs().filter((input) => input === '2').length;
    for (let life = 1; life <= 10; life += 1) {
      await world.until(() => lives() === life);
      runs = await world.deploy(job);
    }
    await world.pass(60_000);
    const states = await world.settle(
      Promise.all(all.map(async (id) => (await runs.get(id).status()).state)),
    );
    expect([states, lives()]).toEqual([['done', 'done', 'stuck', 'done', 'done'], 10]);
  });

  test.each([10, 5_000])(
    'a job with a result of %i bytes runs once even though nodes leave',
    async (bytes) => {
      const world = new World({ hasRaft: true });
      const { job, inputs } = jobs(() => world.sleep(300).then(() => 'x'.repeat(bytes)));
      const runs = await world.node('a', job, { stepsMax: 10 });
      for (const name of ['b', 'c']) await world.node(name, job, { stepsMax: 10 });
      await world.settle(runs.startAll(ids(400), { key: 'k' }));
      await world.pass(400);
      for (const name of ['b', 'c']) await world.stop(name);
      await world.pass(20_000);
      expect(inputs().sort()).toEqual(ids(400).sort());
    },
  );

  test('a job does not run again after a temporary outage of the store', async () => {
    const world = new World();
    const { job, tries } = jobs(() => world.sleep(100));
    const runs = await world.node('a', job);
    await world.settle(runs.startAll(ids(20)));
    world.isStoreDown = true;
    await world.pass(20_000);
    world.isStoreDown = false;
    await world.pass(20_000);
    expect([await world.settle(runs.count({ where: { state: 'done' } })), tries.length]).toEqual([1, 20]);
  });
});
