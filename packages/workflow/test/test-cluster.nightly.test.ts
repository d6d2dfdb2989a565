// Tests workflows in `testCluster`. They are here because @actor/testkit can't depend on this package.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, type StateStoreFactory } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';

const Wallet = protocol('wallet', { pay: ask<number, number>() });
const wallet = durable(Wallet, {
  state: () => ({ paid: 0 }),
  on: { pay: (ctx, cents) => (ctx.state.paid += cents) },
});

const dayMs = 86_400_000;
const Purchase = protocol('purchase', { run: ask<number, string>() });
const hostWith =
  (label: string, firstStep: string) => (cluster: ClusterManager, store: StateStoreFactory) => {
    const purchase = workflow(Purchase, async (run, cents) => {
      await run.step(firstStep, () => 'reserved');
      await run.entities(Wallet).get('ada').ask.pay(cents);
      await run.sleep('cooling-off', dayMs);
      return `${label} ${await run.entities(Wallet).get('ada').ask.pay(cents)}`;
    });
    cluster.entities(wallet, { store });
    return workflows(cluster, purchase, { store });
  };

test.each([false, true])('a run survives a crash and a deploy (standalone: %s)', (standalone) =>
  testCluster({ host: hostWith('v1', 'reserve'), standalone }, async (t) => {
    await t.app.get('7').start(100);
    await t.crash();
    await t.sleep(5_000);
    await t.deploy(hostWith('v2', 'reserve'));
    await t.skip(dayMs);
    expect(await t.app.get('7').result()).toBe('v2 200');
  }),
);

test('a deploy that makes an open run stuck fails the test, even if the test never asks for the run', async () => {
  const run = testCluster({ host: hostWith('v1', 'reserve') }, async (t) => {
    await t.app.get('7').start(100);
    await t.sleep(1_000);
    await t.deploy(hostWith('v2', 'renamed'));
    await t.skip(dayMs);
  });
  await expect(run).rejects.toThrow('purchase/7: a run is stuck');
});

test('on a standalone node, one skip() ends short and long sleeps, and their next steps get a slot', () => {
  const sleeper = workflow(Purchase, async (run, ms) => {
    await run.sleep('wait', ms);
    return run.step('wake', () => 'awake', { limit: { name: 'wakes', atOnce: 1 } });
  });
  return testCluster(
    { host: (cluster, store) => workflows(cluster, sleeper, { store }), standalone: true },
    async (t) => {
      for (const ms of [4_000, 25_000, 55_000, 600_000, dayMs]) {
        await t.app.get(`${ms}`).start(ms);
        await t.sleep(1_000);
        await t.skip(ms);
        expect(await t.app.get(`${ms}`).status()).toMatchObject({ state: 'done' });
      }
    },
  );
});

test('a step that throws fails the test before its run is stuck', async () => {
  const broken = workflow(Purchase, (run) => run.step('pay', () => Promise.reject(new Error('a bug'))));
  const run = testCluster(
    { host: (cluster, store) => workflows(cluster, broken, { store }), nodes: 1 },
    (t) => t.app.get('a').start(1),
  );
  await expect(run).rejects.toThrow(/error: purchase\/a: .*a bug/);
});

test('cancelling a step whose fake obeys the signal is not an error', () =>
  testCluster(
    {
      nodes: 1,
      host(cluster, store) {
        const slow = workflow(Purchase, (run) =>
          run.step('pay', ({ signal }) => sleepOn(cluster, dayMs, signal).then(() => 'paid')),
        );
        return workflows(cluster, slow, { store });
      },
    },
    async (t) => {
      await t.app.get('a').start(1);
      await t.sleep(1_000);
      await t.app.get('a').delete({ cancel: true });
    },
  ));

test('a run that returns while a branch still makes calls ends after them', async () => {
  const purchase = workflow(Purchase, async (run, cents) => {
    const pay = (id: string): Promise<number> => run.entities(Wallet).get(id).ask.pay(cents);
    void pay('ada').then(() => pay('shop'));
    return 'done';
  });
  const host = (cluster: ClusterManager, store: StateStoreFactory) => {
    return { wallets: cluster.entities(wallet, { store }), runs: workflows(cluster, purchase, { store }) };
  };
  await testCluster({ host }, async (t) => {
    await t.app.runs.get('7').run(100);
    expect(await t.app.wallets.get('shop').ask.pay(0)).toBe(100);
  });
});
