// `enqueue` starts a job without an id, and concurrent calls share a batch.

import { actor, ask, type Interceptor, protocol, type StandardSchema, withHeaders } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

function createJob(ran: string[] = []) {
  return workflow(
    Job,
    (run, input) =>
      run.step('work', () => {
        ran.push(input);
        return `${input.slice(0, 9)} of ${run.startedBy}`;
      }),
    { strict: true },
  );
}

function withMinLength(length: number) {
  const validate = (value: unknown) =>
    String(value).length < length ? { issues: [{ message: 'is too short' }] } : { value: String(value) };
  const schema: StandardSchema<string> = { '~standard': { version: 1, vendor: 'test', validate } };
  return protocol('job', { run: ask<string, unknown>(schema) });
}

const countBatches = (runIds: readonly string[]): number =>
  new Set(runIds.map((id) => id.split('/')[0])).size;

/** Resolves with the id or the error of each call. */
const outcomesOf = (calls: readonly Promise<string>[]): Promise<unknown[]> =>
  Promise.all(calls.map((call) => call.catch((error: unknown) => error)));

test('concurrent calls share two writes, and each gets the id of its job', async () => {
  const world = new World();
  const jobs = await world.node('a', createJob());
  const runIds = await world.settle(Promise.all(ids(32).map((input) => jobs.enqueue(input))));
  await world.pass(1_000);
  expect(world.writes).toHaveLength(2);
  const results = await world.settle(Promise.all(runIds.map((id) => jobs.get(id).result())));
  expect(results).toEqual(ids(32).map((input) => `${input} of undefined`));
});

test('calls that arrive during a write form the next batch, but do not wait for a write that hangs', async () => {
  const world = new World();
  const jobs = await world.node('a', createJob());
  world.losesWrite = (key) => key === `job/${world.loads[0]?.slice(4)}`;
  const first = jobs.enqueue('first');
  const calls: Promise<string>[] = [];
  for (const input of ids(5)) await world.pass(2).then(() => void calls.push(jobs.enqueue(input)));
  expect(countBatches(await world.settle(Promise.all(calls), 100))).toBe(1);
  world.losesWrite = () => false;
  await world.settle(first);
});

test.each([
  { count: 250, length: 1, batches: 3 },
  { count: 5, length: 90_000, batches: 3 },
])('$count inputs of $length bytes need $batches batches', async ({ count, length, batches }) => {
  const world = new World();
  const jobs = await world.node('a', createJob());
  const runIds = await world.settle(Promise.all(ids(count).map(() => jobs.enqueue('x'.repeat(length)))));
  expect([new Set(runIds).size, countBatches(runIds)]).toEqual([count, batches]);
});

test('an input that is too large, or invalid here or on the worker, fails only its own call', async () => {
  const world = new World();
  const ran: string[] = [];
  const job = workflow(withMinLength(2), (run, input) => run.step('work', () => ran.push(input)));
  await world.node('a', job);
  const jobs = await world.start('b', (cluster) => workflows(cluster, withMinLength(1)));
  const calls = ['ok', '', 'x', 'x'.repeat(200_000), 'fine'].map((input) => jobs.enqueue(input));
  expect(await world.settle(outcomesOf(calls))).toMatchObject([
    expect.any(String),
    { code: 'ACTOR_PAYLOAD_INVALID', outcome: 'none' },
    { code: 'ACTOR_PAYLOAD_INVALID', outcome: 'none' },
    { code: 'WORKFLOW_TOO_LARGE' },
    expect.any(String),
  ]);
  await world.pass(1_000);
  expect(ran.toSorted()).toEqual(['fine', 'ok']);
});

test('a job has its own user, label and delay', async () => {
  const world = new World();
  const jobs = await world.node('a', createJob());
  const options = [{ subject: 'ann' }, { subject: 'bob' }, {}, { label: 'x' }, { afterMs: 60_000 }];
  const runIds = await world.settle(Promise.all(options.map((one) => jobs.enqueue('job', one))));
  await world.pass(1_000);
  expect(await world.settle(Promise.all(runIds.map((id) => jobs.get(id).status())))).toMatchObject([
    { result: 'job of ann' },
    { result: 'job of bob' },
    { result: 'job of undefined' },
    { result: 'job of undefined' },
    { state: 'sleeping' },
  ]);
  expect((await world.settle(jobs.find({ where: { label: 'x' } }))).items).toMatchObject([{ id: runIds[3] }]);
});

test.each(['a handler', 'an interceptor'])(
  'each start carries the headers that %s gives its call',
  async (from) => {
    const world = new World();
    const seen: string[] = [];
    let tenant = '';
    const observer: Interceptor = {
      handle({ protocol: name, payload, headers }, next) {
        if (name === 'job') seen.push(`${(payload as { input?: string }).input} for ${headers?.['tenant']}`);
        return next();
      },
    };
    const tagger: Interceptor = { send: ({ headers }, next) => next({ ...headers, tenant }) };
    world.interceptors = from === 'a handler' ? [observer] : [observer, tagger];
    const jobs = await world.node('a', createJob());
    const Desk = protocol('desk', { order: ask<string, string>() });
    const desk = actor(Desk, { on: { order: (_, input) => jobs.enqueue(input) } });
    const calls = ['ann', 'bob'].map((name) => {
      tenant = name;
      if (from === 'an interceptor') return jobs.enqueue(name);
      return withHeaders(world.cluster('a').system.spawn(desk), { tenant }).ask.order(name);
    });
    await world.settle(Promise.all(calls));
    expect(seen.toSorted()).toEqual(['ann for ann', 'bob for bob']);
  },
);

test('calls share a batch while no interceptor has a context for them', async () => {
  const world = new World();
  let tenant = '';
  world.interceptors = [{ send: (_, next) => next(), hasContext: () => tenant !== '' }];
  const jobs = await world.node('a', createJob());
  const calls = ['', 'ann', '', 'bob'].map((name) => jobs.enqueue((tenant = name)));
  tenant = '';
  const runIds = await world.settle(Promise.all(calls));
  expect(runIds.map((id) => id.includes('/batch-'))).toEqual([true, false, true, false]);
});

test('each caller has its own timeout and signal', async () => {
  const world = new World();
  const ran: string[] = [];
  const jobs = await world.node('a', createJob(ran));
  world.isStoreDown = true;
  const controller = new AbortController();
  const outcomes = outcomesOf([
    jobs.enqueue('patient'),
    jobs.enqueue('hasty', { timeoutMs: 20_000 }),
    jobs.enqueue('left', { signal: controller.signal }),
    jobs.enqueue('never', { signal: AbortSignal.abort('before') }),
  ]);
  controller.abort('after');
  await world.pass(40_000);
  world.isStoreDown = false;
  expect(await world.settle(outcomes)).toMatchObject([
    expect.any(String),
    { code: 'ACTOR_ASK_TIMEOUT' },
    'after',
    'before',
  ]);
  await world.pass(1_000);
  expect(ran).toEqual(['patient', 'left']);
});

test('a caller whose job may be stored gets its id with the error', async () => {
  const world = new World();
  await world.node('a', createJob());
  const jobs = await world.start('b', (cluster) => workflows(cluster, Job));
  await world.settle(jobs.enqueue('warm-up'));
  world.stall('a', 'b', 1_500);
  const errors = await world.settle(
    outcomesOf(ids(2).map((input) => jobs.enqueue(input, { timeoutMs: 500 }))),
  );
  expect(errors).toMatchObject(ids(2).map(() => ({ code: 'ACTOR_ASK_TIMEOUT', outcome: 'unknown' })));
  const results = (errors as { details: { id: string } }[]).map(({ details }) =>
    jobs.get(details.id).result(),
  );
  expect(await world.settle(Promise.all(results))).toEqual(['0 of undefined', '1 of undefined']);
});

test.each([0, 1, 3, 6])(
  'a shutdown %i ms after the calls settles them, and loses no job',
  async (afterMs) => {
    const world = new World();
    const ran: string[] = [];
    const jobs = await world.node('a', createJob(ran));
    const early = jobs.enqueue('0');
    await world.pass(afterMs);
    const outcomes = outcomesOf([early, jobs.enqueue('1')]);
    await world.settle(world.cluster('a').stop());
    const settled = [
      ...(await world.settle(outcomes, 5_000)),
      ...(await world.settle(outcomesOf([jobs.enqueue('2')]))),
    ];
    expect(settled[2]).toMatchObject({ code: 'ACTOR_NODE_STOPPED', outcome: 'none' });
    await world.deploy(createJob(ran));
    await world.pass(60_000);
    for (const [at, outcome] of settled.entries()) {
      const runs = ran.filter((input) => input === `${at}`).length;
      const allowed =
        typeof outcome === 'string'
          ? [1]
          : (outcome as { outcome: string }).outcome === 'none'
            ? [0]
            : [0, 1];
      expect(allowed).toContain(runs);
    }
  },
);
