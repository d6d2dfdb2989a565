// Tests which entities move during the `drainMs` of a stopping node.

import { actor, ask, durable, memoryStateStore, protocol, type StateStoreFactory } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { expect, onTestFinished, test } from 'vitest';
import { World } from '../world.ts';

const Cart = protocol('cart', { where: ask<void, string>() });

test.each([
  ['moves a type with many active entities', 'ab', 2_400, ['b']],
  ['keeps a type with few active entities', 'ab', 100, ['a', 'b']],
  ['keeps serving a type that no other node hosts', 'a', 1_200, ['a']],
])('a draining node %s', async (_, hosts, count, owners) => {
  const world = new World();
  onTestFinished(() => world.stop());
  await world.of('ab', {}, { a: world.withRaft('a'), b: world.withRaft('b') });
  for (const name of hosts)
    world.node(name).entities(actor(Cart, { on: { where: () => name } }), { shards: 32 });
  await world.simulation.advance(3_000);
  const carts = world.node('a').entities(Cart);
  const askFirst = (length: number) =>
    world.simulation.settle(Promise.all(Array.from({ length }, (_, id) => carts.get(`${id}`).ask.where())));
  await askFirst(count);

  const stopping = world.node('a').stop({ drainMs: 5_000 });
  await world.simulation.advance(3_000);
  expect(new Set(await askFirst(100))).toEqual(new Set(owners));
  await world.simulation.settle(stopping);
});

test('a draining node keeps declining shards when it finds its store readable', async () => {
  const world = new World();
  onTestFinished(() => world.stop());
  const { simulation } = world;
  await world.of('ab', {}, { a: world.withRaft('a'), b: world.withRaft('b') });
  const cart = durable(Cart, { state: () => ({}), on: { where: () => '' } });
  const host = (name: string, store: StateStoreFactory) =>
    world.node(name).entities(cart, { store, shards: 4, stateLoss: 'accepted' });
  let isBroken = true;
  const carts = host('a', (context) => {
    const store = memoryStateStore()(context);
    const start = store.start.bind(store);
    store.start = () => (isBroken ? Promise.reject(new Error('wrong password')) : start());
    return store;
  });
  const reasons = () => world.node('a').health().reasons.join();
  await simulation.runUntil(() => reasons().includes('wrong password'));
  // As the only host, the node activates entities before its next attempt to read the store.
  isBroken = false;
  await simulation.settle(
    Promise.all(Array.from({ length: 1_001 }, (_, id) => carts.get(`${id}`).ask.where())),
  );
  expect(reasons()).toContain('wrong password');

  const stopping = world.node('a').stop({ drainMs: 5_000 });
  host('b', memoryStateStore());
  await simulation.advance(4_000);
  expect(world.node('a').inspect().shards?.[0]?.owned).toBe(0);
  await simulation.settle(stopping);
});

test('a node stops only after the asks that it forwarded during its drain are answered', async () => {
  const world = new World();
  onTestFinished(() => world.stop());
  const { simulation } = world;
  await world.of('ab', {}, { a: world.withRaft('a'), b: world.withRaft('b') });
  const runtime = simulation.runtime('oven');
  const Oven = protocol('oven', { bake: ask<number, string>() });
  const host = (name: string) =>
    world
      .node(name)
      .entities(actor(Oven, { on: { bake: (_, ms) => pause(runtime, ms).then(() => name) } }), { shards: 4 });
  host('a');
  const ovens = host('b');
  await simulation.advance(3_000);
  const owners = await simulation.settle(
    Promise.all(Array.from({ length: 2_400 }, (_, id) => ovens.get(`${id}`).ask.bake(0))),
  );

  // The second ask is still queued when the shard moves, and its reply comes after the drain.
  const oven = ovens.get(`${owners.indexOf('a')}`);
  const replies = Promise.all([oven.ask.bake(1_000), oven.ask.bake(3_000)]);
  await simulation.advance(100);
  const stopping = world.node('a').stop({ drainMs: 2_000 });
  expect(await simulation.settle(replies)).toEqual(['a', 'b']);
  await simulation.settle(stopping);
});
