import { ask, durable, FeedSource, memoryStateStore, protocol } from '@actor/core';
import { expect, onTestFinished, test } from 'vitest';
import { World } from '../world.ts';

const Counter = protocol('counter', { add: ask<void, [saved: number, local: number]>(), unload: ask() });
const counter = durable(Counter, {
  state: () => ({ count: 0 }),
  local: () => ({ count: 0, changes: new FeedSource<void>() }),
  on: {
    add(ctx): [number, number] {
      ctx.state.count += 1;
      ctx.local.count += 1;
      return [ctx.state.count, ctx.local.count];
    },
    unload: (ctx) => ctx.stop(),
  },
});

test('ctx.local is not saved with an entity’s state, and is initialized again when the entity is reloaded', async () => {
  const world = new World();
  onTestFinished(() => world.stop());
  const [node] = await world.of('a');
  if (node === undefined) throw new Error('The node did not start.');
  const ref = node.entities(counter, { store: memoryStateStore(), stateLoss: 'accepted' }).get('1');
  await world.simulation.settle(ref.ask.add());
  expect(await world.simulation.settle(ref.ask.add())).toEqual([2, 2]);
  await world.simulation.settle(ref.ask.unload());
  expect(await world.simulation.settle(ref.ask.add())).toEqual([3, 1]);
});
