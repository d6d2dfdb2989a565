// Tests that work which only waits holds no permit of `stepsMax` and no slot of a limit.

import { ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import {
  limits,
  type RunStepContext,
  type RunUndoContext,
  type StepOptions,
  workflow,
} from '../src/index.ts';
import { createWallet, jobOf, Wallet, WalletWorld } from './wallet-world.ts';
import { ids } from './world.ts';

const ann = ({ entities }: RunUndoContext) => entities(Wallet).get('ann').ask;

/** A run with the input "undo" is cancelled. Any other run works for as many milliseconds as its input says. */
function createShop(world: WalletWorld, limit?: StepOptions<void>['limit']) {
  const load = { running: 0, most: 0, undos: 0 };
  const work = async (ms: number): Promise<void> => {
    load.most = Math.max(load.most, (load.running += 1));
    await world.sleep(ms);
    load.running -= 1;
  };
  const undo = async (_: unknown, context: RunUndoContext): Promise<void> => {
    load.undos += 1;
    await ann(context).refund(1);
    await work(100);
    await ann(context).refund(2);
  };
  const code = jobOf(async (run, input) => {
    await run.step('work', () => work(Number(input) || 0), { undo, ...(limit && { limit }) });
    if (input === 'undo') throw run.cancel('declined');
  });
  return { load, code };
}

async function timeOf(world: WalletWorld, promise: Promise<unknown>): Promise<number> {
  const fromMs = world.nowMs;
  await world.settle(promise);
  return world.nowMs - fromMs;
}

test('undos that await an unavailable entity delay no other run, and stay within stepsMax afterwards', async () => {
  const world = new WalletWorld();
  const { load, code } = createShop(world);
  const runs = await world.node('a', code, { stepsMax: 2 });
  await world.settle(Promise.all(ids(12).map((id) => runs.get(id).start('undo'))));
  await world.pass(1_000);
  expect(await timeOf(world, runs.get('new').run('0'))).toBeLessThan(100);
  world.hostWallet();
  await world.pass(20_000);
  expect(await world.settle(runs.count({ where: { state: 'cancelled' } }))).toBe(12);
  expect([(await world.log()).length, load]).toEqual([24, { running: 0, most: 2, undos: 12 }]);
});

test('an undo that has its reply goes ahead of the steps that have not started', async () => {
  const world = new WalletWorld();
  const { load, code } = createShop(world);
  const runs = await world.node('a', code, { stepsMax: 1 });
  await world.settle(runs.get('undo').start('undo'));
  await world.pass(1_000);
  await world.settle(Promise.all(ids(10).map((id) => runs.get(id).start('10000'))));
  world.hostWallet();
  await world.pass(25_000);
  expect([await world.log(), load.most, load.undos]).toEqual([[1, 2], 1, 1]);
  expect(await world.settle(runs.get('undo').status())).toMatchObject({ state: 'cancelled' });
});

test('an undo that waits longer for its permit than for a reply still ends', async () => {
  const world = new WalletWorld();
  const { load, code } = createShop(world);
  const runs = await world.node('a', code, { stepsMax: 1 });
  await world.settle(runs.get('undo').start('undo'));
  await world.pass(1_000);
  await world.settle(runs.get('slow').start('70000'));
  world.hostWallet();
  await expect(world.settle(runs.get('undo').result({ timeoutMs: 100_000 }))).rejects.toMatchObject({
    code: 'WORKFLOW_CANCELLED',
  });
  expect([await world.log(), load.most]).toEqual([[1, 2], 1]);
});

test('an undo that awaits an unavailable entity gives up the slot of its limit', async () => {
  const world = new WalletWorld();
  const { load, code } = createShop(world, { name: 'api', atOnce: 1 });
  const runs = await world.node('a', code);
  await world.settle(Promise.all(ids(3).map((id) => runs.get(id).start('undo'))));
  await world.pass(5_000);
  expect(await timeOf(world, runs.get('new').run('0'))).toBeLessThan(100);
  world.hostWallet();
  await world.pass(20_000);
  expect(await world.settle(runs.count({ where: { state: 'cancelled' } }))).toBe(3);
  expect([(await world.log()).length, load.most]).toEqual([6, 1]);
});

test('a step that has ended holds no permit while its last call is in flight', async () => {
  const world = new WalletWorld();
  const write = async ({ entities }: RunStepContext): Promise<void> => {
    const { pay } = entities(Wallet).get('ann').ask;
    await pay(1, { repeats: 'accepted' });
    world.stall('a', 'b', 2_000);
    await pay(2, { repeats: 'accepted' });
  };
  await world.start('b', (cluster) => cluster.entities(createWallet(), { store: world.store('b') }));
  const code = jobOf((run, input) =>
    run.step('work', (step) => input === 'call' && write(step), { timeoutMs: 200 }),
  );
  const runs = await world.node('a', code, { stepsMax: 1 });
  await world.settle(runs.get('1').start('call'));
  await world.pass(300);
  expect(await timeOf(world, runs.get('new').run(''))).toBeLessThan(100);
});

test('steps whose limit does not reply delay no other run, and stay within stepsMax afterwards', async () => {
  const world = new WalletWorld();
  const load = { running: 0, most: 0 };
  const work = async (): Promise<void> => {
    load.most = Math.max(load.most, (load.running += 1));
    await world.sleep(100);
    load.running -= 1;
  };
  const code = jobOf((run, name) => run.step('work', work, name ? { limit: { name, atOnce: 1 } } : {}));
  const runs = await world.node('a', code, { stepsMax: 4 });
  // This node hosts about half of the limits, and no runs.
  await world.start('b', () => {});
  world.host(
    'b',
    workflow(protocol('other', { run: ask() }), async () => {}),
  );
  await world.pass(5_000);
  await world.settle(Promise.all(ids(16).map((name) => limits(world.cluster('a')).get(name).status())));
  world.stall('a', 'b', 2_500);
  await world.settle(Promise.all(ids(16).map((id) => runs.get(id).start(id))));
  expect(await timeOf(world, runs.get('new').run(''))).toBeLessThan(1_500);
  await world.settle(Promise.all(ids(16).map((id) => runs.get(id).result())));
  expect(load.most).toBeLessThanOrEqual(4);
});
