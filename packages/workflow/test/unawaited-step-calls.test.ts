// Tests the calls that a step has not awaited when it returns.

import { ask, durable, protocol, silentLogger } from '@actor/core';
import { expect, test, vi } from 'vitest';
import type { RunStepContext } from '../src/index.ts';
import { jobOf, repeats, Wallet, WalletWorld } from './wallet-world.ts';
import { ids } from './world.ts';

const ann = ({ entities }: RunStepContext) => entities(Wallet).get('ann').ask;
const oneStep = (body: (context: RunStepContext) => unknown) => jobOf((run) => run.step('write', body));

const forms: [string, (step: RunStepContext, cents: number) => unknown][] = [
  ['a bare call', (step, cents) => ann(step).pay(cents, { repeats })],
  ['a call with then()', (step, cents) => ann(step).pay(cents, { repeats }).then(String)],
  ['an async callback', async (step, cents) => String(await ann(step).pay(cents, { repeats }))],
  [
    'a call that follows a reply',
    (step, cents) =>
      ann(step)
        .log(undefined, { repeats })
        .then(() => ann(step).pay(cents, { repeats })),
  ],
];

test.each(forms)('a step waits for %s, and is retried if the handler throws', async (_, pay) => {
  const world = new WalletWorld();
  const jobs = await world.boot(
    oneStep((step) => {
      world.faults.isBroken = step.attempt === 1;
      for (const _ of ids(10)) void pay(step, 1);
      return step.attempt;
    }),
  );
  expect([await world.settle(jobs.get('1').run('')), (await world.log()).length]).toEqual([2, 10]);
});

test.each(forms)('the refusal of %s is the final failure of its step', async (_, pay) => {
  const world = new WalletWorld();
  const jobs = await world.boot(oneStep((step) => void pay(step, 500)));
  const failure = { code: 'WORKFLOW_CANCELLED', cause: { code: 'ACTOR_REFUSED' } };
  await expect(world.settle(jobs.get('1').run(''))).rejects.toMatchObject(failure);
});

test('a call that fails unhandled before its step returns fails the step too', async () => {
  const world = new WalletWorld();
  const jobs = await world.boot(
    oneStep((step) => (void ann(step).pay(500, { repeats }), world.sleep(1_000))),
  );
  await expect(world.settle(jobs.get('1').run(''))).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
});

test('a handled failure after the return is logged, and the step keeps its result', async () => {
  const world = new WalletWorld();
  const warn = vi.fn();
  world.logger = { ...silentLogger, warn, child: () => world.logger };
  const jobs = await world.node(
    'a',
    oneStep((step) =>
      Promise.race([ann(step).pay(1, { repeats, timeoutMs: 500 }), world.sleep(100).then(() => 'late')]),
    ),
  );
  expect(await world.settle(jobs.get('1').run(''))).toBe('late');
  expect(warn).toHaveBeenCalledWith(expect.anything(), 'a call failed after its step or undo had returned');
});

test('a step that waits for its calls holds no permit, and a cancellation withdraws them', async () => {
  const world = new WalletWorld();
  const undone: unknown[] = [];
  const code = jobOf((run, input) =>
    run.step('write', (step) => (input === 'pay' && void ann(step).pay(1, { repeats }), 'result'), {
      undo: (result) => undone.push(result),
    }),
  );
  const jobs = await world.node('a', code, { stepsMax: 1 });
  await world.settle(jobs.get('1').start('pay'));
  await world.settle(jobs.get('2').run(''), 1_000);
  await world.settle(jobs.get('1').cancel('stop'));
  await expect(world.settle(jobs.get('1').result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  world.hostWallet();
  await world.pass(15_000);
  expect([undone, await world.log()]).toEqual([[undefined], []]);
});

const Slow = protocol('slow', { work: ask() });

/** Hosts an entity whose handler takes five seconds. */
function hostSlow(world: WalletWorld, events: string[]): void {
  const work = async () => await world.sleep(5_000).then(() => void events.push('worked'));
  world
    .cluster('a')
    .entities(durable(Slow, { state: () => ({}), on: { work } }), { store: world.store('a') });
}

test.each([
  ['is in flight', ['worked']],
  ['has no receiver yet', []],
])('the signal of a call that %s withdraws it, so that it delays no result', async (where, expected) => {
  const [world, warn, events] = [new WalletWorld(), vi.fn(), [] as string[]];
  world.logger = { ...silentLogger, warn, child: () => world.logger };
  const code = oneStep(async ({ entities }) => {
    const controller = new AbortController();
    const call = entities(Slow).get('1').ask.work(undefined, { repeats, signal: controller.signal });
    const winner = await Promise.race([call, world.sleep(500).then(() => 'late')]);
    controller.abort();
    return winner;
  });
  const jobs = await world.start('a', () => {
    if (where === 'is in flight') hostSlow(world, events);
    return world.host('a', code);
  });
  expect(await world.settle(jobs.get('1').run('', { timeoutMs: 1_000 }))).toBe('late');
  if (where !== 'is in flight') hostSlow(world, events);
  await world.pass(20_000);
  expect(events).toEqual(expected);
  expect(warn).not.toHaveBeenCalledWith(expect.anything(), expect.stringContaining('a call failed'));
});

test("an undo waits for a call in flight that was given the step's own signal", async () => {
  const [world, events] = [new WalletWorld(), [] as string[]];
  const code = jobOf((run) =>
    run.step(
      'write',
      ({ entities, signal }) => entities(Slow).get('1').ask.work(undefined, { repeats, signal }),
      {
        undo: () => events.push('undone'),
      },
    ),
  );
  const one = (await world.start('a', () => (hostSlow(world, events), world.host('a', code)))).get('1');
  await world.settle(one.start(''));
  await world.pass(1_000);
  await world.settle(one.cancel('stop'));
  await world.pass(6_000);
  expect(events).toEqual(['worked', 'undone']);
});

test('a step in a batch waits for its calls', async () => {
  const world = new WalletWorld();
  const jobs = await world.boot(oneStep((step) => void ann(step).pay(1, { repeats })));
  for (const id of await world.settle(jobs.startAll(['', '']))) await world.settle(jobs.get(id).result());
  expect(await world.log()).toEqual([-1, -1]);
});
