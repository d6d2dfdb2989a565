// `enqueue` starts a job without an id. In a batched workflow, concurrent calls share a batch.

import { actor, ask, type Interceptor, protocol, type StandardSchema, view, withHeaders } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { ids, Job as JobWithMessages, never, World } from './world.ts';

const Job = protocol('job', { run: ask<string, unknown>() });
const forms = [{ batched: false }, { batched: true }];

function createJob(ran: string[] = [], batched = true) {
  return workflow(
    Job,
    (run, input) =>
      run.step('work', () => {
        ran.push(input);
        return `${input.slice(0, 9)} of ${run.startedBy}`;
      }),
    { batched },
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

test.each(forms)(
  'a job gets the same kind of id and status alone and beside others (%o)',
  async ({ batched }) => {
    const world = new World();
    const jobs = await world.node('a', createJob([], batched));
    for (const count of [1, 100]) {
      const runIds = await world.settle(Promise.all(ids(count).map(() => jobs.enqueue('x'))));
      for (const id of runIds) expect(id).toMatch(batched ? /^\w{32}\/batch-00\/\d+$/ : /^\w{32}-enqueued$/);
      await world.pass(1_000);
      expect(await world.settle(jobs.get(runIds.at(-1)!).status())).toMatchObject({
        state: 'done',
        result: 'x of undefined',
      });
    }
    expect(await world.settle(jobs.count({ where: { state: 'done' } }))).toBe(batched ? 2 : 101);
  },
);

test('a job that is enqueued after others were acknowledged starts after them in the queue of a limit', async () => {
  const world = new World();
  world.storeMs = 9;
  const order: string[] = [];
  const limit = { name: 'crm', atOnce: 1 };
  const job = workflow(Job, (run, name) =>
    run.step('sync', () => (order.push(name), world.sleep(100)), { limit }),
  );
  const jobs = await world.node('a', job);
  await world.settle(jobs.get('warm-up').run('warm-up'));
  await world.settle(Promise.all(ids(40).map((input) => jobs.enqueue(input))));
  await world.settle(jobs.enqueue('last'));
  await world.until(() => order.length === 42);
  expect(order.at(-1)).toBe('last');
});

test('a batched workflow can have a view, but neither messages nor a deadline', async () => {
  const invalid = (message: string) =>
    expect.objectContaining({
      code: 'ACTOR_CONFIG_INVALID',
      message: expect.stringContaining(message) as string,
    }) as Error;
  const batched = true;
  expect(() => workflow(JobWithMessages, () => 0, { batched })).toThrow(invalid('protocol.note'));
  expect(() => workflow(Job, () => 0, { batched, deadlineMs: 1_000 })).toThrow(invalid('deadlineMs'));
  const Watched = protocol('job', { run: ask<string, number>(), progress: view<void, number>() });
  expect(workflow(Watched, () => 0, { batched }).batched).toBe(true);
  const caller = new World().start('a', (cluster) => workflows(cluster, JobWithMessages, { batched }));
  await expect(caller).rejects.toThrow(invalid('protocol.price'));
});

test.each([{ label: 'x' }, { afterMs: 0 }, { at: 1 }])(
  'a batched workflow rejects the option %o of enqueue()',
  async (options) => {
    const world = new World();
    const jobs = await world.node('a', createJob());
    await expect(world.settle(jobs.enqueue('job', options))).rejects.toMatchObject({
      code: 'ACTOR_CONFIG_INVALID',
      outcome: 'none',
    });
    await world.pass(1_000);
    expect(world.writes).toEqual([]);
  },
);

test.each([{ limit: { name: 'crm', atOnce: 1 } }, { priority: 1 }])(
  'a step with %o makes a batched job stuck, until the workflow is no longer batched',
  async (options) => {
    const world = new World();
    const ran: string[] = [];
    const create = (batched: boolean) =>
      workflow(Job, (run, input) => run.step('work', () => ran.push(input), options), {
        batched,
      });
    const jobs = await world.node('a', create(true));
    const id = await world.settle(jobs.enqueue('x'));
    await expect(world.settle(jobs.get(id).result())).rejects.toMatchObject({
      code: 'WORKFLOW_STUCK',
      cause: { code: 'ACTOR_CONFIG_INVALID' },
    });
    expect(ran).toEqual([]);
    const job = (await world.deploy(create(false))).get(id);
    await world.settle(job.retry());
    expect(await world.settle(job.result())).toBe(1);
  },
);

test('stored batches finish after a deploy that removes the option', async () => {
  const world = new World();
  const ran: string[] = [];
  const jobs = await world.node(
    'a',
    workflow(Job, (run) => run.step('work', never), { batched: true }),
  );
  await world.settle(Promise.all(ids(3).map((input) => jobs.enqueue(input))));
  await world.deploy(createJob(ran, false));
  await world.pass(60_000);
  expect(ran.toSorted()).toEqual(ids(3));
});

test('cancelling a job does not affect the others in its batch', async () => {
  const world = new World();
  const job = workflow(Job, (run, input) => run.step('work', () => world.sleep(100).then(() => input)), {
    batched: true,
  });
  const jobs = await world.node('a', job);
  const runIds = await world.settle(Promise.all(ids(3).map((input) => jobs.enqueue(input))));
  await world.settle(jobs.get(runIds[1]!).cancel());
  const results = await world.settle(Promise.allSettled(runIds.map((id) => jobs.get(id).result())));
  expect(results).toMatchObject([{ value: '0' }, { reason: { code: 'WORKFLOW_CANCELLED' } }, { value: '2' }]);
});

test.each(forms)('testCluster batches the calls that a real node batches (%o)', ({ batched }) =>
  testCluster(
    { nodes: 1, host: (cluster, store) => workflows(cluster, createJob([], batched), { store }) },
    async ({ app }) => {
      expect(countBatches(await Promise.all(ids(20).map((input) => app.enqueue(input))))).toBe(
        batched ? 1 : 20,
      );
    },
  ),
);

test.each(forms)('testWorkflow enqueues a job as a real node does (%o)', async ({ batched }) => {
  await testWorkflow(createJob([], batched), async (jobs) => {
    expect((await jobs.enqueue('x')).includes('/batch-')).toBe(batched);
  });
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

test.each(forms)(
  'an input that is too large, or invalid here or on the worker, fails only its own call (%o)',
  async (form) => {
    const world = new World();
    const ran: string[] = [];
    const job = workflow(withMinLength(2), (run, input) => run.step('work', () => ran.push(input)), form);
    await world.node('a', job);
    const jobs = await world.start('b', (cluster) => workflows(cluster, withMinLength(1), form));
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
  },
);

test('a job has its own user, label and delay', async () => {
  const world = new World();
  const jobs = await world.node('a', createJob([], false));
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

test.each(forms.flatMap((form) => ['a handler', 'an interceptor'].map((from) => ({ ...form, from }))))(
  'each start carries the headers that $from gives its call (batched: $batched)',
  async ({ from, batched }) => {
    const world = new World();
    const seen: string[] = [];
    let tenant = '';
    const observer: Interceptor = {
      handle({ protocol: name, payload, headers }, next) {
        const { input, inputs } = Object(payload) as { input?: string; inputs?: string[] };
        if (name === 'job') seen.push(`${input ?? JSON.parse(String(inputs))} for ${headers?.['tenant']}`);
        return next();
      },
    };
    const tagger: Interceptor = { send: ({ headers }, next) => next({ ...headers, tenant }) };
    world.interceptors = from === 'a handler' ? [observer] : [observer, tagger];
    const jobs = await world.node('a', createJob([], batched));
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
  expect(runIds.map((id) => id.slice(32))).toEqual([0, 0, 1, 0].map((at) => `/batch-00/${at}`));
  expect(countBatches(runIds)).toBe(3);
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

test.each(forms)('a caller whose job may be stored gets its id with the error (%o)', async ({ batched }) => {
  const world = new World();
  await world.node('a', createJob([], batched));
  const jobs = await world.start('b', (cluster) => workflows(cluster, Job, { batched }));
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

test.each(forms.flatMap((form) => [0, 1, 3, 6].map((afterMs) => ({ ...form, afterMs }))))(
  'a shutdown $afterMs ms after the calls settles them, and loses no job (batched: $batched)',
  async ({ afterMs, batched }) => {
    const world = new World();
    const ran: string[] = [];
    const jobs = await world.node('a', createJob(ran, batched));
    const early = jobs.enqueue('0');
    await world.pass(afterMs);
    const outcomes = outcomesOf([early, jobs.enqueue('1')]);
    await world.settle(world.cluster('a').stop());
    const settled = [
      ...(await world.settle(outcomes, 5_000)),
      ...(await world.settle(outcomesOf([jobs.enqueue('2')]))),
    ];
    expect(settled[2]).toMatchObject({ code: 'ACTOR_NODE_STOPPED', outcome: 'none' });
    await world.deploy(createJob(ran, batched));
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
