import { ask, protocol, type StandardSchema } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { type StuckRun, workflow } from '../src/index.ts';
import { day, ids, Job, World } from './world.ts';

describe('a schedule whose stored input fails validation', () => {
  async function stuckSchedule() {
    const state = { isRefused: false, bills: 0, stuck: [] as StuckRun[] };
    const validate = (value: unknown) =>
      state.isRefused ? { issues: [{ message: 'currency is missing' }] } : { value };
    const schema: StandardSchema = { '~standard': { version: 1, vendor: 'test', validate } };
    const billing = workflow(protocol('job', { run: ask<unknown, unknown>(schema) }), (run) =>
      run.step('bill', () => (state.bills += 1)),
    );
    const world = new World();
    const runs = await world.node('a', billing, { onStuck: (run) => state.stuck.push(run) });
    const schedule = runs.get('yearly');
    await world.settle(schedule.every({ cron: '0 0 1 1 *' }, {}));
    state.isRefused = true;
    await world.jump(60 * day);
    await world.pass(10_000);
    expect(await world.settle(schedule.status())).toMatchObject({ state: 'stuck' });
    return { world, schedule, state };
  }

  test('the schedule becomes stuck, calls onStuck once, and starts the missed run on retry()', async () => {
    const { world, schedule, state } = await stuckSchedule();
    expect(await world.settle(schedule.retry())).toMatchObject({ state: 'stuck' });
    expect(state.stuck).toMatchObject([{ id: 'yearly', error: { code: 'ACTOR_PAYLOAD_INVALID' } }]);
    state.isRefused = false;
    expect(await world.settle(schedule.retry())).toMatchObject({ state: 'scheduled', step: '0 0 1 1 *' });
    await world.jump(day);
    expect(state.bills).toBe(1);
  });

  test('the stuck schedule recovers automatically once its input is valid again', async () => {
    const { world, schedule, state } = await stuckSchedule();
    state.isRefused = false;
    await world.jump(3_600_000);
    expect([state.bills, (await world.settle(schedule.status())).state]).toEqual([1, 'scheduled']);
  });

  test('the stuck schedule can be cancelled', async () => {
    const { world, schedule, state } = await stuckSchedule();
    expect(await world.settle(schedule.cancel())).toMatchObject({ state: 'cancelled' });
    expect(await world.settle(world.cluster('a').entities(Job).reminders('yearly'))).toEqual([]);
    expect(state.bills).toBe(0);
  });
});

test.each([
  ['allow', 4],
  ['skip', 2],
] as const)(
  'with overlap %s, four occurrences start %i runs if each run outlasts the interval',
  async (overlap, count) => {
    const [world, started] = [new World(), [] as string[]];
    const job = workflow(Job, async (run) => {
      await run.step('begin', () => started.push(run.id));
      await run.sleep('long', 1_500);
    });
    const runs = await world.node('a', job);
    await world.settle(runs.get('s').every({ cron: '* * * * * *', overlap }, ''));
    await world.until(() => started.length > 0);
    await world.pass(3_400);
    expect(started).toHaveLength(count);
  },
);

test('a daily schedule that skips overlaps does not deadlock with its previous run, which expires at the same time', async () => {
  const [world, started, stuck] = [new World(), [] as string[], [] as StuckRun[]];
  const job = workflow(Job, (run) => run.step('send', () => started.push(run.id)), { strict: true });
  const runs = await world.node('a', job, { onStuck: (run) => stuck.push(run) });
  world.storeMs = 5;
  await world.settle(
    Promise.all(ids(10).map((id) => runs.get(id).every({ cron: '0 3 * * *', overlap: 'skip' }, ''))),
  );
  await world.jump(day);
  await world.jump(day + 60_000);
  await world.pass(10_000);
  expect([started.length, stuck]).toEqual([20, []]);
  await world.jump(600_000);
  expect(await Promise.all(started.slice(0, 10).map((id) => world.stored(id)))).toEqual(Array(10).fill(''));
});
