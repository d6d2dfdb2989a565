// Tests that a run continues from every state when it moves between the latest release and the current code.

import { describe, expect, test } from 'vitest';
import { current, type Packages, released } from '../versions.int.ts';
import { App } from '../workflow-app.ts';
import {
  approval,
  cancel,
  cancelled,
  payroll,
  retry,
  type Scenario,
  scenarios,
  sendNote,
  start,
} from './run-scenarios.ts';

async function confirm(app: App, step: string): Promise<void> {
  await app.outcome();
  expect(await app.status()).toMatchObject({ state: 'stuck', reusableStep: step });
  await app.settle(app.run.retry({ reuse: step }));
}

interface Route {
  /** The packages that prepare the run, those that only load it, and those that continue it. */
  readonly through: readonly [Packages, ...Packages[]];
  readonly isStrict: boolean;
}

async function expectToContinue(
  given: Scenario,
  { through: [first, ...later], isStrict }: Route,
): Promise<void> {
  const scenario = { ...given, ...(isStrict && given.strict) };
  const { body, faults = {}, prepare = start, stored, version, resume, reusedStep, calls, end } = scenario;
  const app = Object.assign(new App(body), { faults });
  const deploy = (packages: Packages, codeVersion?: number) =>
    app.deploy(packages, {
      version: codeVersion,
      ...(isStrict && packages === released && { strict: true }),
    });
  await deploy(first);
  await prepare(app, (codeVersion) => deploy(first, codeVersion));
  for (const [at, packages] of later.entries()) {
    expect(await app.status()).toMatchObject(stored);
    if (at === later.length - 1) app.reset();
    await deploy(packages, version);
    if (at < later.length - 1) await app.settle(app.run.status());
  }
  await resume?.(app);
  if (reusedStep !== undefined && !isStrict && later.at(-1) === current) await confirm(app, reusedStep);
  await app.waitForCalls(calls.length);
  await app.outcome();
  await app.simulation.advance(1_000);
  expect(await app.status()).toMatchObject(end ?? { state: 'done' });
  expect([app.calls, app.repeatedEffects]).toEqual([calls, []]);
}

describe.each<[string, Route]>([
  ['a strict run after a deploy', { through: [released, current], isStrict: true }],
  ['a strict run after a rollback', { through: [current, released], isStrict: true }],
  ['a non-strict run after a deploy', { through: [released, current], isStrict: false }],
  [
    'a non-strict run after a deploy and its rollback',
    { through: [released, current, released], isStrict: false },
  ],
])('%s', (_, route) => {
  const reachable = Object.entries(scenarios).filter(([, one]) => !(route.isStrict && one.isOnlyNonStrict));
  test.each(reachable)('continues if it %s', (_, scenario) => expectToContinue(scenario, route));
});

describe('a non-strict run that the current code has retried', () => {
  async function retryAfterDeploy(): Promise<App> {
    const app = new App(async (tools) => {
      await payroll(tools);
      await tools.step((await tools.run.until('note')).payload);
    });
    app.faults = { 'pay-bob': 'fails' };
    await app.deploy(released);
    await start(app);
    app.reset();
    await app.deploy(current);
    await retry(app);
    expect(await app.status()).toMatchObject({ state: 'stuck', reusableStep: 'pay-cy' });
    return app;
  }
  const undos = ['undo report', 'undo pay-cy', 'undo pay-bob', 'undo pay-ann'];

  describe.each([
    ['before', false],
    ['after', true],
  ])('and that is rolled back %s the confirmation', (_, isConfirmed) => {
    describe.each([
      ['on the release', released],
      ['after a second deploy', current],
    ])('%s', (_, last) => {
      async function rollBack(): Promise<App> {
        const app = await retryAfterDeploy();
        if (isConfirmed) await confirm(app, 'pay-cy');
        await app.deploy(released);
        if (!isConfirmed) await retry(app);
        expect([await app.status(), app.calls]).toMatchObject([{ state: 'waiting' }, ['pay-bob', 'report']]);
        app.reset();
        await app.deploy(last);
        return app;
      }

      test('repeats no step', async () => {
        const app = await rollBack();
        await sendNote(app);
        expect([await app.status(), app.calls, app.repeatedEffects]).toMatchObject([
          { state: 'done' },
          ['hello'],
          [],
        ]);
      });

      test('undoes each step once', async () => {
        const app = await rollBack();
        await cancel(app);
        expect(await app.status()).toMatchObject(cancelled);
        expect([app.calls.toSorted(), app.repeatedEffects]).toEqual([undos.toSorted(), []]);
      });
    });
  });
});

// The function of a non-strict run would catch this failure.
test('a run that the current code has started stays strict after a rollback to a workflow without the option', async () => {
  const app = new App(({ run, step }) => run.until('note').then(() => step('pay').catch(() => 'caught')));
  app.faults = { pay: 'fails' };
  await app.deploy(current);
  await start(app);
  await app.deploy(released);
  await sendNote(app);
  expect([await app.status(), await app.isStrict()]).toMatchObject([{ state: 'stuck', step: 'pay' }, true]);
});

test('a message that was sent before the deploy reaches the run that starts afterwards', async () => {
  const app = new App(approval);
  await app.deploy(released);
  await sendNote(app);
  await app.deploy(current);
  await start(app);
  expect([app.calls, await app.isStrict()]).toEqual([['reserve', 'hello'], true]);
});

test('the schedule of a non-strict workflow continues, and its new runs are strict', async () => {
  const app = new App(({ run, step }) => ((app.id = run.id), step('report')));
  await app.deploy(released);
  await app.settle(app.runs.get('daily').every({ cron: '* * * * *' }, ''));
  await app.waitForCalls(1);
  await app.simulation.advance(1_000);
  await app.deploy(current);
  await app.waitForCalls(2);
  expect([await app.outcome(), await app.isStrict()]).toEqual(['report', true]);
  expect(app.repeatedEffects).toEqual([]);
  expect(await app.settle(app.runs.get('daily').status())).toMatchObject({ state: 'scheduled' });
});
