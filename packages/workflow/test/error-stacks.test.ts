import { expect, test } from 'vitest';
import { type Workflow, workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

function chargeCard(): never {
  throw new Error('declined', { cause: new RangeError('over the limit') });
}

/** Returns the stack that the console shows after a restart. */
async function storedStack(job: Workflow<typeof Job.messages>): Promise<string> {
  const world = new World();
  await expect(world.settle((await world.node('a', job)).get('7').run(''))).rejects.toThrow('stuck');
  await world.deploy(job);
  const { saved } = await world.settle(world.cluster('a').askConsole('entity', { kind: 'job', id: '7' }));
  return (saved as { state: { summary: { stack: string } } }).state.summary.stack;
}

test("a stuck run stores the stack trace of its step's error, including the cause", async () => {
  const stack = await storedStack(workflow(Job, (run) => run.step('pay', chargeCard)));
  expect(stack).toMatch(
    /^Error: declined\n +at .*chargeCard.*\nCaused by RangeError: over the limit\n +at /s,
  );
});

test("a stuck run stores both stack traces of an error that wraps a step's error", async () => {
  function giveUp(cause: unknown): never {
    throw new TypeError('not paid', { cause });
  }
  const stack = await storedStack(
    workflow(Job, (run) => run.step('pay', chargeCard, { retry: { exhausted: 'throw' } }).catch(giveUp)),
  );
  expect(stack).toMatch(
    /^TypeError: not paid\n +at giveUp.*\nCaused by Error: declined\n +at [^\n]*chargeCard/s,
  );
});
