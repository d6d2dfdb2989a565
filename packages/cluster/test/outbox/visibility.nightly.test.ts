// Tests what operators see of the outbox: inspections, metrics, health warnings and console requests.

import { durable, type Labels, memoryStateStore, type Metrics, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import type { ClusterManager } from '../../src/index.ts';
import { Account, Bank, Savings } from './bank.ts';

const scanMs = 2_500;
const options = { stateLoss: 'accepted', shards: 8 } as const;

function createGauges() {
  const values = new Map<string, number>();
  const updates: (() => void)[] = [];
  const metrics: Metrics = {
    counter: () => ({ add: () => {} }),
    histogram: () => ({ record: () => {} }),
    gauge: (name) => ({
      set: (value, labels?: Labels) =>
        void values.set([name, ...Object.values(labels ?? {})].join(' '), value),
    }),
    beforeRead: (update) => (updates.push(update), () => {}),
  };
  const read = (name: string): number | undefined => {
    for (const update of updates) update();
    return values.get(name);
  };
  return { metrics, read };
}

async function open({
  inspect,
  store = memoryStateStore(),
}: Partial<Parameters<typeof hostSavings>[2]> = {}) {
  const bank = new Bank();
  const { simulation } = bank;
  const { metrics, read } = createGauges();
  const cluster = await bank.start('a', { joinAddresses: [], metrics });
  const accounts = cluster.entities(bank.define(Account), { store, ...options });
  const savings = hostSavings(bank, cluster, { store, inspect });
  const ask: ClusterManager['askConsole'] = (name, question) =>
    simulation.settle(cluster.askConsole(name, question));
  const pay = async (to: string, sum: number): Promise<void> => {
    await simulation.settle(accounts.get('ada').ask.transfer({ to, sum, isSaving: true, isAnonymous: true }));
    await simulation.advance(50);
  };
  return { bank, simulation, cluster, accounts, savings, read, ask, pay };
}

const hostSavings = (
  bank: Bank,
  cluster: ClusterManager,
  {
    store,
    inspect,
  }: { store: ReturnType<typeof memoryStateStore>; inspect: false | (() => unknown) | undefined },
) => cluster.entities(bank.define(Savings), { store, ...options, ...(inspect !== undefined && { inspect }) });

const bob = { kind: 'savings', id: 'bob', store: 'account@a' };

test('an outbox message whose delivery fails appears in the metrics, and can be retried from the console', async () => {
  const { bank, simulation, read, ask, pay } = await open();
  await simulation.advance(scanMs);
  expect(read('actor_outbox_messages account account')).toBe(0);
  bank.creditFailures = 1;
  await pay('bob', 10);
  await pay('bob', 20);
  await simulation.advance(scanMs);
  expect(read('actor_outbox_messages savings account')).toBe(2);
  expect(read('actor_outbox_oldest_seconds savings account')).toBeCloseTo(2.6, 1);
  const { messages, next } = await ask('pendingMessages', { ...bob, limit: 1 });
  expect(messages).toMatchObject([
    {
      sender: 'account/ada',
      message: { name: 'credit', payload: 10 },
      attempts: 1,
      dueMs: expect.any(Number),
    },
  ]);
  expect(await ask('pendingMessages', { ...bob, after: next })).toMatchObject({
    messages: [{ message: { payload: 20 }, attempts: 0, dueMs: undefined }],
    next: undefined,
  });
  const retry = { ...bob, messageId: messages.at(0)?.messageId ?? '' };
  expect(await ask('retryMessage', retry)).toBe(true);
  await simulation.advance(50);
  expect(bank.calls).toEqual(['bob +10', 'bob +10', 'bob +20']);
  expect(await ask('retryMessage', retry)).toBe(false);
  await simulation.advance(scanMs);
  expect(read('actor_outbox_messages savings account')).toBe(0);
  expect(read('actor_outbox_oldest_seconds savings account')).toBe(0);
});

test('a dead letter is applied once even if it is retried twice, and a deleted one is never applied', async () => {
  const { bank, simulation, cluster, savings, read, ask, pay } = await open();
  const { store } = bob;
  bank.creditFailures = 20;
  await pay('bob', 10);
  await pay('cat', 20);
  await simulation.advance(3_000_000);
  expect(read('actor_outbox_dead_letters account')).toBe(2);
  const { messages } = await ask('deadLetters', { store });
  const [toBob, toCat] = messages.toSorted((a, b) => a.receiver.localeCompare(b.receiver));
  expect(toBob).toMatchObject({
    sender: 'account/ada',
    receiver: 'savings/bob',
    message: { name: 'credit', payload: 10 },
    failure: { details: expect.stringContaining('the ledger is down') },
  });
  const retry = { store, messageId: toBob!.messageId };
  await simulation.settle(Promise.all([1, 2].map(() => cluster.askConsole('retryDeadLetter', retry))));
  expect(await ask('retryDeadLetter', retry)).toBe(false);
  expect(await ask('deleteDeadLetter', { store, messageId: toCat!.messageId })).toBe(true);
  await simulation.advance(scanMs);
  const balances = ['bob', 'cat'].map((id) => savings.get(id).ask.balance());
  expect(await simulation.settle(Promise.all(balances))).toEqual([110, 100]);
  expect(read('actor_outbox_dead_letters account')).toBe(0);
});

test('with the inspect option, the console hides outbox payloads, failure details and collection items', async () => {
  const { simulation, savings, ask, pay } = await open({ inspect: () => ({}) });
  await pay('unknown', 10);
  expect((await ask('deadLetters', bob)).messages).toMatchObject([
    {
      message: { name: 'credit', payload: { $hidden: true } },
      failure: { name: 'closed', details: { $hidden: true } },
    },
  ]);
  await simulation.settle(savings.get('bob').ask.transfer({ to: 'ada', sum: 1 }));
  expect(await ask('collection', bob)).toEqual({ names: ['ledger'], name: 'ledger' });
});

test('with inspect: false, a dead letter shows no message, and can be deleted but not retried', async () => {
  const { ask, pay } = await open({ inspect: false });
  await pay('unknown', 10);
  const [letter] = (await ask('deadLetters', bob)).messages;
  expect(letter).toMatchObject({ message: undefined, failure: { details: { $hidden: true } } });
  const ref = { store: bob.store, messageId: letter?.messageId ?? '' };
  await expect(ask('retryDeadLetter', ref)).rejects.toThrow('inspect: false');
  await expect(ask('pendingMessages', bob)).rejects.toThrow('inspect: false');
  await expect(ask('collection', bob)).rejects.toThrow('inspect: false');
  expect(await ask('deleteDeadLetter', ref)).toBe(true);
});

test('malformed outbox requests are rejected', async () => {
  const { ask } = await open();
  const invalid = { code: 'ACTOR_CONFIG_INVALID' };
  await expect(ask('deadLetters', { ...bob, limit: 101 })).rejects.toMatchObject(invalid);
  await expect(ask('deadLetters', { ...bob, after: -1 })).rejects.toMatchObject(invalid);
  await expect(ask('deleteDeadLetter', { ...bob, messageId: 'x' })).rejects.toMatchObject(invalid);
  await expect(ask('pendingMessages', { ...bob, kind: '$dead' })).rejects.toMatchObject(invalid);
});

test('a collection is read in pages', async () => {
  const { ask, pay } = await open();
  const ada = { kind: 'account', id: 'ada', limit: 2 };
  for (const sum of [1, 2, 3]) await pay('bob', sum);
  expect(await ask('collection', bob)).toEqual({ names: [] });
  const first = await ask('collection', ada);
  expect(first).toMatchObject({ names: ['ledger'], items: [{ value: { sum: 1 } }, { value: { sum: 2 } }] });
  expect(await ask('collection', { ...ada, name: 'ledger', after: first.next })).toMatchObject({
    items: [{ key: '0000000000000003', value: { sum: 3 } }],
    next: undefined,
  });
});

test('health() warns about an overdue outbox message until its receiver is able to start', async () => {
  const bank = new Bank();
  const { simulation } = bank;
  const cluster = await bank.start('a', { joinAddresses: [] });
  const store = memoryStateStore();
  let isBroken = true;
  const broken = durable(protocol('savings', { credit: tell<number>() }), {
    state: () => ({}),
    onStart: () => {
      if (isBroken) throw new Error('no configuration');
    },
    on: { credit: () => {} },
  });
  cluster.entities(broken, { store, ...options });
  const accounts = cluster.entities(bank.define(Account), { store, ...options });
  await simulation.settle(accounts.get('ada').ask.transfer({ to: 'bob', sum: 1, isSaving: true }));
  await simulation.advance(50_000);
  expect(cluster.health().warnings).toBeUndefined();
  await simulation.advance(20_000);
  expect(cluster.health().warnings).toEqual([expect.stringContaining('for savings/bob has been due')]);
  isBroken = false;
  await simulation.advance(70_000);
  expect(cluster.health().warnings).toBeUndefined();
});

test('each pending outbox message is counted by exactly one node, and every node can list the dead letters', async () => {
  const bank = new Bank();
  const { simulation } = bank;
  const names = ['a', 'b', 'c'];
  const [first] = await simulation.settle(Promise.all(names.map((name) => bank.join(name))));
  await simulation.advance(10_000);
  bank.creditFailures = Infinity;
  for (const to of ['unknown', ...'pqrstuvw'])
    await simulation.settle(
      (first ?? expect.unreachable()).accounts.get('ada').ask.transfer({ to, sum: 1, isAnonymous: true }),
    );
  await simulation.advance(2 * scanMs);
  const reports = names.flatMap((name) => bank.node(name).inspect().outbox ?? []);
  expect(reports.flatMap(({ backlogs }) => backlogs).reduce((sum, { count }) => sum + count, 0)).toBe(8);
  expect(reports.map(({ deadLetters }) => deadLetters).sort((a, b) => a - b)).toEqual([0, 0, 1]);
  const ada = { kind: 'account', id: 'ada' };
  for (const node of names.map((name) => bank.node(name))) {
    expect(
      (await simulation.settle(node.askConsole('deadLetters', { store: 'account' }))).messages,
    ).toHaveLength(1);
    expect((await simulation.settle(node.askConsole('collection', ada))).items).toHaveLength(9);
  }
});

test('a node lists the messages that wait for a retry in the store of another node', async () => {
  const bank = new Bank();
  const { simulation } = bank;
  const [first] = await simulation.settle(Promise.all(['a', 'b', 'c'].map((name) => bank.join(name))));
  await simulation.advance(10_000);
  bank.creditFailures = Infinity;
  await simulation.settle(
    (first ?? expect.unreachable()).accounts.get('ada').ask.transfer({ to: 'bob', sum: 1 }),
  );
  await simulation.advance(1_000);
  const list = (store: string) =>
    simulation.settle(bank.node('b').askConsole('postponedMessages', { store }));
  expect((await list('account@a')).messages).toMatchObject([{ receiver: 'account/bob', attempts: 1 }]);
  await expect(list('acount')).rejects.toThrow('No node has the queue of "acount"');
});

test('the messages that wait for a retry are redacted by the inspect option of their receiver', async () => {
  for (const inspect of [false as const, () => ({})]) {
    const { bank, ask, pay } = await open({ inspect });
    bank.creditFailures = Infinity;
    await pay('bob', 1);
    const { messages } = await ask('postponedMessages', { store: bob.store });
    expect(messages.map(({ message }) => message?.payload)).toEqual(inspect ? [{ $hidden: true }] : []);
  }
});
