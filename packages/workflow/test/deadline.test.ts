// Tests the workflow option `deadlineMs`.

import { expect, test } from 'vitest';
import { limits, workflow, workflows } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { OwnerWorld } from './owner-world.ts';
import type { JobRun } from './wallet-world.ts';
import { day, Job, World } from './world.ts';

const deadlineMs = 60_000;
const overdue = { state: 'cancelled', error: { code: 'WORKFLOW_DEADLINE' } };
const timed = (body: (run: JobRun, input: string) => unknown, ms = deadlineMs) =>
  workflow(Job, async (run, input) => body(run, input), { deadlineMs: ms });
const waiter = timed((run) => run.until('note'));
const untilAborted = ({ signal }: { signal: AbortSignal }): Promise<void> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));

const limit = { name: 'api', atOnce: 1 };
const waysToWait: Record<string, (run: JobRun) => unknown> = {
  running: (run) => run.step('hang', untilAborted),
  waiting: (run) => run.until('note'),
  sleeping: (run) => run.sleep('nap', day),
  queued: (run) => run.step('limited', () => 1, { limit }),
  stuck: (run) => run.step('fail', () => Promise.reject(new Error('down')), { retry: { max: 0 } }),
};

test.each(Object.keys(waysToWait))('the deadline cancels and undoes a run that is %s', async (state) => {
  const world = new OwnerWorld();
  let undos = 0;
  const runs = await world.boot(
    timed(async (run) => {
      await run.step('pay', () => 1, { undo: () => (undos += 1) });
      await waysToWait[state]!(run);
    }),
  );
  await world.settle(limits(world.cluster('a')).get('api').pause());
  await world.send(['start', '1', 'ink']);
  await world.pass(deadlineMs - 2_000);
  expect(await world.settle(runs.find({}))).toMatchObject({ items: [{ state }] });
  await world.pass(1_000);
  expect(await world.heard()).toMatchObject([overdue]);
  expect(undos).toBe(1);
});

test('no step starts after an outage that has outlasted the deadline', async () => {
  const world = new World();
  let steps = 0;
  const job = timed((run) => run.sleep('nap', 30_000).then(() => run.step('ship', () => (steps += 1))));
  await world.settle((await world.node('a', job)).get('1').start('ink'));
  world.kill('a');
  await world.pass(2 * deadlineMs);
  const result = (await world.node('a', job)).get('1').result();
  await expect(world.settle(result)).rejects.toMatchObject({
    code: 'WORKFLOW_CANCELLED',
    cause: overdue.error,
  });
  expect(steps).toBe(0);
});

test('the deadline counts from the end of the delay, and through run.again', async () => {
  const world = new World();
  const runs = await world.node(
    'a',
    timed((run) => run.sleep('nap', 25_000).then(() => run.again('ink'))),
  );
  const { dueMs = 0 } = await world.settle(runs.get('1').start('ink', { afterMs: 100_000 }));
  await world.pass(200_000);
  const status = await world.settle(runs.get('1').status());
  expect(status).toMatchObject(overdue);
  expect(status.sinceMs - dueMs).toBeCloseTo(deadlineMs, -3);
});

test('a run that ends in time leaves no reminder, and costs no extra write', async () => {
  const world = new World();
  const runs = await world.node(
    'a',
    timed((run) => run.step('work', () => 1)),
  );
  await world.settle(runs.get('1').run('ink'));
  await world.pass(2 * deadlineMs);
  expect([world.writes.length, world.loads.length]).toEqual([2, 1]);
});

test('the deadline neither interrupts an undo nor changes its reason', async () => {
  const world = new World();
  const job = timed(async (run) => {
    await run.step('pay', () => 1, { undo: () => world.sleep(5_000) });
    throw run.cancel('sold out');
  }, 1_000);
  const runs = await world.node('a', job);
  await expect(world.settle(runs.get('1').run('ink'))).rejects.toThrow('sold out');
});

test('a deploy changes the deadline only for new runs', async () => {
  const world = new World();
  await world.settle((await world.node('a', { ...waiter, deadlineMs: undefined })).get('none').start('ink'));
  await world.settle((await world.deploy(waiter)).get('minute').start('ink'));
  const runs = await world.deploy({ ...waiter, deadlineMs: 1 });
  await world.pass(deadlineMs / 2);
  expect(await world.settle(runs.get('minute').status())).toMatchObject({ state: 'waiting' });
  await world.pass(deadlineMs);
  expect(await world.settle(runs.get('minute').status())).toMatchObject(overdue);
  expect(await world.settle(runs.get('none').status())).toMatchObject({ state: 'waiting' });
});

test('the jobs of a batch have the deadline, and only a step that has started is undone', async () => {
  const world = new World();
  const counts = { steps: 0, undos: 0 };
  const hang: typeof untilAborted = (step) => {
    counts.steps += 1;
    return untilAborted(step);
  };
  const job = timed((run) => run.step('hang', hang, { undo: () => (counts.undos += 1) }));
  await world.settle((await world.node('a', job, { stepsMax: 1 })).startAll(['a', 'b', 'c']));
  await world.pass(deadlineMs + 1_000);
  expect(counts).toEqual({ steps: 1, undos: 1 });
  expect(
    await world.settle(workflows(world.cluster('a'), Job).count({ where: { state: 'cancelled' } })),
  ).toBe(3);
});

test('a batch with a deadline that crashes at once undoes nothing', async () => {
  const world = new World();
  let undos = 0;
  const job = timed((run) => run.step('hang', untilAborted, { undo: () => (undos += 1) }));
  const [id = ''] = await world.settle((await world.node('a', job)).startAll(['a']));
  world.kill('a');
  await world.pass(deadlineMs);
  const runs = await world.node('a', job);
  await expect(world.settle(runs.get(id).result())).rejects.toMatchObject({ cause: overdue.error });
  expect(undos).toBe(0);
});

test('testWorkflow skips ahead to a distant deadline', async () => {
  const job = timed((run) => run.until('note'), 90 * day);
  await testWorkflow(job, async (runs) => {
    await expect(runs.get('1').run('ink')).rejects.toMatchObject({ cause: overdue.error });
  });
});

test.each([0, NaN, Infinity])('the deadline %d is rejected', (ms) => {
  expect(() => timed(() => 1, ms)).toThrow('deadlineMs');
});
