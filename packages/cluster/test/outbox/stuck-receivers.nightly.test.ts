// Tests outbox messages that fail at an event-sourced receiver, and the log of an inbox that is stuck.

import {
  ActorError,
  ask,
  durable,
  memoryStateStore,
  protocol,
  refuse,
  tell,
  type Undelivered,
} from '@actor/core';
import { expect, test } from 'vitest';
import { LogRecorder, World } from '../world.ts';

type Refusals = { tooMuch: void };
const Account = protocol('account', {
  open: ask(),
  credit: tell<number, Refusals>(),
  balance: ask<void, number>(),
});
const Payer = protocol('payer', { pay: ask<number>(), failed: tell<Undelivered<number, Refusals>>() });

async function open({ hasTwoStores = false } = {}) {
  const world = new World();
  const { simulation } = world;
  const log = new LogRecorder();
  const failures: unknown[] = [];
  const script = { beforeCredit: (_: number): unknown => undefined };
  const account = durable(Account, {
    state: () => ({ balance: 0 }),
    apply: (state, sum: number) => void (state.balance += sum),
    on: {
      open: (ctx) => ctx.record(100),
      async credit(ctx, sum) {
        await script.beforeCredit(sum);
        if (sum > 1_000) throw refuse(Account, 'tooMuch');
        ctx.record(sum);
      },
      balance: (ctx) => ctx.state.balance,
    },
  });
  const payer = durable(Payer, {
    state: () => ({}),
    on: {
      pay: (ctx, sum) => ctx.outbox(Account, 'bob').tell.credit(sum, { onFailure: 'failed' }),
      failed: (_, { failure }) => void failures.push(failure),
    },
  });
  const store = memoryStateStore()();
  const factory = () => store;
  const cluster = await world.start('a', { joinAddresses: [], logger: log.logger });
  const options = { stateLoss: 'accepted', shards: 1, passivateAfterMs: 5_000 } as const;
  const bob = cluster.entities(account, { store: factory, ...options }).get('bob');
  const payers = cluster.entities(payer, { store: hasTwoStores ? memoryStateStore() : factory, ...options });
  await simulation.settle(bob.ask.open());
  const pay = (id: string, sum: number): Promise<void> => simulation.settle(payers.get(id).ask.pay(sum));
  const balance = (): Promise<number> => simulation.settle(bob.ask.balance());
  return { simulation, store, log, script, failures, pay, balance };
}

test.each([false, true])(
  'the sender is told of a refusal, and later messages go on (two stores: %s)',
  async (hasTwoStores) => {
    const { simulation, failures, pay, balance } = await open({ hasTwoStores });
    await pay('ada', 5_000);
    await pay('ada', 1);
    await pay('eve', 5);
    await simulation.advance(20_000);
    expect(failures).toMatchObject([{ reason: 'refused', name: 'tooMuch' }]);
    expect(await balance()).toBe(106);
  },
);

test('the sender is told of a message that has used up its attempts', async () => {
  const { simulation, script, failures, pay, balance } = await open();
  script.beforeCredit = (sum) => sum === 7 && Promise.reject(new Error('a bug'));
  await pay('ada', 7);
  await pay('ada', 1);
  await simulation.advance(45 * 60_000);
  expect(failures).toMatchObject([{ reason: 'failed' }]);
  expect(await balance()).toBe(101);
});

test('an owner that has been replaced does not report a refusal, because the new one may apply the message', async () => {
  const { simulation, store, script, failures, pay } = await open();
  script.beforeCredit = () => store.load('account/bob', Number.MAX_SAFE_INTEGER - 10);
  await pay('ada', 5_000);
  await simulation.advance(100);
  expect(failures).toEqual([]);
  expect(await store.queue.count('account/bob')).toBe(1);
});

test.each([
  ['is logged once a minute', new ActorError('ACTOR_STORAGE_CORRUPT', 'a damaged row'), 2],
  ['is not logged during an outage', new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'no connection'), 0],
])('an inbox that cannot read its queue %s', async (_, error, count) => {
  const { simulation, store, log, pay } = await open();
  const read = store.queue.read.bind(store.queue);
  store.queue.read = (key, options) => (key === 'account/bob' ? Promise.reject(error) : read(key, options));
  await pay('ada', 1);
  await simulation.advance(90_000);
  expect(log.at('error').filter((line) => line === 'failed to process queued messages')).toHaveLength(count);
});

test('a receiver whose stored state is damaged is logged, although no caller gets the error', async () => {
  const { simulation, store, log, pay } = await open();
  await simulation.advance(20_000);
  const load = store.load.bind(store);
  store.load = (key, ...rest) =>
    key === 'account/bob'
      ? Promise.reject(new ActorError('ACTOR_STORAGE_CORRUPT', 'a damaged row'))
      : load(key, ...rest);
  await pay('ada', 1);
  await simulation.advance(30_000);
  expect(log.at('error')).toContain('failed to load an entity, so its outbox messages are waiting');
});
