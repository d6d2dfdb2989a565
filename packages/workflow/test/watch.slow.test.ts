import { ask, type LiveView, protocol, view } from '@actor/core';
import { expect, expectTypeOf, test } from 'vitest';
import { type RunView, workflow } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { day, ids, Job, World } from './world.ts';

/** Subscribes to a view, and returns the list to which its values are added. */
function record<T>(watched: LiveView<T>): T[] {
  const values: T[] = [];
  watched.subscribe(
    ({ status, value }) => status === 'live' && value !== values.at(-1) && values.push(value),
  );
  return values;
}

const statesOf = (values: readonly RunView[]): string[] =>
  values.map(({ state }) => state).filter((state, at, all) => state !== all[at - 1]);

const noted = workflow(Job, async (run, input) => {
  await run.step('first', () => 'a private result');
  run.progress('half');
  if (input === 'fail') throw new Error('a private error');
  await run.until('note');
  return run.step('second', () => 'all');
});
const waiting = { state: 'waiting', steps: ['first'], progress: 'half' };
const done = { state: 'done', steps: ['first', 'second'], progress: 'half', result: 'all' };
const tombstone = { state: 'done', steps: [], result: 'the result' };

test('a watch follows a run from before its start to its result, and stores nothing itself', async () => {
  const world = new World();
  const run = (await world.node('a', noted)).get('7');
  const values = record(run.watch());
  await world.pass(120_000);
  expect(values).toEqual([{ state: 'new', steps: [] }]);
  expect(world.writes).toEqual([]);
  await world.settle(run.start('go'));
  await world.pass(1_000);
  expect(values.at(-1)).toEqual(waiting);
  await world.settle(run.tell.note('hi'));
  await world.pass(1_000);
  expect(values.at(-1)).toEqual(done);
  expect(world.loads).toEqual(['job/7']);
});

test('reading a passivated or stuck run does not replay it, and shows no error', async () => {
  const world = new World();
  let replays = 0;
  const jobs = await world.node(
    'a',
    workflow(Job, (run, input) => ((replays += 1), noted.body(run as never, input as never))),
  );
  await world.settle(Promise.all([jobs.get('7').start('go'), jobs.get('8').start('fail')]));
  await world.pass(120_000);
  replays = world.loads.length = 0;
  expect(await world.settle(jobs.get('7').watch().get())).toEqual(waiting);
  expect(await world.settle(jobs.get('8').watch().get())).toEqual({ ...waiting, state: 'stuck' });
  expect([replays, world.loads]).toEqual([0, ['job/7', 'job/8']]);
});

test('a watch does not show a step whose result has not been stored', async () => {
  const world = new World();
  const job = workflow(Job, (run) => run.step('only', () => void (world.isStoreDown ||= !hasRecovered)));
  let hasRecovered = false;
  const run = (await world.node('a', job)).get('7');
  const values = record(run.watch());
  await world.settle(run.start('go'));
  await world.pass(5_000);
  expect(values.at(-1)).toEqual({ state: 'running', steps: [] });
  [hasRecovered, world.isStoreDown] = [true, false];
  await world.pass(5_000);
  expect(values.at(-1)).toEqual({ state: 'done', steps: ['only'] });
});

test("a step's progress is stored twice a second while the run is watched, and otherwise with the step", async () => {
  const world = new World();
  const job = workflow(Job, (run, input) =>
    run.step('count', async () => {
      for (let count = 1; count <= 100; count += 1)
        await world.sleep(100).then(() => input === 'go' && run.progress(count));
    }),
  );
  const jobs = await world.node('a', job);
  await world.settle(
    Promise.all([jobs.get('7').start('go'), jobs.get('8').start('go'), jobs.get('9').start('silent')]),
  );
  const values = record(jobs.get('7').watch());
  await world.pass(5_000);
  expect(values.at(-1)?.progress).toBeGreaterThan(40);
  await world.pass(6_000);
  const writesOf = (id: string): number => world.writes.filter((key) => key === `job/${id}`).length;
  expect(writesOf('7')).toBeLessThanOrEqual(writesOf('9') + 20);
  expect(writesOf('8')).toBe(writesOf('9'));
});

test.each([0, 5_000, day])(
  'a watch does not delay the deletion of a run after a keepMs of %i',
  async (keepMs) => {
    const world = new World();
    const jobs = await world.node(
      'a',
      workflow(Job, (run) => run.step('only', () => 'the result')),
      { keepMs },
    );
    const values = record(jobs.get('7').watch());
    await world.settle(Promise.all([jobs.get('7').start('go'), jobs.get('8').start('go')]));
    await world.pass(1_000);
    expect(values.at(-1)).toMatchObject({ state: 'done', result: 'the result' });
    await world.jump(keepMs);
    expect(values.at(-1)).toEqual(keepMs === 0 ? tombstone : { state: 'new', steps: [] });
    await world.jump(300_000);
    expect(values.at(-1)).toEqual({ state: 'new', steps: [] });
    expect([await world.stored('7'), await world.stored('8')]).toEqual(['', '']);
  },
);

test('with a keepMs of 0, the result is shown until the run is erased or the id is used again', async () => {
  const world = new World();
  const job = workflow(Job, (run, input) => (input === 'go' ? 'the result' : run.until('note').then(String)));
  const jobs = await world.node('a', job, { keepMs: 0 });
  const [erased, reused] = [jobs.get('7'), jobs.get('8')];
  await world.settle(Promise.all([erased.start('go'), reused.start('go')]));
  await world.pass(1_000);
  expect(await world.settle(erased.watch().get())).toEqual(tombstone);
  await world.settle(Promise.all([erased.delete(), reused.start('wait')]));
  await world.pass(1_000);
  expect(await world.settle(erased.watch().get())).toEqual({ state: 'new', steps: [] });
  expect(await world.settle(reused.watch().get())).toEqual({ state: 'waiting', steps: [] });
});

test('watches do not delay a move, and follow their runs through a shutdown and a crash', async () => {
  const world = new World({ hasRaft: true });
  const jobs = await world.node('a', noted);
  for (const name of 'bcd') await world.node(name, noted);
  const runs = ids(12).map((id) => jobs.get(id));
  await world.settle(Promise.all(runs.map((run) => run.start('go'))));
  await world.pass(1_000);
  const watches = runs.map((run) => record(run.watch()));
  await world.pass(1_000);
  const [beforeMs, loads] = [world.nowMs, world.loads.length];
  await world.stop('b');
  expect(world.nowMs - beforeMs).toBeLessThan(2_500);
  await world.pass(3_000);
  expect(world.loads.length).toBeGreaterThan(loads);
  world.kill('c');
  await world.settle(Promise.all(runs.map((run) => run.tell.note('hi'))));
  await world.pass(10_000);
  for (const values of watches) {
    expect(values.at(-1)).toEqual(done);
    expect(statesOf(values).join()).toMatch(/^waiting,(running,)?done$/);
  }
});

test('the first value of a job in a batch is current, and a finished job stays in its batch', async () => {
  const world = new World();
  const jobs = await world.node(
    'a',
    workflow(Job, (run, input) => run.step('only', () => input)),
    { keepMs: 60_000 },
  );
  const [id = ''] = await world.settle(jobs.startAll(['x', 'y']));
  await world.pass(1_000);
  const finished = { state: 'done', steps: ['only'], result: 'x' };
  expect(await world.settle(jobs.get(id).watch().get())).toEqual(finished);
  const values = record(jobs.get(id).watch());
  await world.pass(5_000);
  expect(values).toEqual([finished]);
  expect(await world.stored(id)).toBe('');
  await world.jump(600_000);
  expect(statesOf(values)).toEqual(['done', 'new']);
});

test('a watch follows a run from before its batch is started until it ends in its own entity', async () => {
  const world = new World();
  const jobs = await world.node('a', noted);
  const run = jobs.get('all/batch-0/1');
  const values = record(run.watch());
  await world.pass(1_000);
  expect(await world.settle(jobs.startAll(['x', 'y'], { key: 'all' }))).toContain(run.id);
  await world.pass(3_000);
  await world.settle(run.tell.note('hi'));
  await world.pass(1_000);
  expect(values.at(-1)).toEqual(done);
  expect(statesOf(values).join()).toMatch(/^new,(running,)?waiting,(running,)?done$/);
});

test('a watch that ends while it waits for a batch leaves nothing behind', async () => {
  const world = new World();
  const jobs = await world.node('a', noted);
  const watched = jobs.get('all/batch-0/1').watch();
  for (let afterMs = 0; afterMs < 8; afterMs += 1) {
    const unsubscribe = watched.subscribe(() => {});
    await world.pass(afterMs);
    unsubscribe();
    await world.pass(120_000);
  }
  // Nothing polls the batch, so both entities were passivated and have to be loaded again.
  world.loads.length = 0;
  await world.settle(watched.get());
  expect([world.loads, world.writes]).toEqual([['job/all/batch-0/1', 'job/all/batch-0'], []]);
});

test('a watched job that is waiting in its batch moves to its own entity, where its progress is shown', async () => {
  const world = new World();
  const job = workflow(Job, (run) => run.step('slow', () => (run.progress('begun'), world.sleep(5_000))));
  const jobs = await world.node('a', job, { stepsMax: 1 });
  const [, id = ''] = await world.settle(jobs.startAll(['x', 'y']));
  const values = record(jobs.get(id).watch());
  await world.pass(15_000);
  expect(values.map(({ state, progress }) => [state, progress])).toEqual([
    ['running', undefined],
    ['running', 'begun'],
    ['done', 'begun'],
  ]);
});

test('in testWorkflow, reading and iterating a view let simulated time pass', async () => {
  const job = workflow(Job, (run) => run.sleep('long', day).then(() => 'awake'));
  await testWorkflow(job, async (jobs) => {
    const watched = jobs.get('7').watch();
    expect(await watched.get()).toEqual({ state: 'new', steps: [] });
    await jobs.get('7').start('go');
    const values = [];
    for await (const value of watched) if (values.push(value) && value.state === 'done') break;
    expect(values.at(-1)?.result).toBe('awake');
  });
});

test('the protocol types the progress, and can declare no other view', () => {
  const Import = protocol('import', { run: ask<string, string>(), progress: view<void, number>() });
  workflow(Import, (run) => {
    expectTypeOf<Parameters<typeof run.progress>>().toEqualTypeOf<[value: number]>();
    // @ts-expect-error -- a run can't wait for its view
    void run.until('progress');
    return '';
  });
  const Other = protocol('other', { run: ask<string, void>(), items: view<void, number>() });
  expect(() => workflow(Other, () => {})).toThrow('The only view of a workflow is');
});
