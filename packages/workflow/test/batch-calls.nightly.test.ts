// Tests that a batch calls the workflow function of a job once, and lets that call finish.

import { expect, test } from 'vitest';
import { type Run, workflow } from '../src/index.ts';
import { ids, Job, never, World } from './world.ts';

/** Returns a workflow whose function waits for one of `slots` in-process slots, and its counters. */
function behindSemaphore(slots: number, body: (run: Run, input: string) => Promise<unknown>) {
  const [seen, waiting] = [{ calls: 0, ended: 0, held: 0 }, [] as (() => void)[]];
  const job = workflow(Job, async (run, input) => {
    seen.calls += 1;
    if (seen.held < slots) seen.held += 1;
    else await new Promise<void>((enter) => waiting.push(enter));
    try {
      return await body(run, input);
    } finally {
      seen.ended += 1;
      if (waiting.length > 0) waiting.shift()!();
      else seen.held -= 1;
    }
  });
  return { job, seen };
}

const runWrites = (world: World): string[] => world.writes.filter((key) => !/batch-\d+$/.test(key));

test.each([
  { slots: Infinity, count: 100, stepMs: 0, stepsMax: 100 },
  { slots: 5, count: 400, stepMs: 1, stepsMax: 100 },
  { slots: 5, count: 40, stepMs: 1, stepsMax: 2 },
  { slots: 1, count: 3, stepMs: 70_000, stepsMax: 100 },
])('each function is called once and ends in its batch: %o', async ({ slots, count, stepMs, stepsMax }) => {
  const world = new World();
  const { job, seen } = behindSemaphore(slots, (run) => run.step('send', () => world.sleep(stepMs)));
  const runs = await world.node('a', job, { stepsMax });
  await world.settle(runs.startAll(ids(count)));
  await world.until(() => seen.ended === count);
  await world.pass(100);
  expect([seen, runWrites(world)]).toEqual([{ calls: count, ended: count, held: 0 }, []]);
  expect(await world.settle(runs.count({ where: { state: 'running' } }))).toBe(0);
});

test('the write that stores a batch also records a step that follows a microtask', async () => {
  const world = new World();
  const job = workflow(Job, (run) => Promise.resolve().then(() => run.step('send', never)));
  const runs = await world.node('a', job);
  const [id = ''] = await world.settle(runs.startAll(ids(3)));
  await world.pass(100);
  expect(await world.settle(runs.get(id).status())).toMatchObject({ step: 'send' });
  expect(world.writes).toHaveLength(1);
});

test('in a long backlog, a batch calls only its first function, and that call blocks no other batch', async () => {
  const world = new World();
  let open = (): void => {};
  const opened = new Promise<void>((resolve) => (open = resolve));
  const { job, seen } = behindSemaphore(1, (run) => run.step('send', () => opened));
  const runs = await world.node('a', job);
  await world.settle(Promise.all(ids(40).map(() => runs.startAll(ids(3)))));
  await world.pass(100);
  expect(seen.calls).toBe(32 * 3 + 8);
  open();
  await world.until(() => seen.ended === 120, 10_000);
  expect([seen.calls, runWrites(world)]).toEqual([120, []]);
});

test('in a long backlog, a batch with a higher priority still overtakes the others', async () => {
  const [world, order] = [new World(), [] as string[]];
  const job = workflow(Job, (run, input) =>
    run.step('work', () => world.sleep(10).then(() => order.push(input)), { priority: Number(input) }),
  );
  const runs = await world.node('a', job, { stepsMax: 1 });
  await world.settle(Promise.all(ids(50).map(() => runs.startAll(['0', '0', '0']))));
  await world.settle(runs.startAll(['9', '9']));
  await world.until(() => order.length === 152);
  expect(order.lastIndexOf('9')).toBeLessThan(65);
});

test('idle workers take over no job that is waiting for a semaphore', async () => {
  const world = new World();
  const { job, seen } = behindSemaphore(2, (run) => run.step('send', () => world.sleep(100)));
  await world.node('a', job);
  await world.settle((await world.node('b', job)).startAll(ids(30)));
  await world.until(() => seen.ended === 30, 10_000);
  expect([seen.calls, runWrites(world)]).toEqual([30, []]);
});

test('a function that awaits a promise after its step ends in its batch', async () => {
  const world = new World();
  const { job, seen } = behindSemaphore(Infinity, (run, input) =>
    run.step('send', () => input).then((sent) => world.sleep(500).then(() => sent)),
  );
  const runs = await world.node('a', job);
  const [, id = ''] = await world.settle(runs.startAll(ids(3)));
  await world.pass(1_000);
  expect(await world.settle(runs.get(id).status())).toMatchObject({ state: 'done', result: '1' });
  expect([seen.calls, runWrites(world)]).toEqual([3, []]);
});

test.each(['kill', 'stop'] as const)(
  'a %s of the node repeats no step of a function that is awaiting a promise',
  async (end) => {
    const [world, sent] = [new World(), [] as string[]];
    const code = (wait: () => unknown) =>
      workflow(Job, async (run, input) => {
        if (input === 'before') await wait();
        await run.step('send', () => sent.push(input));
        await wait();
      });
    const all = await world.settle((await world.node('a', code(never))).startAll(['before', 'after']));
    await world.pass(100);
    const beforeMs = world.nowMs;
    await world[end]('a');
    expect(world.nowMs - beforeMs).toBeLessThan(1_000);
    const runs = await world.node('a', code(Date));
    await world.settle(Promise.all(all.map((id) => runs.get(id).result())));
    expect(sent).toEqual(['after', 'before']);
  },
);

test('after a crash, a cancellation undoes a step that followed an await, and no step that was not requested', async () => {
  const [world, undone] = [new World(), [] as string[]];
  const code = workflow(Job, async (run, input) => {
    await world.sleep(Number(input));
    await run.step('pay', never, { undo: () => undone.push(input) });
  });
  await world.settle((await world.node('a', code)).startAll(['3000', '50'], { key: 'k' }));
  await world.pass(100);
  await world.settle((await world.deploy(code)).get('k/batch-0').cancel());
  await world.pass(10_000);
  expect(undone).toEqual(['50']);
});

test.each(['k/batch-0', 'k/batch-0/0'])('cancelling %s does not wait for an idle function', async (id) => {
  const [world, sent] = [new World(), [] as string[]];
  const job = workflow(Job, (run) => world.sleep(1_000).then(() => run.step('send', () => sent.push(''))));
  const runs = await world.node('a', job);
  await world.settle(runs.startAll([''], { key: 'k' }));
  await world.settle(runs.get(id).cancel(), 500);
  await world.pass(2_000);
  expect([(await world.settle(runs.get('k/batch-0/0').status())).state, sent]).toEqual(['cancelled', []]);
});

test('a function that hangs delays no other job, and its run leaves the batch', async () => {
  const [world, sent] = [new World(), [] as string[]];
  let calls = 0;
  const job = workflow(Job, async (run, input) => {
    if ((calls += 1) === 1) await never();
    await run.step('send', () => sent.push(input));
  });
  await world.settle((await world.node('a', job, { stepsMax: 1 })).startAll(ids(25)));
  await world.pass(1_000);
  expect(sent).toEqual(ids(25).slice(1));
  await world.until(() => sent.includes('0'), 125_000);
});

test('a function that waits before its step does not hold up the jobs of other batches', async () => {
  const world = new World();
  let sent = 0;
  const code = workflow(Job, async (run, input) => {
    if (input === 'slow') await world.sleep(30_000);
    await run.step('send', () => void (sent += 1));
  });
  const jobs = await world.node('a', code);
  for (let batch = 0; batch < 34; batch += 1) await world.settle(jobs.startAll(ids(10).with(5, 'slow')));
  await world.pass(100);
  expect(sent).toBe(34 * 9);
});
