// Tests what the runs of a crashed batch know about the steps that they may have started.

import { expect, test } from 'vitest';
import { type Run, workflow } from '../src/index.ts';
import { ids, Job, never, World } from './world.ts';

test('after a crash, a renamed step makes its runs stuck even if the first run of the batch took another branch', async () => {
  const [world, charged] = [new World(), [] as string[]];
  const code = (name: string) =>
    workflow(Job, (run, input) =>
      input === 'free' ? run.step('skip', () => {}) : run.step(name, () => (charged.push(input), never())),
    );
  const all = await world.settle((await world.node('a', code('charge'))).startAll(['free', 'ann', 'bob']));
  await world.pass(100);
  const runs = await world.deploy(code('pay'));
  await world.pass(60_000);
  const stuck = { state: 'stuck', step: 'charge', error: { code: 'WORKFLOW_CHANGED' } };
  const statuses = await world.settle(Promise.all(all.map((id) => runs.get(id).status())));
  expect(statuses).toMatchObject([{ state: 'done' }, stuck, stuck]);
  expect(charged).toEqual(['ann', 'bob']);
});

test.each(['charge-', 'Łódź '])(
  'runs whose steps are named "%s" plus their input can be retried or undone after a crash, a rename and a rollback',
  async (prefix) => {
    const [world, keys, refunded] = [new World(), [] as string[], [] as string[]];
    const code = (name: string) =>
      workflow(Job, (run, input) =>
        run.step(name + input, ({ key }) => (keys.push(key) <= 3 ? never() : key), {
          undo: (_, { key }) => refunded.push(key),
        }),
      );
    const all = await world.settle((await world.node('a', code(prefix))).startAll(ids(3)));
    await world.pass(100);
    const renamed = await world.deploy(code('pay-'));
    await world.pass(60_000);
    expect(await world.settle(renamed.count({ where: { state: 'stuck' } }))).toBe(3);
    const runs = await world.deploy(code(prefix));
    const [cancelled = '', ...retried] = all.toReversed();
    for (const id of retried) {
      await world.settle(runs.get(id).retry());
      expect(await world.settle(runs.get(id).result())).toBe(keys[all.indexOf(id)]);
    }
    await world.settle(runs.get(cancelled).cancel());
    await world.pass(1_000);
    expect(refunded).toEqual([keys[2]]);
  },
);

test('cancelling a crashed batch undoes only the group of runs whose start was recorded', async () => {
  const [world, undone] = [new World(), [] as string[]];
  const code = workflow(Job, (run, input) => run.step('pay', never, { undo: () => undone.push(input) }));
  await world.settle((await world.node('a', code, { stepsMax: 2 })).startAll(ids(20), { key: 'k' }));
  await world.pass(100);
  await world.settle((await world.deploy(code)).get('k/batch-0').cancel());
  await world.pass(1_000);
  expect(undone.sort()).toEqual(ids(10));
});

test('a batch records a different step name for each of its runs without extra writes', async () => {
  const countWrites = async (nameOf: (run: Pick<Run, 'version' | 'now'>, input: string) => string) => {
    const world = new World();
    const code = workflow(Job, async (run, input) => {
      await Promise.resolve();
      run.progress('starting');
      await run.step(nameOf(run, input), () => {});
    });
    await world.settle((await world.node('a', code)).startAll(ids(100)));
    await world.pass(1_000);
    return world.writes.length;
  };
  const writes = await countWrites((run, input) => `${run.version}-${run.now()}-${input}`);
  expect(writes).toBe(await countWrites(() => 'pay'));
  expect(writes).toBeLessThanOrEqual(4);
});

test('a run that requests a second step after the first was recorded runs each step once', async () => {
  const [world, keys] = [new World(), [] as string[]];
  const code = workflow(Job, (run, input) =>
    Promise.all([
      run.step('first', ({ key }) => (keys.push(key), world.sleep(input === 'slow' ? 100 : 0))),
      input === 'slow' || world.sleep(0).then(() => run.step('second', () => 2)),
    ]),
  );
  const [, id = ''] = await world.settle((await world.node('a', code)).startAll(['slow', '']));
  await world.pass(1_000);
  const { state, result } = await world.settle((await world.deploy(code)).get(id).status());
  expect([state, result, keys.length]).toEqual(['done', [undefined, 2], 2]);
});

test("delete() removes the name of a run's step from its batch", async () => {
  const world = new World();
  const code = workflow(Job, (run, input) => run.step(`mail-${input}`, () => {}));
  const runs = await world.node('a', code);
  const [ann = ''] = await world.settle(runs.startAll(['annabel', 'bob'], { key: 'k' }));
  await world.pass(100);
  await world.settle(runs.get(ann).delete());
  expect(await world.stored('k/batch-0')).not.toContain('annabel');
});
