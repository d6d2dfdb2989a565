// By default, an id that the caller has chosen stays taken for a week, although its run is deleted after a day.

import { ask, protocol, type StandardSchema } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow, type WorkflowsOptions } from '../src/index.ts';
import { day, Job, World } from './world.ts';

async function open(options?: Partial<WorkflowsOptions>) {
  const [world, ran] = [new World(), [] as string[]];
  const job = workflow(Job, async (run, input) => {
    await run.step('work', () => void ran.push(input));
    if (input === 'parent') return run.child('child', Job, 'child');
    if (input === 'names its child') return run.child('child', Job, 'child', { id: 'named' });
    if (input === 'cancels') throw run.cancel('no');
    return input.startsWith('waits') ? (await run.until('note')).payload : `result of ${input}`;
  });
  const runs = await world.node('a', job, options);
  const codeOf = (call: Promise<unknown>) =>
    world.settle(call.then(String, ({ code }: { code: string }) => code));
  const skip = async (days: number): Promise<void> => {
    await world.pass(1_000);
    await world.jump(days * day);
  };
  const storedIds = async (): Promise<string[]> => {
    const written = [...new Set(world.writes)].map((key) => key.slice('job/'.length));
    const stored = await Promise.all(written.map((id) => world.stored(id)));
    return written.filter((_, at) => stored[at] !== '');
  };
  return { world, job, runs, ran, codeOf, skip, storedIds };
}

test.each([
  ['order', 'done'],
  ['cancels', 'cancelled'],
])('a start of "%s" runs again only after seven days', async (input, state) => {
  const { world, job, runs, ran, skip } = await open();
  await world.settle(runs.get('7').start(input));
  await skip(2);
  await skip(4.9);
  const run = (await world.deploy(job)).get('7');
  expect(await world.settle(run.start(input))).toEqual({
    started: false,
    state,
    sinceMs: expect.any(Number),
  });
  await skip(0.2);
  expect([ran, await world.stored('7')]).toEqual([[input], '']);
  expect(await world.settle(run.start(input))).toMatchObject({ started: true });
});

test('a remembered id rejects what needs its result, another input, another user and every message', async () => {
  const { world, runs, ran, codeOf, skip } = await open();
  const run = runs.get('7');
  await world.settle(run.start('waits', { subject: 'ann' }));
  await world.settle(run.tell.note('first', { key: 'approval' }));
  await skip(2);
  const plain = world.cluster('a').entities(Job).get('7');
  await expect(world.settle(plain.ask.run('waits'))).rejects.toThrow('WORKFLOW_DELETED');
  expect(await codeOf(run.run('waits'))).toBe('WORKFLOW_DELETED');
  expect(await codeOf(run.result())).toBe('WORKFLOW_DELETED');
  for (const options of [{ subject: 'bob' }, { subject: 'bob', replace: true }])
    expect(await codeOf(run.start('waits', options))).toBe('WORKFLOW_ID_TAKEN');
  expect(await codeOf(run.start('other'))).toBe('WORKFLOW_ID_TAKEN');
  expect(await world.settle(run.start('waits', { subject: 'ann' }))).toMatchObject({ started: false });
  for (const key of ['approval', undefined])
    expect(await codeOf(run.tell.note('late', { key }))).toBe('WORKFLOW_ENDED');
  plain.tell.note('late');
  await world.pass(1_000);

  await world.settle(run.start('waits again', { replace: true }));
  await world.pass(5_000);
  expect([ran, await world.settle(run.status())]).toMatchObject([
    ['waits', 'waits again'],
    { state: 'waiting' },
  ]);
  expect(await world.settle(runs.count({ where: { state: 'waiting' } }))).toBe(1);
});

test('one write after a day leaves only hashes, and no index row', async () => {
  const { world, runs, skip } = await open();
  await world.settle(runs.get('7').start('waits secret', { subject: 'secret-user', label: 'secret-label' }));
  await world.settle(runs.get('7').tell.note('secret-note', { key: 'secret-key' }));
  await world.pass(20_000);
  world.writes.length = 0;
  await skip(1);
  await skip(1);
  expect(world.writes).toEqual(['job/7']);
  expect(await world.stored('7')).not.toContain('secret');
  expect((await world.stored('7')).length).toBeLessThan(320);
  expect(await world.settle(world.cluster('a').entities(Job).count())).toBe(0);
});

test('delete() frees a remembered id, and leaves nothing', async () => {
  const { world, runs, ran, skip } = await open();
  for (const id of ['reused', 'erased']) await world.settle(runs.get(id).run(id));
  await skip(2);
  for (const id of ['reused', 'erased']) await world.settle(runs.get(id).delete());
  await world.settle(runs.get('reused').run('reused'));
  await world.pass(180_000);
  expect([ran, await world.stored('erased')]).toEqual([['reused', 'erased', 'reused'], '']);
});

test.each([day, 3 * day])('with a keepMs of %i, the id goes with its run', async (keepMs) => {
  const { world, runs, skip, storedIds } = await open({ keepMs });
  await world.settle(runs.get('7').run('order'));
  await world.settle(runs.startAll(['mail'], { key: 'news' }));
  await skip(keepMs / day + 0.01);
  expect(await storedIds()).toEqual([]);
});

test('a deploy that sets keepMs frees the remembered ids', async () => {
  const { world, job, runs, skip } = await open();
  await world.settle(runs.get('7').run('order'));
  await skip(2);
  const run = (await world.deploy(job, { keepMs: day })).get('7');
  expect(await world.settle(run.run('other'))).toBe('result of other');
});

test('only the ids that a caller has chosen are remembered', async () => {
  const { world, runs, ran, skip, storedIds } = await open();
  await world.settle(runs.enqueue('job'));
  await world.settle(runs.startAll(['batched', 'parent']));
  await world.settle(runs.startAll(['separate'], { subject: 'ann' }));
  await world.settle(runs.get('7').run('parent'));
  await world.settle(runs.get('8').run('names its child'));
  await world.settle(runs.get('timer').every({ cron: '* * * * *' }, 'scheduled'));
  await world.until(() => ran.includes('scheduled'));
  await world.settle(runs.get('timer').cancel());
  for (const days of [1, 0.1, 0.1, 0.1, 0.1]) await skip(days);
  expect(await storedIds()).toEqual(['7', '8', 'named']);
});

test.each([
  ['a batch', ['one', 'two'], undefined],
  ['a batch whose run has moved out', ['one', 'parent'], undefined],
  ['separate runs', ['one', 'two'], 'ann'],
])('the key of startAll() is remembered for %s', async (_, inputs, subject) => {
  const { world, runs, ran, codeOf, skip, storedIds } = await open();
  const startAll = (all: string[]) => runs.startAll(all, { key: 'news', subject });
  const ids = await world.settle(startAll(inputs));
  for (const days of [1, 0.1, 0.1, 0.1, 2]) await skip(days);
  const count = ran.length;
  expect(await world.settle(startAll(inputs))).toEqual(ids);
  expect(await codeOf(startAll(['other']))).toBe('WORKFLOW_ID_TAKEN');
  await world.pass(5_000);
  expect([ran.length, await world.settle(world.cluster('a').entities(Job).count())]).toEqual([count, 0]);
  for (const id of await storedIds()) expect(await world.stored(id)).not.toContain('one"');
  await skip(4);
  expect(await storedIds()).toEqual([]);
});

test("an id or a key that is made from a job's generated id is remembered", async () => {
  const { world, runs, ran, skip } = await open();
  const id = await world.settle(runs.enqueue('job'));
  for (let repeat = 0; repeat < 2; repeat += 1) {
    await world.settle(runs.startAll(['batched'], { key: id }));
    await world.settle(runs.startAll(['separate'], { key: id, subject: 'ann' }));
    await world.settle(runs.get(`${id}/mail`).start('mail'));
    for (const days of [1, 1]) await skip(days);
  }
  expect(ran.toSorted()).toEqual(['batched', 'job', 'mail', 'separate']);
});

test('the runs of a remembered batch reject result() and every message, until its key is used again', async () => {
  const { world, job, runs, codeOf, skip } = await open();
  const ids = await world.settle(runs.startAll(['stays', 'parent'], { key: 'news' }));
  for (const days of [1, 0.1, 0.1, 0.1, 1]) await skip(days);
  const later = await world.deploy(job);
  for (const run of ids.map((id) => later.get(id))) {
    expect(await codeOf(run.result())).toBe('WORKFLOW_DELETED');
    expect(await codeOf(run.tell.note('late'))).toBe('WORKFLOW_ENDED');
    expect(await codeOf(run.ask.price('late'))).toBe('WORKFLOW_ENDED');
    expect(await world.settle(run.status())).toMatchObject({ state: 'new' });
  }
  await skip(5);
  const [id = ''] = await world.settle(later.startAll(['waits'], { key: 'news' }));
  await world.settle(later.get(id).tell.note('fresh'));
  expect(await world.settle(later.get(id).result())).toBe('fresh');
});

test.each(['event', 'event 1'])('a repeat of "%s" may differ in what the schema removes', async (first) => {
  const validate = (value: unknown) => ({ value: String(value).split(' ', 1).join() });
  const schema: StandardSchema<string> = { '~standard': { version: 1, vendor: 'test', validate } };
  const { world, codeOf, skip } = await open();
  world.kill('a');
  const runs = await world.node(
    'a',
    workflow(protocol('job', { run: ask<string, void>(schema) }), async () => {}),
  );
  const start = (input: string) =>
    runs
      .get('7')
      .start(input)
      .then(({ started }) => started);
  const startAll = (input: string) => runs.startAll([input], { key: 'news' });
  await world.settle(Promise.all([start(first), startAll(first)]));
  for (const days of [1, 1]) await skip(days);
  expect(await world.settle(start('event 2'))).toBe(false);
  expect(await world.settle(startAll('event 2'))).toEqual(['news/batch-0/0']);
  for (const call of [start, startAll]) expect(await codeOf(call('other 1'))).toBe('WORKFLOW_ID_TAKEN');
});
