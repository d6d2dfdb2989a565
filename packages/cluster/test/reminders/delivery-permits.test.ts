import { ask, durable, memoryStateStore, message, protocol, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';

const Bell = protocol('bell', { arm: ask<number>(), ring: tell() });

test("one entity's many slow reminders delay no reminder of another", async () => {
  const world = new World();
  const { simulation } = world;
  const rung: string[] = [];
  const bell = durable(Bell, {
    on: {
      arm(ctx, count) {
        for (let at = 0; at < count; at += 1) ctx.remind(`${at}`, { afterMs: 0 }, message('ring'));
      },
      async ring({ entityId }) {
        if (entityId === 'slow') await new Promise<void>((resolve) => simulation.after(2_000, resolve));
        rung.push(entityId);
      },
    },
  });
  const cluster = await world.start('a', { joinAddresses: [] });
  const bells = cluster.entities(bell, { store: memoryStateStore(), stateLoss: 'accepted', shards: 1 });
  await simulation.settle(bells.get('slow').ask.arm(60));
  await simulation.settle(bells.get('other').ask.arm(1));
  await simulation.advance(1_000);
  expect(rung).toEqual(['other']);
  await simulation.advance(120_000);
  expect(rung).toHaveLength(61);
});
