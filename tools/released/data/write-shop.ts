// Writes the wallets and orders of the fixtures: outbox messages in every state, collections, archived deduplication keys,
// and workflow runs with the newer history fields.

import { reliable } from '@actor/core';
import { limits, type RunState } from '@actor/workflow';
import pg from 'pg';
import { dayMs, profile } from './application.ts';
import type { ShopNode } from './deployment.ts';
import type { ObservedShop } from './fixture.ts';
import { pausedLimit } from './orders.ts';
import { waitUntil } from './wait-until.ts';
import { Payee, withoutRefusals } from './wallets.ts';

type HasCalled = (name: string) => Promise<void>;

/** More than the 1,000 newest keys that an entity retains in one item, so the oldest are only in the archive. */
const keyCount = 1_100;

export async function writeFirstShopVersion({ wallets }: ShopNode): Promise<void> {
  await wallets.get('collector').ask.log('first');
  await wallets.get('old').ask.tag('ignored');
  await reliable(wallets.get('old')).tell.add(7);
}

async function writeStates({ wallets, vouchers }: ShopNode): Promise<void> {
  const collector = wallets.get('collector');
  for (const text of ['second', 'third']) await collector.ask.log(text);
  for (const key of ['größe 🙂', 'removed', 'replaced']) await collector.ask.set({ key, value: profile });
  await collector.ask.set({ key: 'replaced', value: 2 });
  await collector.ask.set({ key: 'removed' });
  await wallets.get('reopened').ask.log('before');
  await wallets.get('reopened').ask.close();
  await wallets.get('reopened').ask.log('after');
  for (const type of [wallets, vouchers]) await type.get('tagged').ask.tag('gold');
  await wallets.get('saver').ask.creditLater({ payment: { amount: 1, profile }, afterMs: 2 * dayMs });
  for (let count = 0; count < keyCount; count += 1)
    await reliable(wallets.get('busy')).tell.add(1, { key: `add-${count}` });
}

async function writeWaitingMessages({ wallets, db }: ShopNode, location: string): Promise<void> {
  const toPayee = true;
  const payments = [{ amount: 1, profile }, { amount: 2 }, { amount: 3 }];
  await wallets.get('payer').ask.transfer({ to: 'ordered', toPayee, payments });
  await wallets.get('careful').ask.transfer({
    to: 'strict',
    toPayee,
    payments: [{ amount: 4, mode: 'invalid' }],
    onFailure: 'bounced',
  });
  await wallets
    .get('closed')
    .ask.transfer({ to: 'heir', toPayee, payments: [{ amount: 5 }], write: 'delete' });
  for (const amount of [6, 7])
    await wallets
      .get('recorder')
      .ask.transfer({ to: 'recorded', toPayee, payments: [{ amount }], write: 'record' });
  await wallets.get('payer').ask.refund('refund');
  if (db === undefined) return;
  const client = new pg.Client(location);
  await client.connect();
  await client.query('begin');
  await db
    .outbox(client, withoutRefusals(Payee), 'sql', { clusterName: 'bank' })
    .tell.credit({ amount: 8, profile });
  await client.query('commit');
  await client.end();
}

async function writeFailedMessages(
  { cluster, wallets, branches, walletStore: store }: ShopNode,
  hasCalled: HasCalled,
): Promise<ObservedShop['deadLetters']> {
  const deadLetters = async () => (await cluster.askConsole('deadLetters', { store })).messages;
  const pending = async (id: string) =>
    (await cluster.askConsole('pendingMessages', { store, kind: 'wallet', id })).messages;

  await wallets
    .get('payer')
    .ask.transfer({ to: 'refuser', payments: [{ amount: 9, mode: 'early', profile }] });
  await waitUntil('a refused message', async () => (await deadLetters()).length === 1);
  await wallets.get('payer').ask.transfer({ to: 'thrower', payments: [{ amount: 10, mode: 'flaky' }] });
  await waitUntil('the last attempt', async () => {
    for (const { messageId } of await pending('thrower'))
      await cluster.askConsole('retryMessage', { store, kind: 'wallet', id: 'thrower', messageId });
    return (await deadLetters()).length === 2;
  });

  const branch = branches.get('north');
  await branch.ask.transfer({
    to: 'handled-refusal',
    payments: [{ amount: 11, mode: 'early' }],
    onFailure: 'bounced',
  });
  await branch.ask.transfer({ to: 'handled-save', payments: [{ amount: 12 }] });
  await branch.ask.transfer({ to: 'handled-event', payments: [{ amount: 13, mode: 'event' }] });
  for (const id of ['handled-refusal', 'handled-save', 'handled-event'])
    await hasCalled(`wallet/${id} dequeue`);

  await wallets
    .get('payer')
    .ask.transfer({ to: 'retrier', payments: [{ amount: 14, mode: 'flaky' }, { amount: 15 }] });
  await wallets.get('bouncer').ask.transfer({
    to: 'refuser',
    payments: [{ amount: 16, mode: 'early', profile }],
    onFailure: 'bounced',
  });
  for (const id of ['retrier', 'bouncer'])
    await waitUntil(`a failed attempt of ${id}`, async () => ((await pending(id))[0]?.attempts ?? 0) > 0);
  return deadLetters();
}

async function writeOrders({ cluster, orders }: ShopNode): Promise<ObservedShop['orders']> {
  const waitFor = (id: string, state: RunState, step?: string): Promise<void> =>
    waitUntil(`${id} is ${state}`, async () => {
      const status = await orders.get(id).status();
      return status.state === state && (step === undefined || status.step === step);
    });

  await orders.get('signed').start('signed', { subject: 'ann' });
  await orders.get('signed').tell.note('consumed', { subject: 'bob' });
  await orders.get('signed').tell.note('unread', { subject: 'cy' });
  await limits(cluster).get(pausedLimit.name).pause();
  for (const id of ['paged', 'late', 'detaching', 'retried', 'paused']) await orders.get(id).start(id);
  await waitUntil('the deadline', async () =>
    JSON.stringify(await orders.get('late').history()).includes('deadline'),
  );
  await orders.get('late').tell.note('too late', { key: 'note-1' });
  await waitFor('detaching-child', 'waiting');
  await orders.get('detaching').tell.note('next round');
  await waitFor('retried', 'stuck');
  await orders.get('retried').retry();
  await orders.get('erased').run('erased');
  await orders.get('erased').delete();
  await orders.get('nightly').every({ cron: '0 3 * * *', overlap: 'skip' }, 'waiting');

  for (const id of ['signed', 'paged', 'detaching', 'late']) await waitFor(id, 'waiting', 'approve');
  await waitFor('retried', 'stuck');
  await waitFor('paused', 'queued');
  const ids = ['signed', 'paged', 'late', 'detaching', 'detaching-child', 'retried', 'nightly'];
  const observe = async (id: string) =>
    [id, { status: await orders.get(id).status(), history: await orders.get(id).history() }] as const;
  return Object.fromEntries(await Promise.all(ids.map(observe)));
}

/** @param location - the connection string, if the node uses PostgreSQL */
export async function writeShop(
  node: ShopNode,
  location: string,
  hasCalled: HasCalled,
): Promise<ObservedShop> {
  await writeStates(node);
  await writeWaitingMessages(node, location);
  const deadLetters = await writeFailedMessages(node, hasCalled);
  return { deadLetters, orders: await writeOrders(node) };
}
