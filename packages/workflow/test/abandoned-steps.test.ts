// Tests steps that ignore their abort signal and keep running after their attempt has ended.
import { expect, test } from 'vitest';
import { type StepOptions, workflow } from '../src/index.ts';
import { ids, Job, never, World } from './world.ts';

const limit = { name: 'account', atOnce: 1 };

function jobIgnoringSignal(world: World, options: StepOptions<void>) {
  const steps = { started: 0, running: 0, most: 0 };
  const post = async (): Promise<void> => {
    steps.started += 1;
    steps.most = Math.max(steps.most, (steps.running += 1));
    await world.sleep(8_000);
    steps.running -= 1;
  };
  return { steps, job: workflow(Job, (run) => run.step('post', post, options)) };
}

test.each([
  ['its limit', { limit }, {}],
  ['stepsMax', {}, { stepsMax: 1 }],
])('a step that has timed out holds its slot in %s until its body ends', async (_, step, options) => {
  const world = new World();
  const { steps, job } = jobIgnoringSignal(world, { ...step, timeoutMs: 1_000 });
  await world.settle((await world.node('a', job, options)).get('1').start('1'));
  await world.pass(12_000);
  expect(steps).toMatchObject({ started: 2, most: 1 });
});

test('a step whose run is cancelled without undo holds its slot until its body ends', async () => {
  const world = new World();
  const { steps, job } = jobIgnoringSignal(world, { limit });
  const runs = await world.node('a', job);
  for (const id of ids(2)) await world.settle(runs.get(id).start(id));
  await world.pass(1_000);
  await world.settle(runs.get('0').cancel('wrong account', { undo: false }));
  await world.pass(9_000);
  expect(steps).toMatchObject({ started: 2, most: 1 });
});

test('a step whose run has moved to another node holds its slot until its body ends', async () => {
  const world = new World();
  const running = new Set<string>();
  const [started, overlaps] = [[] as string[], [] as string[]];
  const post = async (id: string): Promise<void> => {
    (running.has(id) ? overlaps : started).push(id);
    running.add(id);
    await world.sleep(8_000);
    running.delete(id);
  };
  const job = workflow(Job, (run, id) =>
    run.step('post', () => post(id), { limit: { name: id, atOnce: 1 } }),
  );
  const runs = await world.node('a', job, { stopTimeoutMs: 500 });
  await world.settle(Promise.all(ids(8).map((id) => runs.get(id).start(id))));
  await world.node('b', job, { stopTimeoutMs: 500 });
  await world.settle(Promise.all(ids(8).map((id) => runs.get(id).result())));
  expect(started.length + overlaps.length).toBeGreaterThan(8);
  expect(overlaps).toEqual([]);
});

test('a step body that never ends causes a health warning on its node', async () => {
  const world = new World();
  const job = workflow(Job, (run) => run.step('hang', never, { timeoutMs: 1_000 }));
  await world.settle((await world.node('a', job, { stepsMax: 1 })).get('1').start('1'));
  await world.pass(17_000);
  expect(world.cluster('a').health().warnings).toEqual([expect.stringContaining('workflow.abandonedSteps')]);
});

test('a hanging step that holds a concurrency slot causes a health warning on its node', async () => {
  const world = new World();
  const job = workflow(Job, (run) => run.step('hang', never, { timeoutMs: 1_000, limit }));
  await world.settle((await world.node('a', job)).get('1').start('1'));
  await world.pass(17_000);
  expect(world.cluster('a').health().warnings).toEqual([
    expect.stringContaining('workflow.abandonedSlots of "job"'),
  ]);
});
