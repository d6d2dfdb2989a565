import {
  ask,
  durable,
  memoryStateStore,
  protocol,
  type StateStore,
  type StateStoreFactory,
} from '@actor/core';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { World } from '../world.ts';

let world: World;
beforeEach(() => {
  world = new World();
});
afterEach(() => world.stop());

test('a node uses an optional method that its store exposes only after start()', async () => {
  const forget = vi.fn<NonNullable<StateStore['forget']>>(async () => {});
  const store: StateStoreFactory = (context) => {
    const inner = memoryStateStore()(context);
    let isStarted = false;
    return {
      scope: inner.scope,
      valueMaxBytes: inner.valueMaxBytes,
      start: () => inner.start().then(() => void (isStarted = true)),
      stop: () => inner.stop(),
      [Symbol.asyncDispose]: () => inner.stop(),
      load: (...all) => inner.load(...all),
      read: (...all) => inner.read(...all),
      save: (...all) => inner.save(...all),
      append: (...all) => inner.append(...all),
      delete: (...all) => inner.delete(...all),
      get forget() {
        return isStarted ? forget : undefined;
      },
    };
  };
  const greeter = durable(protocol('greeter', { hi: ask<void, number>() }), {
    state: () => 0,
    on: { hi: () => 1 },
  });
  const node = await world.start('a', { joinAddresses: [] });
  const greeters = node.entities(greeter, {
    store,
    stateLoss: 'accepted',
    shards: 2,
    passivateAfterMs: 1_000,
  });
  await world.simulation.settle(greeters.get('x').ask.hi());
  await world.simulation.advance(3_000);
  expect(forget).toHaveBeenCalledOnce();
});
