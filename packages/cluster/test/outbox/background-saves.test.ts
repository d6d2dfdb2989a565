// Tests that background work without an async context can't store half of the running invocation's changes.

import { ask, entity, type HandlerContext, protocol, reliable, resume, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';
import { observedStore } from './bank.ts';
import { openPurse } from './purses.ts';

const messages = {
  saveSoon: ask(),
  failInHandler: ask(),
  failInTimer: ask(),
  saveWithoutAsync: ask(),
  note: tell(),
};
const Box = protocol('box', messages);
type Context = HandlerContext<typeof messages, { sent: number }, void>;

async function open() {
  const world = new World();
  const cluster = await world.start('a', { joinAddresses: [] });
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => world.seats.get('a')?.runtime.after(ms, resolve));
  const received: string[] = [];
  const send = (ctx: Context): Promise<void> => {
    ctx.state.sent += 1;
    ctx.outbox(Box, 'to').tell.note();
    return pause(1_000);
  };
  const sendAndFail = async (ctx: Context): Promise<void> => {
    await send(ctx);
    throw new Error('no');
  };
  const box = entity(Box, {
    state: () => ({ sent: 0 }),
    supervise: resume(),
    on: {
      saveSoon: (ctx) => ctx.work(pause(500).then(() => ctx.save())),
      failInHandler: sendAndFail,
      failInTimer: (ctx) => void ctx.after(10, async () => sendAndFail(ctx)),
      saveWithoutAsync: (ctx) => send(ctx).then(() => ctx.save()),
      note: (ctx) => void received.push(ctx.entityId),
    },
  });
  const { factory } = observedStore();
  const from = cluster.entities(box, { store: factory, stateLoss: 'accepted' }).get('from');
  return { simulation: world.simulation, from, received };
}

test.each(['failInHandler', 'failInTimer'] as const)(
  'an outbox message is discarded if the code that added it throws, even with a concurrent background save: %s',
  async (name) => {
    const { simulation, from, received } = await open();
    await simulation.settle(from.ask.saveSoon());
    await simulation.settle(from.ask[name]().catch(() => {}));
    await simulation.advance(5_000);
    expect(received).toEqual([]);
  },
);

test('a non-async handler that returns a promise can save without deadlocking', async () => {
  const { simulation, from, received } = await open();
  await simulation.settle(from.ask.saveWithoutAsync());
  await simulation.advance(100);
  expect(received).toEqual(['to']);
});

test("a background save keeps the deduplication key of a handler's save that is still in flight", async () => {
  const { act, faults, pause, purses, script, simulation, storedBalance } = await openPurse();
  const send = () => simulation.settle(reliable(purses.get('ada')).tell.receive(undefined, { key: 'k' }));
  script.receive = async (ctx) => {
    ctx.state.balance += 1;
    await pause(80);
    await ctx.save();
  };
  faults.delayMs = 100;
  await act((ctx) => ctx.work(pause(50).then(() => ctx.save())));
  await send();
  expect(await storedBalance()).toBe(101);
  await send();
  expect(await storedBalance()).toBe(101);
});
