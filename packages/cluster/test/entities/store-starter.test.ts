// A node that has not read its store is not ready, and leaves the entities to the nodes that have.

import { ask, durable, memoryStateStore, protocol, type StateStoreFactory } from '@actor/core';
import { expect, onTestFinished, test } from 'vitest';
import { World } from '../world.ts';

const counter = durable(protocol('counter', { add: ask<void, number>() }), {
  state: () => ({ count: 0 }),
  on: { add: (ctx) => (ctx.state.count += 1) },
});

test.each([
  ['fails', 'with'],
  ['hangs', 'with'],
  ['fails', 'without'],
])('a node takes no shards while the start of its store %s, %s a consensus', async (fault, consensus) => {
  const world = new World();
  onTestFinished(() => world.stop());
  const { simulation } = world;
  let isBroken = true;
  const broken: StateStoreFactory = (context) => {
    const store = memoryStateStore()(context);
    const start = store.start.bind(store);
    store.start = async () => {
      if (isBroken && fault === 'fails') throw new Error('wrong password');
      if (!isBroken) return start();
      await new Promise<void>((resolve) => context.runtime.after(100, resolve));
      return store.start();
    };
    return store;
  };
  const nodes = Object.entries({ a: memoryStateStore(), b: broken }).map(([name, store]) => {
    const node = world.make(name, consensus === 'with' ? world.withRaft(name) : {});
    node.entities(counter, { store, shards: 8, stateLoss: 'accepted' });
    return node;
  });
  const owned = () => nodes.map((node) => node.inspect().shards?.[0]?.owned);
  await simulation.settle(Promise.all(nodes.map((node) => node.start())));
  await simulation.advance(4_000);
  expect(nodes.map((node) => node.health().ready)).toEqual([true, false]);
  expect(owned()).toEqual([8, 0]);
  isBroken = false;
  await simulation.runUntil(() => world.node('b').health().ready && owned()[1] !== 0);
});
