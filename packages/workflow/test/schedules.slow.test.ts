import { ask, protocol, silentLogger, type StandardSchema } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { fits, type StuckRun, workflow } from '../src/index.ts';
import { day, ids, Job, World } from './world.ts';

describe('a schedule whose stored input fails validation', () => {
  async function stuckSchedule() {
    const state = { isRefused: false, bills: 0, times: [] as unknown[], stuck: [] as StuckRun[] };
    const validate = (value: unknown) =>
      state.isRefused ? { issues: [{ message: 'currency is missing' }] } : { value };
    const schema: StandardSchema = { '~standard': { version: 1, vendor: 'test', validate } };
    const billing = workflow(protocol('job', { run: ask<unknown, unknown>(schema) }), (run) =>
      run.step('bill', () => (state.bills = state.times.push(run.scheduledMs))),
    );
    const world = new World();
    const runs = await world.node('a', billing, { onStuck: (run) => state.stuck.push(run) });
    const schedule = runs.get('yearly');
    await world.settle(schedule.every({ cron: '0 0 1 1 *' }, {}));
    const { dueMs = NaN } = await world.settle(schedule.status());
    state.isRefused = true;
    await world.jump(60 * day);
    await world.pass(10_000);
    expect(await world.settle(schedule.status())).toMatchObject({ state: 'stuck' });
    return { world, schedule, state, billing, dueMs };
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

  test('each missed run keeps its time through a crash and a later occurrence', async () => {
    const { world, state, billing, dueMs } = await stuckSchedule();
    const yearsLater = (years: number) => Date.UTC(new Date(dueMs).getUTCFullYear() + years);
    const schedule = (await world.deploy(billing)).get('yearly');
    await world.jump(366 * day);
    expect(await world.settle(schedule.status())).toMatchObject({
      state: 'stuck',
      input: {},
      dueMs: yearsLater(2),
    });
    state.isRefused = false;
    await world.settle(schedule.retry());
    await world.jump(366 * day);
    expect(state.times).toEqual([dueMs, yearsLater(1), yearsLater(2)]);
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
  const job = workflow(Job, (run) => run.step('send', () => started.push(run.id)));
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

test('a late run has the first missed time in every round and in fits, and its child has none', async () => {
  const [world, seen] = [new World(), [] as unknown[]];
  const job = workflow(Job, async (run, input) => {
    await run.step(`report ${run.scheduledMs}`, () => seen.push(run.scheduledMs));
    if (input === 'first') return run.again('second');
    if (input === 'second') await run.child('child', Job, 'child').then(() => run.until('note'));
    return run.scheduledMs;
  });
  const schedule = (await world.node('a', job)).get('s');
  await world.settle(schedule.every({ cron: '0 3 * * *' }, 'first'));
  const { dueMs = NaN } = await world.settle(schedule.status());
  expect(dueMs % day).toBe(3 * 3_600_000);
  await world.jump(3 * day);
  expect(seen).toEqual([dueMs, dueMs, undefined]);
  const runs = await world.deploy(job);
  expect((await world.settle(runs.get('s').status())).dueMs).toBe(dueMs + 3 * day);
  const one = runs.get((await world.settle(runs.find({ where: { state: 'waiting' } }))).items[0]!.id);
  expect(await fits(job, await world.settle(one.history()))).toEqual({ ok: true });
  await world.settle(one.tell.note(''));
  expect(await world.settle(one.result())).toBe(dueMs);
});

test('the next time is that of the cron expression after the clock was set back', async () => {
  const world = new World();
  const schedule = (
    await world.node(
      'a',
      workflow(Job, () => {}),
    )
  ).get('s');
  await world.settle(schedule.every({ cron: '0 0 * * *' }, ''));
  const { dueMs = NaN } = await world.settle(schedule.status());
  await world.jump(day);
  await world.jump(-8 * day);
  expect((await world.settle(schedule.status())).dueMs).toBe(dueMs - 7 * day);
});

test("a schedule's input is in its status(), but not in a watch, a query or the replies to the console", async () => {
  const world = new World();
  const runs = await world.node(
    'a',
    workflow(Job, () => {}),
    { inspect: (fields) => fields },
  );
  const schedule = runs.get('s');
  await world.settle(schedule.every({ cron: '0 0 * * *' }, 'secret'));
  const shown: unknown[] = [await world.settle(schedule.watch().get()), await world.settle(runs.find({}))];
  for (const message of ['workflow-status', 'workflow-retry', 'workflow-cancel'])
    shown.push(await world.settle(world.cluster('a').askConsole('call', { kind: 'job', id: 's', message })));
  expect(JSON.stringify(shown).match(/"state"|secret/g)).toEqual(Array(5).fill('"state"'));
  const { state, input, dueMs } = await world.settle(schedule.status());
  expect([state, input, dueMs]).toEqual(['cancelled', 'secret', undefined]);
});

test('a schedule that loses its lease while it starts a run is not reported as stuck', async () => {
  const world = new World({ hasRaft: true });
  const errors: unknown[] = [];
  world.logger = {
    ...silentLogger,
    error: (...line: unknown[]) => void errors.push(line.at(-1)),
    child: () => world.logger,
  };
  let bills = 0;
  const runs = await world.node(
    'a',
    workflow(Job, (run) => run.step('bill', () => (bills += 1))),
  );
  await world.settle(runs.get('billing').every({ cron: '* * * * *' }, 'ada'));
  world.storeMs = 100;
  await world.until(() => world.loads.some((key) => key.includes('billing/')));
  world.pause('a', 5_000);
  await world.pass(45_000);
  expect({ bills, errors }).toEqual({ bills: 1, errors: [] });
});
