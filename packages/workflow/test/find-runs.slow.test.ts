import type { FindQuery } from '@actor/cluster';
import { ask, durable, protocol, type RunTags } from '@actor/core';
import { fakePostgres } from '@actor/testkit';
import { expect, test } from 'vitest';
import type { RunFields } from '../src/contract/status.ts';
import { jobOf } from './wallet-world.ts';
import { day, ids, Job, World } from './world.ts';

const Desk = protocol('desk', { open: ask<RunTags>() });
const desk = durable(Desk, {
  state: () => ({}),
  on: { open: (ctx, tags) => ctx.outbox(Job, 'queued').start('', tags) },
});
const job = jobOf((run, input) => {
  if (input === 'again') return run.again('parent');
  return input === 'parent' ? run.child('part', Job, '', { id: 'child' }) : run.startedBy;
});

async function setUp(options: Parameters<World['node']>[2] = {}) {
  const world = new World({ hasOutbox: true });
  const runs = await world.node('a', job, options);
  const find = async (where: object) =>
    (await world.settle(runs.find({ where }))).items.map(({ id }) => id).sort();
  return { world, runs, find };
}

test('runs are found by their user and label, until they are replaced or deleted', async () => {
  const { world, runs, find } = await setUp();
  await world.settle(runs.get('1').run('again', { subject: 'ann', label: 'acme' }));
  await world.settle(runs.get('2').start('', { subject: 'ann', label: 'old', afterMs: day }));
  await world.settle(runs.get('3').run('', { subject: 'anna' }));
  expect(await find({ startedBy: 'ann' })).toEqual(['1', '2', 'child']);
  expect(await find({ startedBy: { from: 'anna' } })).toEqual(['3']);
  expect(await world.settle(runs.get('1').result())).toBe('ann');
  expect(await find({ startedBy: 'ann', state: 'sleeping' })).toEqual(['2']);
  expect(await find({ label: 'acme' })).toEqual(['1', 'child']);
  await world.settle(runs.get('2').start('', { label: 'acme', replace: true }));
  await world.settle(runs.get('1').delete());
  expect(await find({ label: 'acme' })).toEqual(['2', 'child']);
  expect([await find({ label: 'old' }), await find({ startedBy: 'ann' })]).toEqual([[], ['child']]);
});

test('runs with neither are not in these indexes, and any number of them leaves the queries working', async () => {
  const { world, runs } = await setUp();
  await world.settle(Promise.all(ids(300).map((id) => runs.get(id).start(''))));
  await world.settle(runs.get('own').start('', { subject: 'ann' }));
  expect(await world.settle(runs.count({ where: { startedBy: 'ann' } }))).toBe(1);
  const { row } = await world.settle(world.store('a')().read('job/1'));
  expect(Object.keys(row!.places).sort()).toEqual(['id', 'limit,turn', 'state,since']);
});

test('a query that the indexes do not cover is rejected', async () => {
  const { find } = await setUp();
  for (const startedBy of [undefined, null])
    await expect(find({ startedBy })).rejects.toThrow('where.startedBy must be a range, or a value');
  await expect(find({ startedBy: {} })).rejects.toThrow('where.startedBy is a range without a bound');
  await expect(find({ step: 'pay' })).rejects.toThrow('Runs have no index for this query');
});

test("a query for a null label doesn't compile, but one of the general type does", async () => {
  const { world, runs } = await setUp();
  // @ts-expect-error
  await expect(world.settle(runs.find({ where: { label: null } }))).rejects.toThrow('where.label');
  // @ts-expect-error
  await expect(world.settle(runs.count({ where: { startedBy: null } }))).rejects.toThrow('where.startedBy');
  await world.settle(runs.get('1').run('again', { label: 'acme' }));
  const query: FindQuery<RunFields> = {
    where: { label: (await world.settle(runs.get('1').history())).label },
  };
  const byState = { where: { state: 'done' } } as const;
  expect(await world.settle(runs.count(query))).toBe(await world.settle(runs.count(byState)));
});

test("an entity's outbox names the user and the label", async () => {
  const { world, runs, find } = await setUp();
  const one = world
    .cluster('a')
    .entities(desk, { store: world.store('a') })
    .get('1').ask;
  await expect(world.settle(one.open({ subject: '' }))).rejects.toThrow('subject');
  await world.settle(one.open({ subject: 'ann', label: 'acme' }));
  expect(await world.settle(runs.get('queued').result())).toBe('ann');
  expect(await find({ label: 'acme' })).toEqual(['queued']);
});

test('a SQL outbox names the user and the label', async () => {
  const db = fakePostgres();
  const { world, runs, find } = await setUp({ store: db.state });
  await world.settle(
    db.once('start', (tx) => db.outbox(tx, Job, 'queued').start('', { subject: 'ann', label: 'acme' })),
  );
  expect(await world.settle(runs.get('queued').result())).toBe('ann');
  expect(await find({ label: 'acme' })).toEqual(['queued']);
});

test.each([
  [{ subject: 'ann' }, { startedBy: 'ann' }],
  [{ label: 'acme' }, { label: 'acme' }],
])('with %o, a schedule, its runs and their children are found and erased', async (tags, where) => {
  const world = new World();
  const family = jobOf(
    (run, input) => input === 'leaf' || run.child('part', Job, input === '' ? 'inner' : 'leaf'),
  );
  const runs = await world.node('a', family);
  await world.settle(runs.get('other').every({ cron: '0 0 1 1 *' }, '', { subject: 'bob', label: 'b' }));
  await world.settle(runs.get('digest').every({ cron: '0 0 1 1 *' }, '', tags));
  // A change without the options retains the user and the label.
  await world.settle(runs.get('digest').every({ cron: '0 0 * * *' }, ''));
  await world.jump(day);
  const { items } = await world.settle(runs.find({ where }));
  expect(items.map(({ state }) => state).sort()).toEqual(['done', 'done', 'done', 'scheduled']);
  for (const { id } of items) await world.settle(runs.get(id).delete({ cancel: true }));
  await world.jump(day);
  expect((await world.settle(runs.find())).items).toMatchObject([{ id: 'other' }]);
  for (const { id } of items) expect(await world.stored(id)).not.toMatch(/ann|acme/);
});

test("a schedule can get a user and another label, but can't be taken by another user", async () => {
  const { world, runs, find } = await setUp();
  const every = (tags: RunTags) => world.settle(runs.get('digest').every({ cron: '0 0 1 1 *' }, '', tags));
  await every({ label: 'old' });
  await every({ subject: 'ann', label: 'new' });
  await expect(every({ subject: 'bob' })).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
  await expect(every({ label: '' })).rejects.toThrow('label');
  const found = [
    await find({ startedBy: 'ann' }),
    await find({ label: 'new' }),
    await find({ label: 'old' }),
  ];
  expect(found).toEqual([['digest'], ['digest'], []]);
});
