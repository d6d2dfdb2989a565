// Tests that an outage of the store reaches the caller as a retryable error, whichever step of a call has met it.

import {
  actor,
  ActorError,
  ask,
  collection,
  durable,
  live,
  memoryStateStore,
  message,
  protocol,
  reliable,
  type StateStoreFactory,
  tell,
  view,
} from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { World } from '../world.ts';

let world: World;
let outage: (() => Promise<never>) | undefined;
let plainRuns: number;
let checkRuns: number;
/** The error of the outage that the handler of `check` meets. */
let checkError: Error;

/** Returns the object with methods that fail during the outage. */
const failing = <T extends object>(object: T): T =>
  new Proxy(object, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      if (['index', 'items', 'queue'].includes(String(name))) return failing(value as object);
      if (typeof value !== 'function') return value;
      return (...all: unknown[]): unknown =>
        outage && name !== 'capacity' ? outage() : value.apply(target, all);
    },
  });
const store: StateStoreFactory = (context) => failing(memoryStateStore()(context));

const Items = collection<number>('items');
const Cart = protocol('cart', {
  add: ask<void, number>(),
  has: ask<void, boolean>(),
  ring: tell<void>(),
  check: tell<void>(),
  size: view<void, number>(),
});
const cart = durable(Cart, {
  state: () => ({ size: 0 }),
  views: { size: ({ state }) => state.size },
  on: {
    add(ctx) {
      ctx.collection(Items).put('book', 1);
      return (ctx.state.size += 1);
    },
    has: async (ctx) => (await ctx.collection(Items).get('pen')) !== undefined,
    ring() {},
    async check(ctx) {
      checkRuns += 1;
      outage = () => Promise.reject(checkError);
      await ctx
        .collection(Items)
        .get('pen')
        .finally(() => (outage = undefined));
    },
  },
});
const Clerk = protocol('clerk', { count: tell<void>() });
const clerk = actor(Clerk, {
  on: {
    async count() {
      plainRuns += 1;
      outage = () => Promise.reject(new ActorError('ACTOR_PROPOSAL_DROPPED', 'dropped'));
      await world
        .node('a')
        .entities(Cart)
        .count({})
        .finally(() => (outage = undefined));
    },
  },
});

beforeEach(async () => {
  world = new World();
  plainRuns = checkRuns = 0;
  checkError = new Error('ECONNREFUSED');
  await world.of('ab');
  world.node('a').entities(cart, { store, stateLoss: 'accepted', shards: 1 });
  world.node('a').entities(clerk, { shards: 1 });
  await world.simulation.advance(1_000);
});
afterEach(() => {
  outage = undefined;
  return world.stop();
});

const options = { timeoutMs: 15_000 };

function callsFrom(node: string): (readonly [string, () => Promise<unknown>])[] {
  const carts = world.node(node).entities(Cart);
  const calls: Record<string, (id: string) => Promise<unknown>> = {
    load: (id) => carts.get(`new ${id}`).ask.add(undefined, options),
    view: (id) =>
      live(carts.get(`new ${id}`))
        .size()
        .get(options),
    save: (id) => carts.get(id).ask.add(undefined, options),
    'key lookup': (id) => reliable(carts.get(id)).ask.add(undefined, options),
    'collection read': (id) => carts.get(id).ask.has(undefined, options),
    query: () => carts.count({}, options),
    delete: (id) => carts.delete(id, options),
    'delete unloaded': (id) => carts.delete(`new ${id}`, options),
    remind: (id) => carts.remind(id, 'ring', { afterMs: 3_600_000 }, message('ring'), options),
    reminders: (id) => carts.reminders(`new ${id}`, options),
  };
  return Object.entries(calls).map(([step, call]) => [
    `${step} from ${node}`,
    () => call(`${step} from ${node}`),
  ]);
}

async function activate(id: string): Promise<void> {
  await reliable(world.node('a').entities(Cart).get(id)).ask.add();
}

test.each<[string, () => Promise<never>]>([
  ['is down', () => Promise.reject(new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'down'))],
  ['has no quorum', () => Promise.reject(new ActorError('ACTOR_NO_QUORUM', 'no quorum'))],
  ['drops proposals', () => Promise.reject(new ActorError('ACTOR_PROPOSAL_DROPPED', 'dropped'))],
  ['throws the error of its driver', () => Promise.reject(new Error('ECONNREFUSED'))],
  ['hangs', () => new Promise(() => {})],
])('while the store %s, every error is retryable, and the retry succeeds afterwards', async (_, fail) => {
  const calls = [...callsFrom('a'), ...callsFrom('b')];
  const failures = async (): Promise<(readonly [string, string, boolean])[]> => {
    const results = calls.map(([name, call]) =>
      call().then(
        () => [],
        ({ code, retryable }: ActorError) => [[name, code, retryable] as const],
      ),
    );
    return (await world.simulation.settle(Promise.all(results))).flat();
  };
  await world.simulation.settle(Promise.all(calls.map(([id]) => activate(id))));
  outage = fail;
  const failed = await failures();
  expect(failed.filter(([, , retryable]) => !retryable).map(String)).toEqual([]);
  expect(failed.map(([name]) => name)).toEqual(calls.map(([name]) => name));
  outage = undefined;
  await world.simulation.advance(10_000);
  expect(await failures()).toEqual([]);
});

test('a call that times out just after its load was fenced off is retryable', async () => {
  outage = () => Promise.reject(new ActorError('ACTOR_LEASE_LOST', 'fenced off'));
  const call = world.node('b').entities(Cart).get('1').ask.add(undefined, { timeoutMs: 150 });
  await expect(world.simulation.settle(call)).rejects.toMatchObject({
    retryable: true,
    message: expect.stringContaining('fenced off'),
  });
});

test('an error that the store calls permanent is not retryable', async () => {
  await world.simulation.settle(activate('1'));
  outage = () => Promise.reject(new ActorError('ACTOR_STORAGE_IO', 'permission denied'));
  const call = world.node('b').entities(Cart).get('1').ask.add();
  await expect(world.simulation.settle(call)).rejects.toMatchObject({ retryable: false });
});

test('a reliable call doesn’t repeat a plain actor’s handler that met an outage, because nothing rolled it back', async () => {
  await world.simulation.settle(activate('1'));
  const call = reliable(world.node('b').entities(Clerk).get('1')).tell.count();
  await expect(world.simulation.settle(call)).rejects.toMatchObject({ code: 'ACTOR_REMOTE' });
  expect(plainRuns).toBe(1);
});

test('a caller on another node gets the error of a handler that met an outage as the cause', async () => {
  await world.simulation.settle(activate('1'));
  outage = () => Promise.reject(new ActorError('ACTOR_NO_QUORUM', 'no quorum'));
  const call = world.node('b').entities(Cart).get('1').ask.has();
  await expect(world.simulation.settle(call)).rejects.toMatchObject({ cause: { code: 'ACTOR_NO_QUORUM' } });
});

test('a reminder whose handler meets an outage is retried with backoff', async () => {
  await world.simulation.settle(activate('1'));
  const carts = world.node('a').entities(Cart);
  await world.simulation.settle(carts.remind('1', 'check', { afterMs: 1 }, message('check')));
  await world.simulation.advance(30_000);
  expect(checkRuns).toBe(3);
});

test('a reminder whose handler meets an outage is retried without a limit, whatever the error of the store', async () => {
  await world.simulation.settle(world.node('b').stop());
  checkError = new ActorError('ACTOR_PROPOSAL_DROPPED', 'dropped');
  await world.simulation.settle(activate('1'));
  const carts = world.node('a').entities(Cart);
  await world.simulation.settle(carts.remind('1', 'check', { afterMs: 1 }, message('check')));
  for (let hour = 0; hour < 12; hour += 1) {
    world.seat('a').runtime.jump(3_600_000);
    await world.simulation.advance(30_000);
  }
  expect(checkRuns).toBeGreaterThan(10);
});
