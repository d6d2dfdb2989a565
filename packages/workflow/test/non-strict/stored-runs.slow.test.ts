// Tests that the non-strict runs which commit 4187d223 has stored continue, finish and are cancelled correctly, and that a
// step which may not be the recorded one is reused only after an operator has named it.

import { readFileSync } from 'node:fs';
import { withHeaders } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { fits, runProtocol, type RunStatus } from '../../src/index.ts';
import { pay } from '../wallet-world.ts';
import { Job } from '../world.ts';
import { type ScenarioBody, ScenarioRun } from './scenario-run.ts';
import { type Scenario, scenarios } from './scenarios.ts';
import type { Fixture } from './write-stored-runs.ts';

type Name = keyof typeof scenarios;

const fixtures = JSON.parse(readFileSync(new URL('stored-runs.json', import.meta.url), 'utf8')) as Record<
  Name,
  Fixture
>;

const open = (name: Name, body: ScenarioBody = scenarios[name].body) =>
  ScenarioRun.open(body, fixtures[name]);
const retry = (run: ScenarioRun, reuse?: string) => run.call((one) => one.retry({ reuse }));
const cancel = (run: ScenarioRun) => run.call((one) => one.cancel(), 12_000);

/** Sends what the run waits for, until it ends or needs another operator's decision. A restart follows each call. */
async function operate(run: ScenarioRun, confirms: readonly string[]): Promise<RunStatus> {
  const unconfirmed = [...confirms];
  let status = await run.call((one) => one.status());
  for (let calls = 0; calls < 10; calls += 1) {
    const { state, step, error, reusableStep } = status;
    if (state === 'waiting' && step === 'price')
      await run.call(async (one) => void one.ask.price('').catch(() => {}));
    else if (state === 'waiting') await run.call((one) => one.tell.note(''));
    else if (state === 'stuck' && error?.code !== 'WORKFLOW_CHANGED') await retry(run);
    else if (reusableStep !== undefined && reusableStep === unconfirmed[0])
      await retry(run, unconfirmed.shift());
    else break;
    await run.deploy();
    status = await run.status();
  }
  expect(unconfirmed).toEqual([]);
  return status;
}

describe.each(Object.keys(scenarios) as Name[])('a stored run with %s', (name) => {
  const { confirms = [], effects, stuck, readsOlderVersion = [] }: Scenario = scenarios[name];
  const fixture = fixtures[name];

  test(stuck ? 'stays stuck at a doubtful step, and can then be cancelled' : 'finishes', async () => {
    const run = await open(name);
    const status = await operate(run, confirms);
    expect([run.effects, [...run.mixedUp]]).toEqual([effects, readsOlderVersion]);
    expect(await fits(run.code, await run.world.settle(run.jobs.get(run.id).history()))).toEqual({
      ok: true,
    });
    if (stuck === undefined)
      return expect(status.state).toBe(name === 'a failed undo' ? 'cancelled' : 'done');
    const expected = { state: 'stuck', error: { code: 'WORKFLOW_CHANGED' }, ...stuck };
    expect(status).toMatchObject(expected);
    expect('reusableStep' in status).toBe('reusableStep' in stuck);
    expect(await retry(run)).toMatchObject(expected);
    expect([(await cancel(run)).state, run.effects]).toEqual(['cancelled', effects]);
    // 4187d223 has only retried the run, and sent it no message.
    if (name === 'a wait inside a catch block') expect(run.undone).toEqual(['!ship', 'refund', 'pay']);
    else expect(run.undone).toEqual(fixture.retried.undone);
  });

  test('undoes the same steps as on 4187d223 if it is cancelled', async () => {
    const run = await open(name);
    const { state } = await cancel(run);
    expect([state, run.undone]).toEqual([name === 'a failed undo' ? 'stuck' : 'cancelled', fixture.undone]);
  });
});

describe('a confirmation', () => {
  test('is requested with the name of the step and the command', async () => {
    const run = await open('a finally block in a loop');
    expect(await run.status()).toMatchObject({ step: 'work', stepsAfterFailure: ['clean'] });
    const { error } = await retry(run);
    expect(error?.message).toContain('retry({ reuse: "clean #2" })');
    expect(error?.message).toContain("workflows retry job 1 --reuse='clean #2'");
  });

  test('is rejected before the run asks for it, and for another step', async () => {
    const run = await open('a finally block with two steps');
    const rejection = { code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining('was not retried') };
    await expect(retry(run, 'release')).rejects.toMatchObject(rejection);
    expect(run.effects).toEqual([]);
    await retry(run);
    await expect(retry(run, 'log')).rejects.toMatchObject(rejection);
    expect(await retry(run, 'release')).toMatchObject({ reusableStep: 'log' });
    await expect(retry(run, 'release')).rejects.toMatchObject(rejection);
    expect(await retry(run, 'log')).toMatchObject({ state: 'done' });
    expect(await retry(run, 'log')).toMatchObject({ state: 'done' });
  });

  test('is not passed on from a client of a gateway', async () => {
    const run = await open('a finally block');
    await retry(run);
    const { ask } = withHeaders(run.jobs.get('1').toClientRef(), { subject: 'ada' }).as(runProtocol(Job));
    const { sinceMs } = await run.status();
    const status = await run.call(() => ask.retry({ reuse: 'release' } as never));
    expect([status.reusableStep, status.sinceMs > sinceMs]).toEqual(['release', true]);
  });

  test.each([
    ['before', 1],
    ['after', 2],
  ])('takes effect once if the node crashes %s its write', async (_, point) => {
    const run = await open('a finally block');
    const { world } = run;
    await retry(run);
    let points = 0;
    world.onChange = () => void ((points += 1) === point && world.kill('a'));
    run.jobs
      .get('1')
      .retry({ reuse: 'release' })
      .catch(() => {});
    await world.until(() => points >= point);
    await run.deploy();
    const { reusableStep } = await run.call((one) => one.status());
    expect(reusableStep).toBe(point === 1 ? 'release' : undefined);
    expect([(await retry(run, reusableStep)).state, run.effects]).toEqual(['done', ['!ship', 'mail']]);
  });

  test('lets a step that has failed after the failure run again', async () => {
    const run = await open('nested loops');
    await retry(run);
    expect([(await retry(run, 'pay #2')).state, run.effects]).toEqual(['done', ['!a0', '!a1', '!b0', '!b1']]);
  });
});

describe('in a stored round', () => {
  test('a step that uses up its attempts makes the run stuck, and no catch block runs', async () => {
    const run = await open('a wait before a new round', async ({ run: own, perform }) => {
      await own.until('note');
      await own.step('ship', () => perform('!ship'), { retry: { max: 0 } }).catch(() => perform('catch'));
    });
    run.isDown = true;
    expect(await run.call((one) => one.tell.note(''))).toMatchObject({ state: 'stuck', step: 'ship' });
    run.isDown = false;
    expect([(await retry(run)).state, run.effects]).toEqual(['done', ['!ship']]);
  });

  test.each<[Name, string]>([
    ['a delayed batch', 'stuck'],
    ['a wait before a new round', 'cancelled'],
  ])('an uncaught final failure cancels nothing, unlike in the next round: %s', async (name, state) => {
    const run = await open(name);
    run.isDown = true;
    expect(await run.call((one) => one.tell.note(''))).toMatchObject({ state, step: '!!ship' });
  });

  test('a call to an entity is sent once and undone, even if it follows a failure that is retried', async () => {
    const run = await open('a wait before a new round', async ({ run: own, step }) => {
      await own.until('note');
      await step('!ship').finally((): unknown => pay(own, 10));
    });
    run.isDown = true;
    await run.call((one) => one.tell.note(''));
    run.isDown = false;
    expect([(await retry(run)).state, await run.world.log()]).toEqual(['stuck', [-10]]);
    expect([(await cancel(run)).state, await run.world.log()]).toEqual(['cancelled', [-10, 10]]);
  });

  test('a deploy that has renamed the failed step leaves the run stuck, also after a second retry', async () => {
    const run = await open('a refund in a catch block', ({ step }) => step('pay').then(() => step('send')));
    for (const _ of [1, 2]) expect(await retry(run)).toMatchObject({ error: { code: 'WORKFLOW_CHANGED' } });
    expect(run.effects).toEqual([]);
  });

  test('newer code follows the path that older code has taken, and undoes each step with its own version', async () => {
    const name = 'a queued step that only newer code requests';
    const run = await ScenarioRun.open(scenarios[name].body, { ...fixtures[name], version: 1 });
    await run.call((one) => one.tell.note(''));
    await run.deploy(2);
    expect(await run.call((one) => one.tell.note(''), 12_000)).toMatchObject({
      state: 'waiting',
      step: 'price',
    });
    await cancel(run);
    expect([run.effects, run.undone]).toEqual([['pack old'], ['pack old', 'charge new']]);
  });

  test('retry() starts a child under its new id if the old one was taken', async () => {
    const withChild =
      (id: string): ScenarioBody =>
      ({ run: own, input, step }) =>
        input === ''
          ? own.until('note').then(() => own.child('part', Job, 'part', { id }))
          : step('work', own.id);
    const run = await open('a wait before a new round', withChild('old'));
    await run.world.settle(run.jobs.get('old').run('other'));
    expect(await run.call((one) => one.tell.note(''))).toMatchObject({
      state: 'stuck',
      error: { code: 'WORKFLOW_ID_TAKEN' },
    });
    run.body = withChild('new');
    await run.deploy();
    expect([(await retry(run)).state, run.effects]).toEqual(['done', ['old', 'new']]);
  });

  test('retry() loses no entry of the history', async () => {
    const run = await open('a refund in a catch block');
    const history = () => run.world.settle(run.jobs.get('1').history());
    const before = await history();
    expect(await retry(run)).toMatchObject({ step: 'refund', stepsAfterFailure: ['refund'] });
    expect((await history()).entries).toMatchObject([...before.entries, { name: '!ship', is: 'done' }]);
  });
});
