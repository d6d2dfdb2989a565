// Tests which entities move during the `drainMs` of a stopping node.

import { actor, ask, protocol } from '@actor/core';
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
