// Tests that a green `testWorkflow` has checked something.

import { ask, durable, protocol, tell } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { FinalError, workflow } from '../src/index.ts';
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
const options = { edition: 2027, entities: [mail] } as const;
const spyOnWarnings = () => vi.spyOn(console, 'warn').mockImplementation(() => {});

test.each([
  ['a handler', workflow(Job, (run) => run.entities(Mail).get('ada').ask.queue(), { strict: true })],
  ['a step', workflow(Job, (run) => run.step('send', throwBug), { strict: true })],
  ['the function', workflow(Job, async () => throwBug(), { strict: true })],
])('an error in %s fails a strict test unless it is expected, and is otherwise a warning', async (_, job) => {
  using warn = spyOnWarnings();
  const start = (more: object) => testWorkflow(job, (jobs) => jobs.get('1').start(), { ...options, ...more });
  await expect(start({ strict: true })).rejects.toThrow('planted');
  await start({ strict: true, expectedErrors: [/planted/] });
  expect(warn).not.toHaveBeenCalled();
  await start({});
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('planted'));
});

test('injected crashes and final errors do not fail a strict test', async () => {
  const job = workflow(
    Job,
    async (run) => {
      await run.step('reserve', () => {}, { undo: () => {} });
      await run.sleep('pause', 1_000);
      await run.step('charge', () => Promise.reject(new FinalError('declined')));
    },
    { strict: true },
  );
  const { crashes } = await testWorkflow(
    job,
    (jobs) => expect(jobs.get('1').run()).rejects.toThrow('declined'),
    {
      ...options,
      crashes: true,
      strict: true,
    },
  );
  expect(crashes).toBeGreaterThan(2);
});

test('a crash test without a write fails if it is strict, and otherwise warns', async () => {
  using warn = spyOnWarnings();
  const job = workflow(Job, async () => {}, { strict: true });
  await expect(testWorkflow(job, () => {}, { crashes: true, strict: true })).rejects.toThrow(
    'checked no crash',
  );
  await testWorkflow(job, () => {}, { crashes: true });
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('checked no crash'));
});
