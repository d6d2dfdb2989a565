// Tests entities while the application's store is unavailable, slow or broken.
import {
  ask,
  durable,
  memoryStateStore,
  type MemoryStateStore,
  protocol,
  type Runtime,
  type StateStore,
  tell,
} from '@actor/core';
import { pause } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);

const Account = protocol('account', {
  deposit: ask<number, number>(),
  read: ask<void, number>(),
  note: tell<void>(),
});
const account = durable(Account, {
  state: () => ({ balance: 0 }),
  apply: (state, deposited: number) => void (state.balance += deposited),
  on: {
    deposit(ctx, sum) {
      ctx.record(sum);
      return ctx.state.balance;
    },
    read: (ctx) => ctx.state.balance,
    note: (ctx) => ctx.record(100),
  },
});

type Call = 'start' | 'load' | 'save' | 'append';
type Fault = 'rejects' | 'throws' | 'is silent';

/** A store with switchable faults, whose data survives them. */
class Database {
  readonly store: MemoryStateStore = memoryStateStore()();
  readonly reads: string[] = [];
  inFlight = 0;
  maxInFlight = 0;
  readMs = 0;
  fault: Fault | undefined;
  failedCalls = 0;

  constructor(runtime: Runtime, calls: readonly Call[] = ['start', 'load', 'save', 'append']) {
    const { store } = this;
    const load = store.load.bind(store);
    store.load = async (key, ...options) => {
      this.reads.push(key);
      this.inFlight += 1;
      this.maxInFlight = Math.max(this.maxInFlight, this.inFlight);
      if (this.readMs > 0) await pause(runtime, this.readMs);
      this.inFlight -= 1;
      return load(key, ...options);
    };
    for (const call of calls) this.#injectFault(call);
  }

  readonly factory = (): StateStore => this.store;

  #injectFault(call: Call): void {
    const method = this.store[call].bind(this.store) as (...given: unknown[]) => Promise<never>;
    this.store[call] = (...given: unknown[]): Promise<never> => {
      if (this.fault !== undefined) this.failedCalls += 1;
      if (this.fault === 'is silent') return new Promise(() => {});
      if (this.fault === 'throws') throw new Error('ECONNREFUSED');
      return this.fault === 'rejects' ? Promise.reject(new Error('ECONNREFUSED')) : method(...given);
    };
  }
}

const open = async (calls?: readonly Call[]) => {
  const node = await world.start('a', { joinAddresses: [] });
  const database = new Database(world.seat('a').runtime, calls);
  const host = (): ReturnType<typeof node.entities<typeof Account>> =>
    node.entities(account, { shards: 4, store: database.factory, stateLoss: 'accepted', remember: true });
  return { node, database, host };
};

test.each<Fault>(['rejects', 'throws', 'is silent'])(
  'an ask fails in time while the store %s, and the entity recovers afterwards',
  async (fault) => {
    const { database, host } = await open();
    const accounts = host();
    const ada = accounts.get('ada');
    expect(await settle(ada.ask.deposit(5))).toBe(5);
    database.fault = fault;
    for (const ref of [ada, accounts.get('ben')])
      await expect(settle(ref.ask.deposit(1, { timeoutMs: 20_000 }))).rejects.toThrow(
        fault === 'is silent' ? /did not respond|not been loaded yet/ : 'ECONNREFUSED',
      );
    database.fault = undefined;
    // A call that got no reply times out after a while, and is then retried.
    await world.simulation.advance(10_000);
    expect(await settle(ada.ask.deposit(2))).toBe(7);
    expect(await settle(accounts.get('ben').ask.deposit(2))).toBe(2);
  },
);

test('a brief store outage does not fail an ask', async () => {
  const { database, host } = await open(['append']);
  const ada = host().get('ada');
  await settle(ada.ask.deposit(5));
  database.fault = 'rejects';
  const deposited = ada.ask.deposit(1);
  await world.simulation.advance(2_000);
  database.fault = undefined;
  expect(await settle(deposited)).toBe(6);
  expect(database.failedCalls).toBeGreaterThan(0);
});

test('the failed write of a tell reloads the entity without an unhandled rejection', async () => {
  const { database, host } = await open(['append']);
  const ada = host().get('ada');
  await settle(ada.ask.deposit(5));
  database.fault = 'rejects';
  // An unhandled rejection would crash the process, and fails this test.
  ada.tell.note();
  await world.simulation.advance(5_000);
  expect(database.failedCalls).toBeGreaterThan(0);
  database.fault = undefined;
  expect(await settle(ada.ask.deposit(1))).toBe(6);
});

test('a store that can’t start is reported by health() until it starts', async () => {
  const { node, database, host } = await open(['start']);
  database.fault = 'rejects';
  const ada = host().get('ada');
  await expect(settle(ada.ask.read())).rejects.toThrow('ECONNREFUSED');
  expect(JSON.stringify(node.health())).toContain('ECONNREFUSED');
  database.fault = undefined;
  await world.simulation.advance(2_000);
  expect(JSON.stringify(node.health())).not.toContain('ECONNREFUSED');
  expect(await settle(ada.ask.read())).toBe(0);
});

test('many concurrent activations load at most 100 states at a time, in request order', async () => {
  const { database, host } = await open([]);
  const accounts = host();
  await settle(accounts.get('first').ask.read());
  database.reads.length = 0;
  database.readMs = 10;
  const ids = Array.from({ length: 1_000 }, (_, number) => `user-${number}`);
  await settle(Promise.all(ids.map((id) => accounts.get(id).ask.read())));
  expect(database.maxInFlight).toBe(100);
  expect(database.reads).toEqual(ids.map((id) => `account/${id}`));
});

test.each([
  ['is still loading', () => new Promise<never>(() => {})],
  ['can’t be loaded', () => Promise.reject(new Error('ECONNRESET'))],
])('if an entity’s state %s, an ask fails with a retryable error', async (_, load) => {
  const store = memoryStateStore()();
  const read = store.load.bind(store);
  const node = await world.start('a', { joinAddresses: [] });
  const accounts = node.entities(account, { store: () => store, stateLoss: 'accepted' });
  await world.simulation.advance(1_000);
  store.load = load;
  for (const timeoutMs of [200, 5_000]) {
    const asked = settle(accounts.get(`${timeoutMs}`).ask.read(undefined, { timeoutMs }));
    await expect(asked).rejects.toMatchObject({ retryable: true, outcome: 'none' });
  }
  store.load = read;
  await world.simulation.advance(20_000);
  await settle(accounts.get('200').ask.read());
});

test('an entity is not loaded after all asks to it have timed out', async () => {
  const { database, host } = await open([]);
  const accounts = host();
  await settle(accounts.get('first').ask.read());
  database.readMs = 1_000;
  const ids = Array.from({ length: 500 }, (_, number) => `user-${number}`);
  const asked = ids.map((id) => accounts.get(id).ask.read(undefined, { timeoutMs: 2_500 }));
  const answers = await settle(Promise.allSettled(asked));
  expect(answers.filter(({ status }) => status === 'fulfilled')).toHaveLength(200);
  expect(answers.at(-1)).toMatchObject({ reason: { outcome: 'none' } });
  await world.simulation.advance(10_000);
  expect(database.reads.length).toBeLessThanOrEqual(4 + 2 * 4 + 300);
  // A tell has no timeout, so it must still be delivered.
  accounts.get('user-499').tell.note();
  await world.simulation.advance(2_000);
  expect(database.reads.at(-1)).toBe('account/user-499');
});

test('a remembered entity is reactivated without a message after a store outage', async () => {
  const activations: string[] = [];
  const Watchman = protocol('watchman', { hello: ask<void, void>(), keep: ask<void, void>() });
  const watchman = durable(Watchman, {
    state: () => ({ count: 0 }),
    on: { hello() {}, keep: (ctx) => void (ctx.state.count += 1) },
    onStart: (ctx) => void activations.push(ctx.entityId),
  });
  const { node, database } = await open();
  const options = { shards: 4, store: database.factory, stateLoss: 'accepted', remember: true } as const;
  const watchmen = node.entities(watchman, options);
  const ids = Array.from({ length: 50 }, (_, number) => `${number}`);
  await settle(Promise.all(ids.map((id) => watchmen.get(id).ask.hello())));
  activations.length = 0;
  // A failed write makes one entity lose its state.
  database.fault = 'rejects';
  await expect(settle(watchmen.get('7').ask.keep())).rejects.toThrow('ECONNREFUSED');
  await world.simulation.advance(10_000);
  database.fault = undefined;
  await world.simulation.advance(10_000);
  expect(activations).toEqual(['7']);
});

test('a passivated entity is not reloaded until the store’s forget() call for it has finished', async () => {
  const calls: string[] = [];
  const store = memoryStateStore()();
  const load = store.load.bind(store);
  store.load = (key, ...more) => {
    if (key.startsWith('account/')) calls.push(`load ${key}`);
    return load(key, ...more);
  };
  const forget = async (key: string): Promise<void> => {
    await pause(world.seat('a').runtime, 100);
    calls.push(`forget ${key}`);
  };
  const node = await world.start('a', { joinAddresses: [] });
  const options = { stateLoss: 'accepted', passivateAfterMs: 1_000 } as const;
  const accounts = node.entities(account, { store: () => Object.assign(store, { forget }), ...options });
  await settle(accounts.get('rich').ask.deposit(5));
  await settle(accounts.get('none').ask.read());
  await world.simulation.runUntil(() => node.inspect().entities[0]?.count === 0, { withinMs: 5_000 });
  await settle(accounts.get('none').ask.read());
  expect(calls.filter((call) => call.endsWith('none'))).toEqual(
    ['load', 'forget', 'load'].map((call) => `${call} account/none`),
  );
  expect(calls).not.toContain('forget account/rich');
});
