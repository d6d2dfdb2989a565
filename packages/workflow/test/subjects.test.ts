import { ask as askSpec, durable, protocol, withHeaders } from '@actor/core';
import { expect, test } from 'vitest';
import { fits, workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

const job = workflow(Job, async (run, input) => {
  if (input === 'again') return run.again('second round');
  const note = await run.until('note');
  await run.step(`${run.startedBy} and ${note.sentBy}`, () => {});
  const price = await run.until('price');
  price.reply(1);
  return [run.startedBy, note.sentBy, price.sentBy];
});

test('a run knows who started it and who sent each message, also in a replay and in a later round', async () => {
  const world = new World();
  let jobs = await world.node('a', job);
  await world.settle(jobs.get('7').start('again', { subject: 'ada' }));
  await world.settle(jobs.get('7').tell.note('hi', { subject: 'bob' }));
  await world.pass(1_000);
  expect(await fits(job, await world.settle(jobs.get('7').history()))).toEqual({ ok: true });
  jobs = await world.deploy(job);
  await world.settle(jobs.get('7').ask.price('ink'));
  expect(await world.settle(jobs.get('7').result())).toEqual(['ada', 'bob', undefined]);
});

test('only the user who started a run can repeat its start', async () => {
  const world = new World();
  const jobs = await world.node('a', job);
  const start = (id: string, subject?: string) => world.settle(jobs.get(id).start('x', { subject }));
  await start('7', 'ada');
  await start('8');
  expect(await start('7', 'ada')).toMatchObject({ started: false });
  expect(await start('7')).toMatchObject({ started: false });
  await expect(start('7', 'bob')).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
  await expect(start('8', 'bob')).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
});

test("a user can't replace another user's run", async () => {
  const world = new World();
  const run = (await world.node('a', job)).get('7');
  const replace = (subject?: string) =>
    world.settle(run.start('x', { subject, replace: true, afterMs: 60_000 }));
  await replace('ada');
  await expect(replace('bob')).rejects.toMatchObject({ code: 'WORKFLOW_ID_TAKEN' });
  expect(await replace('ada')).toMatchObject({ started: true });
  expect(await replace()).toMatchObject({ started: true });
});

test("a user's message to a run that has not been started is rejected and stores nothing", async () => {
  const world = new World();
  const jobs = await world.node('a', job);
  await expect(world.settle(jobs.get('7').tell.note('hi', { subject: 'bob' }))).rejects.toMatchObject({
    code: 'WORKFLOW_NOT_STARTED',
  });
  await world.pass(120_000);
  expect(world.writes).toEqual([]);
});

test("the retry of a user's start never gets the result of another user's deleted run", async () => {
  const world = new World();
  const quick = workflow(Job, (run) => `secret of ${run.startedBy}`);
  const run = (await world.node('a', quick, { keepMs: 0 })).get('7');
  await world.settle(run.run('x', { subject: 'ada' }));
  await world.pass(1_000);
  const retry = (subject: string) => {
    const request = { input: 'x', key: `a call of ${subject}`, subject, waits: true, ageMs: 5_000 };
    const { ask } = world
      .cluster('a')
      .entities(protocol('job', { 'workflow-start': askSpec<object, object>() }))
      .get('7');
    return world.settle(ask['workflow-start'](request));
  };
  await expect(retry('bob')).rejects.toMatchObject({ refusal: { name: 'WORKFLOW_ID_TAKEN' } });
  expect(await retry('ada')).toMatchObject({ started: false, result: 'secret of ada' });
});

test("a step's call has no subject, although a user's message has woken its run", async () => {
  const Doc = protocol('doc', { submit: askSpec(), write: askSpec<void, string>() });
  const doc = durable(Doc, {
    state: () => ({}),
    on: {
      submit: (ctx) => ctx.outbox(Job, '1').start(''),
      write: (ctx) => ctx.headers?.['subject'] ?? 'none',
    },
  });
  const code = workflow(Job, (run) =>
    run.step('write', ({ entities }) => entities(Doc).get('a').ask.write(undefined, { repeats: 'accepted' })),
  );
  const world = new World({ hasOutbox: true });
  const [docs, jobs] = await world.start(
    'a',
    (cluster) => [cluster.entities(doc, { store: world.store('a') }), world.host('a', code)] as const,
  );
  await world.settle(withHeaders(docs.get('a'), { subject: 'ada' }).ask.submit());
  expect(await world.settle(jobs.get('1').result())).toBe('none');
});
