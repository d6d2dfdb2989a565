// Tests that callers and operators can see when a store is full, is unavailable, or has a wrapper that is
// bypassed.

import {
  actor,
  ActorError,
  ask,
  durable,
  memoryStateStore,
  protocol,
  type StateStore,
  type StateStoreFactory,
  storeFailureOf,
} from '@actor/core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const errorOf = (promise: Promise<unknown>): Promise<unknown> =>
  settle(promise.catch((error: unknown) => error));

const Cart = protocol('cart', { add: ask<void, void>(), fail: ask<void, void>() });
const cart = durable(Cart, {
  state: () => ({ items: 1 }),
  on: {
    add: (ctx) => void (ctx.state.items += 1),
    fail() {
      throw new Error('a bug');
    },
  },
});

/** A memory store with some members replaced. */
const wrapped =
  (replace: (store: StateStore) => Partial<StateStore>): StateStoreFactory =>
  (context) => {
    const store = memoryStateStore()(context);
    const own = replace(store);
    return new Proxy(store, {
      get(target, name) {
        const value: unknown = Reflect.get(name in own ? own : target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  };

async function hostWith(store: StateStoreFactory): Promise<readonly [ClusterManager, ClusterManager]> {
  await world.of('ab');
  world.node('a').entities(cart, { store, stateLoss: 'accepted', shards: 1 });
  await world.simulation.advance(1_000);
  return [world.node('a'), world.node('b')];
}

describe.each([
  ['is full', 'full', () => new ActorError('ACTOR_STORAGE_FULL', 'full')],
  ['is down', 'unavailable', () => new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'down')],
  ['has no quorum', 'unavailable', () => new ActorError('ACTOR_NO_QUORUM', 'no quorum')],
  ['throws the error of its driver', 'unavailable', () => new Error('ECONNREFUSED')],
] as const)('when a store %s', (_, failure, makeError) => {
  const refuse = (): Promise<never> => Promise.reject(makeError());

  test('a failed save is reported to callers on any node, even through another actor, and health() warns for a minute', async () => {
    const [owner, other] = await hostWith(
      wrapped((inner) => ({
        save: (key, ...rest) => (key.startsWith('cart/') ? refuse() : inner.save(key, ...rest)),
      })),
    );
    const Front = protocol('front', { order: ask<void, void>() });
    const front = other.system.spawn(
      actor(Front, { on: { order: () => other.entities(Cart).get('3').ask.add() } }),
    );
    expect(storeFailureOf(await errorOf(owner.entities(Cart).get('1').ask.add()))).toBe(failure);
    expect(storeFailureOf(await errorOf(other.entities(Cart).get('2').ask.add()))).toBe(failure);
    expect(storeFailureOf(await errorOf(owner.ref(Front, front.address).ask.order()))).toBe(failure);
    expect(owner.health().warnings).toEqual([expect.stringContaining(`The store of "cart" is ${failure}`)]);
    await world.simulation.advance(60_000);
    expect(owner.health().warnings).toBeUndefined();
  });

  test('a failed load is reported to a caller on another node', async () => {
    const store = wrapped((inner) => ({
      load: (key, epoch) => (key === 'cart/1' ? refuse() : inner.load(key, epoch)),
    }));
    const [, other] = await hostWith(store);
    expect(storeFailureOf(await errorOf(other.entities(Cart).get('1').ask.add()))).toBe(failure);
  });
});

test('a handler’s own error is not reported as a store failure', async () => {
  const [, other] = await hostWith(memoryStateStore());
  const error = await errorOf(other.entities(Cart).get('1').ask.fail());
  expect(error).toMatchObject({ code: 'ACTOR_REMOTE' });
  expect(storeFailureOf(error)).toBeUndefined();
});

describe('a store wrapper', () => {
  const encrypting = (store: StateStore): Partial<StateStore> => ({
    save: (key, value, ...rest) =>
      store.save(
        key,
        value.map((byte) => byte ^ 0x5a),
        ...rest,
      ),
  });
  const prefixing = (store: StateStore): Partial<StateStore> => ({
    load: (key, ...rest) => store.load(`tenant-${key}`, ...rest),
    save: (key, ...rest) => store.save(`tenant-${key}`, ...rest),
  });

  async function warningsAfterSave(replace: (store: StateStore) => Partial<StateStore>): Promise<unknown> {
    const [owner] = await hostWith(wrapped(replace));
    await settle(owner.entities(Cart).get('1').ask.add());
    await world.simulation.advance(10);
    return owner.health().warnings;
  }

  test.each([
    ['values', encrypting],
    ['keys', prefixing],
  ])(
    'health() warns if a store wrapper transforms %s but index writes bypass the wrapper',
    async (_, replace) => {
      expect(await warningsAfterSave(replace)).toEqual([
        expect.stringContaining('reminders and index rows bypass it'),
      ]);
    },
  );

  test.each<[string, (store: StateStore) => Partial<StateStore>]>([
    ['only observes', (store) => ({ save: (...all) => store.save(...all) })],
    ['hides the index', (store) => ({ ...encrypting(store), index: undefined })],
    ['has its own index', (store) => ({ ...encrypting(store), index: { ...store.index! } })],
  ])('a wrapper that %s causes no warning', async (_, replace) => {
    expect(await warningsAfterSave(replace)).toBeUndefined();
  });
});

test('health warns when loads fail, and when many messages wait for one load', async () => {
  const down = new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'down');
  const [owner] = await hostWith(
    wrapped((inner) => ({
      load: (key, ...rest) => (key.startsWith('cart/') ? Promise.reject(down) : inner.load(key, ...rest)),
    })),
  );
  const asks = Array.from({ length: 8_000 }, () => owner.entities(Cart).get('1').ask.add());
  const settled = Promise.allSettled(asks);
  await world.simulation.advance(100);
  expect(owner.health().warnings).toEqual([
    'The store of "cart" is unavailable: a load failed within the last minute.',
    expect.stringContaining('entities.waitingForStart of "cart" is 80 % used'),
  ]);
  await settle(settled);
});
