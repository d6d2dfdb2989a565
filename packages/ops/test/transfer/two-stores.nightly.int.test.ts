// Tests the messages that a receiver has handled, but that are still in the queue of another store.

import { join } from 'node:path';
import { ClusterManager } from '@actor/cluster';
import {
  ask,
  durable,
  protocol,
  refuse,
  silentLogger,
  type StateStoreFactory,
  tell,
  type Undelivered,
} from '@actor/core';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, onTestFinished, test } from 'vitest';
import { createFolder } from './shop.int.ts';

const patiently = { timeout: 30_000 };
/** The accounts that a handler has credited, in all clusters of a test. */
const credited: string[] = [];

const Payee = protocol('payee', {
  credit: tell<number, { closed: void }>(),
  total: ask<void, number>(),
  register: ask(),
});
const Payer = protocol('payer', {
  pay: ask<readonly string[]>(),
  refund: tell<Undelivered<number, { closed: void }>>(),
  refunds: ask<void, number>(),
});
const payee = durable(Payee, {
  state: () => ({ total: 0, isRegistered: false }),
  on: {
    credit(ctx, sum) {
      if (ctx.entityId === 'closed') throw refuse(Payee, 'closed');
      credited.push(ctx.entityId);
      ctx.state.total += sum;
      if (ctx.entityId === 'leaving') ctx.delete();
    },
    total: (ctx) => ctx.state.total,
    register: (ctx) => void (ctx.state.isRegistered = true),
  },
});
const payer = durable(Payer, {
  state: () => ({ refunds: 0 }),
  on: {
    pay(ctx, ids) {
      for (const id of ids) ctx.outbox(Payee, id).tell.credit(1, { onFailure: 'refund' });
    },
    refund: (ctx) => void (ctx.state.refunds += 1),
    refunds: (ctx) => ctx.state.refunds,
  },
});

async function start(payerStore: StateStoreFactory, payeeStore: StateStoreFactory, maintenance = false) {
  const transport = memory({ fabric: memoryFabric() });
  const logger = silentLogger;
  const cluster = new ClusterManager({ clusterName: 'bank', nodeName: 'a', transport, logger, maintenance });
  onTestFinished(() => cluster.stop());
  const payers = cluster.entities(payer, { store: payerStore, shards: 1, stateLoss: 'accepted' });
  const payees = cluster.entities(payee, { store: payeeStore, shards: 1, stateLoss: 'accepted' });
  await cluster.start();
  await expect.poll(() => cluster.exportPage({ type: 'payer', id: 'none' }), patiently).toBeDefined();
  return { cluster, payers, payees };
}

async function exportLines(cluster: ClusterManager, type?: string): Promise<string[]> {
  const lines: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await cluster.exportPage({ type, cursor });
    lines.push(...page.lines);
    ({ cursor } = page);
  } while (cursor !== undefined);
  return lines;
}

const messagesIn = (lines: readonly string[]): unknown[] =>
  lines.filter((line) => line.startsWith('{"record":"message"')).map((line): unknown => JSON.parse(line));

/** Pays three accounts, while the payer's store fails to remove the handled messages. */
async function payWithoutRemoval(idsWithState: readonly string[] = []) {
  credited.length = 0;
  const folder = createFolder();
  const storeIn = (name: string) => lmdbStateStore({ dir: join(folder, name) });
  const blocked = new Set<string>();
  const stubborn: StateStoreFactory = (context) => {
    const store = storeIn('payers')(context);
    Object.assign(store.queue ?? {}, {
      update: (receiver: string) => (blocked.add(receiver), Promise.reject(new Error('unavailable'))),
    });
    return store;
  };
  const { cluster, payers, payees } = await start(stubborn, storeIn('payees'));
  for (const id of idsWithState) await payees.get(id).ask.register();
  await payers.get('ann').ask.pay(['open', 'closed', 'leaving']);
  await expect.poll(() => blocked.size, patiently).toBe(3);
  return { cluster, storeIn };
}

test("a running cluster's export omits an applied message, and replaces a refused one with its report", async () => {
  const { cluster } = await payWithoutRemoval();
  expect(messagesIn(await exportLines(cluster))).toMatchObject([
    { type: 'payer', sender: 'payee/closed', receiver: 'payer/ann', value: { name: 'refund' } },
  ]);
});

test.each([['payee'], [undefined]])(
  'moving only the receivers repeats no message, with an export of the type %s',
  async (type) => {
    const { cluster, storeIn } = await payWithoutRemoval();
    await cluster.stop();
    const source = await start(storeIn('payers'), storeIn('payees'), true);
    const lines = (await exportLines(source.cluster, type)).filter((line) => line.includes('"type":"payee"'));
    await source.cluster.stop();

    const target = await start(storeIn('payers'), storeIn('moved'), true);
    const result = await target.cluster.importBatch({
      ...{ exportId: 'e', digest: 'd', attemptId: 'a', replace: false, isCheck: false },
      lines: lines.map((text, at) => ({ number: at + 1, position: at + 1, text })),
    });
    expect(result.problem).toBeUndefined();
    await target.cluster.stop();

    const moved = await start(storeIn('payers'), storeIn('moved'));
    await expect.poll(async () => messagesIn(await exportLines(moved.cluster)), patiently).toEqual([]);
    expect(credited.toSorted()).toEqual(['leaving', 'open']);
    expect(await moved.payees.get('open').ask.total()).toBe(1);
    expect(await moved.payers.get('ann').ask.refunds()).toBe(1);
  },
);

test("an export of the receivers leaves the report of a refusal in the sender's queue", async () => {
  const { cluster, storeIn } = await payWithoutRemoval(['closed']);
  await cluster.stop();
  const source = await start(storeIn('payers'), storeIn('payees'), true);
  await exportLines(source.cluster, 'payee');
  await source.cluster.stop();

  // The new store doesn't know that the credit was refused, so the queue must no longer hold the credit.
  const target = await start(storeIn('payers'), storeIn('moved'), true);
  expect(messagesIn(await exportLines(target.cluster))).toMatchObject([{ value: { name: 'refund' } }]);
});
