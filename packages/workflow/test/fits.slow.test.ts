// Tests that `fits` compares everything that a run has sent, and accepts unchanged code.

import { ask, protocol } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { fits, type RunHistory, workflow, type WorkflowsOptions } from '../src/index.ts';
import { jobOf, type JobRun, Wallet, WalletWorld } from './wallet-world.ts';
import { World } from './world.ts';

type Body = (run: JobRun) => unknown;

const Purse = protocol('purse', { pay: ask<number, number>() });
const Ship = protocol('ship', { run: ask<object, void>() });
const Mail = protocol('mail', { run: ask<object, void>() });

const thenWait = (body: Body) =>
  jobOf(async (run) => {
    await body(run);
    await run.until('note');
  });
const check = (body: Body, history: RunHistory) => fits(thenWait(body), history, { lateMs: 1 });

/** Returns the history of a run. Without `hasReceivers`, its first call or child stays in flight. */
async function historyOf(body: Body, hasReceivers: boolean): Promise<RunHistory> {
  const world = new WalletWorld();
  const runs = await world.start('a', () => {
    if (hasReceivers) {
      world.hostWallet();
      world.host(
        'a',
        workflow(Ship, () => {}),
      );
    }
    return world.host('a', thenWait(body));
  });
  await world.settle(runs.get('1').start(''));
  await world.pass(1_000);
  const history = await world.settle(runs.get('1').history());
  expect(history.started === undefined).toBe(hasReceivers);
  return history;
}

describe.each([
  ['has an outcome', true],
  ['is in flight', false],
])('a message that %s', (_, hasReceivers) => {
  test.each([
    ['a name of its own', { name: 'pay' }],
    ['its default name', undefined],
  ])("is compared by a call's type, id, ask and payload, with %s", async (__, first) => {
    const body: Body = (run) => run.entities(Wallet).get('ann').ask.pay(30, first);
    const history = await historyOf(body, hasReceivers);
    const options = first ?? { name: 'wallet.pay ann' };
    const changes: [Body, string][] = [
      [(run) => run.entities(Wallet).get('eu/ann').ask.pay(30, options), 'another entity or ask'],
      [(run) => run.entities(Purse).get('ann').ask.pay(30, options), 'another entity or ask'],
      [(run) => run.entities(Wallet).get('ann').ask.refund(30, options), 'another entity or ask'],
      [(run) => run.entities(Wallet).get('ann').ask.pay(31, options), 'another payload'],
    ];
    expect(await check(body, history)).toEqual({ ok: true });
    for (const [changed, why] of changes)
      expect(await check(changed, history)).toEqual({
        ok: false,
        step: options.name,
        why: expect.stringContaining(why),
      });
  });

  test("is compared by a child's workflow, id and input", async () => {
    const history = await historyOf((run) => run.child('c', Ship, { a: 1, b: 2 }), hasReceivers);
    const changes: [Body, string][] = [
      [(run) => run.child('c', Mail, { a: 1, b: 2 }), 'another workflow or id'],
      [(run) => run.child('c', Ship, { a: 1, b: 2 }, { id: 'x' }), 'another workflow or id'],
      [(run) => run.child('c', Ship, { a: 1, b: 3 }), 'another input'],
    ];
    expect(await check((run) => run.child('c', Ship, { b: 2, a: 1 }), history)).toEqual({ ok: true });
    for (const [changed, why] of changes)
      expect(await check(changed, history)).toEqual({
        ok: false,
        step: 'c',
        why: expect.stringContaining(why),
      });
  });
});

test("a child's first input is still compared after retry() and a deploy", async () => {
  const ship =
    (a: number): Body =>
    (run) =>
      run.child('c', Ship, { a });
  const world = new World();
  let run = (await world.node('a', thenWait(ship(1)))).get('1');
  await expect(world.settle(run.run('', { timeoutMs: Infinity }), Infinity)).rejects.toMatchObject({
    code: 'WORKFLOW_STUCK',
  });
  run = (await world.deploy(thenWait(ship(2)))).get('1');
  await world.settle(run.retry());
  await world.pass(1_000);
  const history = await world.settle(run.history());
  expect([(await check(ship(1), history)).ok, (await check(ship(2), history)).ok]).toEqual([true, false]);
});

async function historyAfterAsk(body: Body): Promise<RunHistory> {
  const world = new World();
  const run = (await world.node('a', thenWait(body))).get('1');
  await world.settle(run.start(''));
  await world.settle(run.ask.price('ink'));
  await world.pass(100);
  return world.settle(run.history());
}

test('a reply is compared', async () => {
  const quote =
    (cents: number): Body =>
    async (run) =>
      (await run.until('price')).reply(cents);
  const history = await historyAfterAsk(quote(10));
  expect(await check(quote(10), history)).toEqual({ ok: true });
  expect(await check(quote(11), history)).toMatchObject({ ok: false, step: 'price' });
});

test('a reply with an undefined field fits a history of the previous release, which has omitted that field', async () => {
  const quote =
    (price: object): Body =>
    async (run) =>
      (await run.until('price')).reply(price as never);
  const withField = quote({ cents: 10, note: undefined });
  const omitted = await historyAfterAsk(quote({ cents: 10 }));
  expect(await check(withField, omitted)).toEqual({ ok: true });
  expect(await check(withField, await historyAfterAsk(withField))).toEqual({ ok: true });
  expect(await check(quote({ cents: 11, note: undefined }), omitted)).toMatchObject({ ok: false });
});

test('a reply that a step gave is not compared with one that the function gave too late', async () => {
  const body: Body = async (run) => {
    const { reply } = await run.until('price');
    await run.step('quote', () => reply(10));
    reply(0);
  };
  expect(await check(body, await historyAfterAsk(body))).toEqual({ ok: true });
});

test.each<[string, Partial<WorkflowsOptions>, string]>([
  ['the default limits', {}, ''],
  ['historyMaxSteps', { historyMaxSteps: 300 }, ''],
  ['historyMaxBytes', { historyMaxBytes: 200_000 }, 'x'.repeat(500)],
])('unchanged code that has left a loop on run.usage fits, with %s', async (_, options, result) => {
  const body: Body = async (run) => {
    while (run.usage < 0.01) await run.step('page', () => result);
    await run.step('last', () => {});
  };
  const world = new World();
  const run = (await world.node('a', thenWait(body), options)).get('1');
  await world.settle(run.start(''));
  await world.pass(1_000);
  const history = await world.settle(run.history());
  expect(history.entries.at(-1)).toMatchObject({ name: 'note' });
  expect(await check(body, history)).toEqual({ ok: true });
});
