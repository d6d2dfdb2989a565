import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { ask, durable, type Logger, memoryStateStore, protocol, type StateStore } from '@actor/core';
import { World } from './world.ts';

const Cart = protocol('cart', { size: ask<void, number>() });
const cart = durable(Cart, { state: () => 0, on: { size: (ctx) => ctx.state } });

test('a node started and first used inside a request does not leak that async context into its logger or store', async () => {
  const world = new World();
  const user = new AsyncLocalStorage<string>();
  const seen = new Set<string | undefined>();
  const recordContext = (): void => void seen.add(user.getStore());
  const logger: Logger = {
    trace: recordContext,
    debug: recordContext,
    info: recordContext,
    warn: recordContext,
    error: recordContext,
    child: () => logger,
  };
  const store = (): StateStore => {
    const states = memoryStateStore()();
    const load = states.load.bind(states);
    return Object.assign(states, {
      load: (...call: Parameters<typeof load>) => {
        recordContext();
        return load(...call);
      },
    });
  };
  const size = await user.run('ann', async () => {
    const node = await world.start('a', { logger });
    const handle = node.entities(cart, { store, stateLoss: 'accepted' });
    return world.simulation.settle(handle.get('one').ask.size());
  });
  expect(size).toBe(0);
  await user.run('bob', () => world.start('b', { logger }));
  await world.simulation.advance(5_000);
  await world.stop();
  expect([...seen]).toEqual([undefined]);
});
