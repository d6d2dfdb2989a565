// Tests the restore of single entities and runs, while everything else keeps its newer state.

import { ClusterManager } from '@actor/cluster';
import { ask, collection, durable, memoryStateStore, protocol, silentLogger, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { exportText, importText } from './files.ts';

let simulation: Simulation;
const { settle } = simulatedTime(() => simulation);

const Payments = collection<number>('payments');
const Wallet = protocol('wallet', {
  pay: ask(),
  count: ask<void, number>(),
  buy: ask(),
  bought: tell<unknown>(),
});
const Purchase = protocol('purchase', { run: ask<'call' | 'child' | 'undo' | 'step'>() });

const wallet = durable(Wallet, {
  on: {
    async pay(ctx) {
      await new Promise<void>((resolve) => simulation.after(2_000, resolve));
      ctx.collection(Payments).append(1);
    },
    count: async (ctx) => (await ctx.collection(Payments).range()).items.length,
    buy: (ctx) => ctx.outbox(Purchase, '7').start('step', { onEnd: 'bought' }),
    bought() {},
  },
});

const purchase = workflow(Purchase, async (run, work) => {
  await run.step('reserve', () => {}, { undo() {} });
  await run.sleep('pause', 2_000);
  if (work === 'call') await run.entities(Wallet).get('ada').ask.pay();
  if (work === 'child') await run.child('part', Purchase, 'step', { id: 'part' });
  if (work === 'undo') throw run.cancel('sold out');
  await run.step('confirm', () => {});
});

async function start() {
  simulation = new Simulation({ seed: 1 });
  const cluster = new ClusterManager({
    ...{ clusterName: 'shop', nodeName: 'a', host: 'a', port: 1 },
    transport: memory({ fabric: memoryFabric() }),
    runtime: simulation.runtime('a'),
    logger: silentLogger,
  });
  const options = { store: memoryStateStore(), stateLoss: 'accepted', shards: 2 } as const;
  const wallets = cluster.entities(wallet, options);
  const run = workflows(cluster, purchase, options).get('7');
  await settle(cluster.start());
  /** Exports the run after `ms`, lets it end, and returns a function that restores it. */
  const exportRunAfter = async (ms: number) => {
    await simulation.advance(ms);
    const { text } = await settle(exportText(cluster, { type: 'purchase', id: '7' }));
    await simulation.advance(10_000);
    return (isDryRun = false) => settle(importText(cluster, text, { replace: true, isDryRun }));
  };
  return { cluster, wallets, run, exportRunAfter };
}

test('several entities of one type can be restored at the same time', async () => {
  const { cluster, wallets } = await start();
  const forAll = <T>(action: (id: string) => Promise<T>) => settle(Promise.all(['a', 'b', 'c'].map(action)));
  await forAll((id) => wallets.get(id).ask.pay());
  const { text } = await settle(exportText(cluster));
  await forAll((id) => wallets.delete(id));
  await forAll((id) => importText(cluster, text, { type: 'wallet', id, replace: true }));
  expect(await forAll((id) => wallets.get(id).ask.count())).toEqual([1, 1, 1]);
});

test.each([
  ['send a call again', 'call', 1_000],
  ['wait for a reply that it has had', 'call', 3_000],
  ['wait for a child that has reported', 'child', 3_000],
  ['go on from a step that it has undone', 'undo', 1_000],
] as const)('a run is not restored if it would %s', async (_, work, ms) => {
  const { run, exportRunAfter } = await start();
  await settle(run.start(work));
  const restore = await exportRunAfter(ms);
  const before = await settle(run.status());
  for (const isDryRun of [true, false])
    await expect(restore(isDryRun)).rejects.toThrow('have advanced since the export');
  expect(await settle(run.status())).toEqual(before);
});

test('a run is not restored if it would send onEnd again', async () => {
  const { wallets, exportRunAfter } = await start();
  await settle(wallets.get('ada').ask.buy());
  const restore = await exportRunAfter(1_000);
  await expect(restore()).rejects.toThrow('have advanced since the export');
});

test.each(['call', 'child'] as const)(
  'a deleted run is not restored while it waits for a %s',
  async (work) => {
    const { run, exportRunAfter } = await start();
    await settle(run.start(work));
    const restore = await exportRunAfter(3_000);
    await expect(restore()).rejects.toThrow('Use another export');
    await settle(run.delete());
    await expect(restore()).rejects.toThrow('would wait for good');
  },
);

test.each([
  ['has only run steps since', 'step', false],
  ['the operator has deleted first', 'call', true],
  ['was deleted after its child had reported', 'child', true],
] as const)('a run that %s is restored, and finishes', async (_, work, deletes) => {
  const { run, exportRunAfter } = await start();
  await settle(run.start(work));
  const restore = await exportRunAfter(1_000);
  if (deletes) await settle(run.delete());
  expect(await restore()).toMatchObject({ imported: 1 });
  await simulation.advance(10_000);
  expect(await settle(run.status())).toMatchObject({ state: 'done' });
});

test('a restored run names a child that was just deleted, and later starts it again', async () => {
  const { cluster, run, exportRunAfter } = await start();
  await settle(run.start('child'));
  const restore = await exportRunAfter(1_000);
  for (const id of ['7', 'part']) await settle(workflows(cluster, Purchase).get(id).delete());
  await restore();
  await simulation.advance(10_000);
  expect(await settle(run.status())).toMatchObject({ error: { code: 'WORKFLOW_DELETED' } });
  await simulation.advance(600_000);
  expect(await settle(run.status())).toMatchObject({ state: 'done' });
});
