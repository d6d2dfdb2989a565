import { actor, ask, durable, memoryStateStore, protocol, reliable, tell } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());
const { settle } = simulatedTime(() => world.simulation);

const Till = protocol('till', { pay: tell<string>() });

/**
 * Registers an actor on node `b` that takes 200 ms for each payment. Returns the live list of completed
 * payments.
 */
function registerTill(node: ClusterManager): string[] {
  const paid: string[] = [];
  const { runtime } = world.seat('b');
  const till = actor(Till, {
    on: {
      async pay(_, order) {
        await pause(runtime, 200);
        paid.push(order);
      },
    },
  });
  node.registerActor(till, { name: 'till' });
  return paid;
}

/** Sends a reliable payment from `a`, and resolves when it is acknowledged. */
const pay = (order: string): Promise<void> =>
  reliable(world.node('a').ref(Till, 'memory://b.test:1/till')).tell.pay(order, { key: order });

test('a reliable message is handled once, even if the link fails before the acknowledgement', async () => {
  await world.of('ab');
  const paid = registerTill(world.node('b'));
  const sent = pay('order-7');
  await world.simulation.advance(100);
  const heal = world.network.partition(['a'], ['b']);
  await world.waitForEvent('a', 'dead b');
  expect(paid).toEqual(['order-7']);
  heal();
  await settle(sent);
  expect(paid).toEqual(['order-7']);
});

test('a reliable message is redelivered to a process that restarts at the same address', async () => {
  await world.of('ab');
  const lost = registerTill(world.node('b'));
  const sent = pay('order-7');
  await world.simulation.advance(100);
  world.crash('b');
  await world.simulation.advance(1_000);
  const paid = registerTill(await world.start('b'));
  await settle(sent);
  expect([lost, paid]).toEqual([[], ['order-7']]);
});

const Account = protocol('account', {
  deposit: tell<number>(),
  read: ask<void, { balance: number; node: string }>(),
});
const account = durable(Account, {
  state: (_: string) => ({ balance: 0 }),
  apply: (state, sum: number) => void (state.balance += sum),
  on: {
    deposit: (ctx, sum) => ctx.record(sum),
    read: ({ state, args: node }) => ({ ...state, node }),
  },
});

/**
 * Starts an account that `a` or `b` can host, in a shared store. Returns the store, a ref from node `c`, and
 * the account's balance and node.
 */
async function startAccount() {
  const configs = Object.fromEntries([...'abc'].map((name) => [name, world.withRaft(name)]));
  await world.of('abc', {}, configs);
  const store = memoryStateStore()();
  // The store is shared, so no node may stop it.
  store.stop = () => Promise.resolve();
  for (const name of 'ab')
    world
      .node(name)
      .entities(account, { shards: 1, store: () => store, stateLoss: 'accepted', args: () => name });
  await world.simulation.advance(3_000);
  const ada = world.node('c').entities(Account).get('ada');
  return { store, ada, ...(await settle(ada.ask.read())) };
}

test.each([
  ['snapshot', 'save', 0],
  ['event', 'append', 1],
] as const)(
  'a reliable message is handled once, even if the owner crashes between the write of its %s and the acknowledgement',
  async (_, method, earlierDeposits) => {
    const { store, ada, node } = await startAccount();
    // The first event of an entity is stored as a snapshot.
    if (earlierDeposits > 0) await settle(reliable(ada).tell.deposit(5));
    const write = store[method].bind(store);
    let crashes = 0;
    store[method] = async (...written) => {
      await write(...written);
      if (written[0] !== 'account/ada') return;
      crashes += 1;
      world.crash(node);
    };
    await settle(reliable(ada).tell.deposit(5, { key: 'order-7' }));
    const { balance, node: next } = await settle(ada.ask.read());
    expect([balance, crashes]).toEqual([5 * (earlierDeposits + 1), 1]);
    expect(next).not.toBe(node);
  },
);

test('a deduplication key is still recognized after the entity moves to another owner', async () => {
  const { ada, node } = await startAccount();
  const deposit = (key: string): Promise<void> => settle(reliable(ada).tell.deposit(5, { key }));
  for (const key of ['order-7', 'order-8', 'order-7']) await deposit(key);
  await settle(world.node(node).leave());
  for (const key of ['order-8', 'order-9', 'order-7']) await deposit(key);
  expect(await settle(ada.ask.read())).toMatchObject({ balance: 15 });
});
