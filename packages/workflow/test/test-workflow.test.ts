// Tests that a green `testWorkflow` has checked something.

// oxlint-disable-next-line no-restricted-imports -- A real timer stands in for real I/O.
import { setTimeout } from 'node:timers/promises';
import { defineApp } from '@actor/cluster';
import { actor, ask, durable, protocol, tell } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { FinalError, workflow, workflows } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';

const Job = protocol('job', { run: ask() });
const Mail = protocol('mail', { queue: ask(), send: tell() });
const throwBug = (): never => {
  throw new TypeError('planted');
};
const mail = durable(Mail, {
  state: () => ({}),
  on: { queue: (ctx) => ctx.outbox(Mail, 'bob').tell.send(), send: throwBug },
});
const options = { entities: [mail] };

test.each([
  ['a handler', workflow(Job, (run) => run.entities(Mail).get('ada').ask.queue())],
  ['a step', workflow(Job, (run) => run.step('send', throwBug))],
  ['the function', workflow(Job, async () => throwBug())],
])('an error in %s fails the test, unless it is expected', async (_, job) => {
  const start = (more: object) => testWorkflow(job, (jobs) => jobs.get('1').start(), { ...options, ...more });
  await expect(start({})).rejects.toThrow(/list them in expectedErrors.*\n.*planted/);
  await expect(start({ expectedErrors: [/another error/] })).rejects.toThrow('planted');
  await start({ expectedErrors: [/planted/] });
});

test('a stuck run fails a test that has no options', async () => {
  const job = workflow(Job, (run) => run.step('send', throwBug, { retry: { max: 0 } }));
  await expect(testWorkflow(job, (jobs) => jobs.get('1').start())).rejects.toThrow(
    'job/1: a run is stuck: planted (at "send")',
  );
});

test('a stuck run also fails a testCluster, unless it is expected', async () => {
  const job = workflow(Job, async () => throwBug());
  const host = defineApp((cluster) => workflows(cluster, job));
  const start = (more: object) =>
    testCluster({ host, standalone: true, ...more }, (t) => t.app.get('1').start());
  await expect(start({})).rejects.toThrow('error: job/1: a run is stuck: planted');
  await start({ expectedErrors: [/planted/] });
});

test('injected crashes and final errors do not fail a test', async () => {
  const job = workflow(Job, async (run) => {
    await run.step('reserve', () => {}, { undo: () => {} });
    await run.sleep('pause', 1_000);
    await run.step('charge', () => Promise.reject(new FinalError('declined')));
  });
  const { crashes } = await testWorkflow(
    job,
    (jobs) => expect(jobs.get('1').run()).rejects.toThrow('declined'),
    {
      ...options,
      crashes: true,
    },
  );
  expect(crashes).toBeGreaterThan(2);
});

test('a crash test without a write fails', async () => {
  const job = workflow(Job, async () => {});
  await expect(testWorkflow(job, () => {}, { crashes: true })).rejects.toThrow('checked no crash');
});

test('an actor() in the option entities is hosted in memory', async () => {
  const Counter = protocol('counter', { next: ask<void, number>() });
  const counter = actor(Counter, { state: () => ({ n: 0 }), on: { next: (ctx) => (ctx.state.n += 1) } });
  const job = workflow(Job, (run) => run.sleep('pause', 1_000));
  await testWorkflow(
    job,
    async (jobs, { entities }) => {
      await entities(Counter).get('a').ask.next();
      await jobs.get('1').run();
      expect(await entities(Counter).get('a').ask.next()).toBe(2);
    },
    { entities: [counter] },
  );
});

test('strict: true and edition: 2027 are accepted, and strict: false names its upgrade step', async () => {
  const job = workflow(Job, async () => {});
  const runWith = (given: object) => testWorkflow(job, (jobs) => jobs.get('1').run(), given);
  await runWith({ strict: true, edition: 2027 });
  await expect(runWith({ strict: false })).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    message: expect.stringContaining('"List the errors that a test expects" in UPGRADING.md'),
  });
  await expect(runWith({ edition: 2028 })).rejects.toThrow('edition must be 2027');
});

test('simulated time starts at startAt, stands still during real I/O, and is what Date shows', async () => {
  const job = workflow(protocol('job', { run: ask<void, string>() }), async (run) => {
    await run.sleep('pause', 86_400_000);
    return run.step('call', () => setTimeout(20).then(() => new Date().toISOString()), { timeoutMs: 1 });
  });
  await testWorkflow(
    job,
    async (jobs, { now }) => {
      await jobs.get('1').start();
      const startMs = now();
      await setTimeout(20);
      expect([now(), Date.now()]).toEqual([startMs, startMs]);
      expect(await jobs.get('1').result()).toMatch(/^2030-01-02T00:00:00/);
    },
    { startAt: new Date('2030-01-01') },
  );
});

test('the failure of an assertion names the dead letter that may explain it', async () => {
  const job = workflow(Job, (run) => run.entities(Mail).get('ada').ask.queue());
  const tested = testWorkflow(
    job,
    async (jobs, { sleep }) => {
      await jobs.get('1').run();
      await sleep(86_400_000);
      throw new Error('the mail is missing');
    },
    options,
  );
  await expect(tested).rejects.toThrow(/^the mail is missing.*"send" from mail\/ada to mail\/bob.*planted/s);
});
