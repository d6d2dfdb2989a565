// From cluster version 9, a run is stored in compact forms. A consensus whose log is in memory starts at version 8.

import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { day, ids, Job, World } from './world.ts';

const job = workflow(Job, async (run, input) => {
  const first = await run.step('work', () => 1);
  if (input === 'waits') await run.until('note');
  if (input === 'limited')
    await run.step('slow', () => new Promise(() => {}), { limit: { name: 'one', atOnce: 1 } });
  return first;
});

async function start(options: { keepMs?: number } = {}) {
  const world = new World({ hasRaft: true });
  const runs = await world.node('a', job, options);
  const upgrade = () => world.settle(world.cluster('a').upgrade());
  const read = (id: string) => world.settle(world.store('a')().read(`job/${id}`));
  return { world, runs, upgrade, read };
}

test('a job takes few bytes after the upgrade, and has the previous forms before it', async () => {
  const { world, runs, upgrade, read } = await start();
  const enqueue = async (): Promise<string> => {
    const id = await world.settle(runs.enqueue('ann'));
    await world.pass(1_000);
    return id;
  };
  const [before] = [await enqueue(), await upgrade()];
  const after = await enqueue();
  expect([before, after]).toEqual([
    expect.stringMatching(/^[\da-f]{32}-enqueued$/),
    expect.stringMatching(/^\w{25}~q$/),
  ]);
  const [old, compact] = [await read(before), await read(after)];
  expect(await world.stored(before)).toContain('summary');
  expect(Buffer.from(old.times!.wake!.notes).toString()).toContain('$delete');
  expect(old.row).toMatchObject({ fields: { limit: null }, places: { 'limit,turn': expect.anything() } });

  expect(compact.value!.length).toBeLessThan(150);
  expect(compact.times!.wake!.notes.length).toBeLessThan(30);
  expect(Object.keys(compact.row!.places)).toEqual(['id', 'state,since']);
  // The two rows have one stamp, so neither is stale.
  const stamp = Object.keys(old.row!.fields).at(-1);
  expect(Object.keys(compact.row!.fields)).toEqual(['state', 'since', stamp]);
  const { items } = await world.settle(runs.find({ where: { state: 'done' } }));
  expect(items.map(Object.keys)).toEqual([0, 1].map(() => Object.keys(items[0]!)));
  expect(items[1]).toEqual({ ...items[0], id: after, since: expect.any(Date) });

  await world.jump(2 * day);
  await world.pass(120_000);
  expect([await world.stored(before), await world.stored(after)]).toEqual(['', '']);
});

test('a run continues after a reload, with events of both forms behind its snapshot', async () => {
  const { world, runs, upgrade, read } = await start();
  const run = runs.get('7');
  await world.settle(run.start('waits'));
  void run.ask.price('before').catch(() => {});
  await world.pass(1_000);
  await upgrade();
  void run.ask.price('after').catch(() => {});
  await world.pass(1_000);
  const events = (await read('7')).events.map((event) => Buffer.from(event).includes('message'));
  expect([events[0], events.at(-1)]).toEqual([true, false]);
  const loads = world.loads.length;
  await world.pass(120_000);
  await world.settle(run.tell.note('x'));
  expect(await world.settle(run.result())).toBe(1);
  expect(world.loads.length).toBeGreaterThan(loads);
});

test('the queue of a limit has the runs from both sides of the upgrade, among many that are not in its list', async () => {
  const { world, runs, upgrade } = await start();
  const queue = async (id: string): Promise<void> => {
    await world.settle(runs.get(id).start('limited'));
    await world.pass(1_000);
  };
  for (const id of ['running', 'before']) await queue(id);
  await upgrade();
  await world.settle(Promise.all(ids(300).map((id) => runs.get(id).run(''))));
  await queue('after');
  for (const limit of ['one', { from: '' }]) {
    const { items } = await world.settle(runs.find({ where: { limit } }));
    expect(items.map(({ id }) => id)).toEqual(['before', 'after']);
  }
});

test('a tombstone has no index row, and the next run with its id has one again', async () => {
  const { world, runs, upgrade, read } = await start({ keepMs: 0 });
  await upgrade();
  await world.settle(runs.get('7').run(''));
  expect(await read('7')).toEqual(expect.not.objectContaining({ row: expect.anything() }));
  expect(await world.stored('7')).not.toBe('');
  expect(await world.settle(runs.count())).toBe(0);
  await world.settle(runs.get('7').start('waits', { replace: true }));
  await world.pass(1_000);
  expect((await world.settle(runs.find())).items).toMatchObject([{ id: '7', state: 'waiting' }]);
});

test('the ids of enqueue and startAll ascend with time', async () => {
  const { world, runs, upgrade } = await start();
  for (const prepare of [async () => {}, upgrade]) {
    await prepare();
    const [jobs, batches]: [string[], string[]] = [[], []];
    for (const _ of ids(8)) {
      jobs.push(await world.settle(runs.enqueue('')));
      batches.push(...(await world.settle(runs.startAll(['']))));
    }
    expect([jobs, batches]).toEqual([jobs.toSorted(), batches.toSorted()]);
  }
});

test('a loaded run counts about as much towards entitiesMaxBytes in both forms', async () => {
  const world = new World({ hasRaft: true });
  world.entitiesMaxBytes = 1e9;
  const long = workflow(Job, async (run) => {
    for (const _ of ids(100)) await run.step('work', () => 1);
    await run.until('note');
  });
  const runs = await world.node('a', long);
  const used = () =>
    world
      .cluster('a')
      .inspect()
      .capacity!.find(({ limit }) => limit === 'entitiesMaxBytes')!.used;
  const costOf = async (id: string): Promise<number> => {
    const before = used();
    await world.settle(runs.get(id).start(''));
    await world.pass(2_000);
    return used() - before;
  };
  const previous = await costOf('before');
  await world.settle(world.cluster('a').upgrade());
  await world.pass(120_000);
  expect((await costOf('after')) / previous).toBeCloseTo(1, 0);
});
