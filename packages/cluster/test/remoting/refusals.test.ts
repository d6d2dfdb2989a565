// Tests of refusals and handler failures in entities, singletons and services.
import {
  actor,
  type ActorRef,
  ask,
  isRefusal,
  memoryStateStore,
  protocol,
  refuse,
  reliable,
  tell,
} from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const rejectionOf = (promise: Promise<unknown>): Promise<unknown> =>
  settle(
    promise.then(
      () => undefined,
      (error: unknown) => error,
    ),
  );

const Auction = protocol('auction', {
  bid: ask<number, number, { tooLow: { atLeast: number }; late: void }>(),
  best: ask<void, number>(),
  raise: tell<number>(),
});
const auction = actor(Auction, {
  state: () => ({ best: 0 }),
  apply: (state, amount: number) => void (state.best = amount),
  on: {
    async bid(ctx, amount) {
      if (amount < 0) throw new RangeError('no amount');
      if (amount <= ctx.state.best) throw refuse(Auction, 'tooLow', { atLeast: ctx.state.best + 1 });
      await ctx.record(amount);
      if (amount === 99) throw refuse(Auction, 'late');
      return amount;
    },
    best: (ctx) => ctx.state.best,
    async raise(ctx, by) {
      if (by < 0) throw new RangeError('no amount');
      if (by === 0) throw refuse(Auction, 'late');
      await ctx.record(ctx.state.best + by);
      if (by === 5) throw refuse(Auction, 'late');
    },
  },
});

test('entities, singletons and services deliver a declared error (a refusal) to callers on any node, like a local actor', async () => {
  const [a, b] = await world.of('ab');
  if (a === undefined || b === undefined) throw new Error('unreachable');
  const store = memoryStateStore();
  const options = { store, stateLoss: 'accepted' } as const;
  for (const node of [a, b]) node.entities(auction, options);
  for (const node of [a, b]) node.singleton(auction, { name: 'only', ...options });
  a.receptionist.register('auctions', a.registerActor(auction, { name: 'plain' }));
  await world.simulation.advance(3_000);
  const refs = [a, b].flatMap((node): ActorRef<typeof Auction>[] => [
    ...['x', 'y', 'z'].map((id) => node.entities(Auction).get(id)),
    node.singleton(Auction, { name: 'only' }),
    node.router(Auction, { service: 'auctions', policy: 'round-robin' }),
  ]);
  for (const ref of refs) {
    const error = await rejectionOf(ref.ask.bid(0));
    expect(error).toMatchObject({ code: 'ACTOR_REFUSED', outcome: 'none' });
    expect(isRefusal(error, Auction, 'tooLow') && error.details.atLeast).toBe(1);
  }
});

test('a declared error (a refusal) does not undo what the entity persisted before it, including the deduplication key', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  const ref = node.entities(auction, { store: memoryStateStore(), stateLoss: 'accepted' }).get('x');
  expect(await rejectionOf(ref.ask.bid(99))).toMatchObject({ code: 'ACTOR_REFUSED' });
  expect(await settle(ref.ask.best())).toBe(99);
  const raise = (by: number): Promise<unknown> =>
    rejectionOf(reliable(ref).tell.raise(by, { key: 'order-7' }));
  expect(await raise(0)).toMatchObject({ code: 'ACTOR_REFUSED' });
  expect(await raise(5)).toMatchObject({ code: 'ACTOR_REFUSED' });
  // The key was persisted with the event, so the retry is deduplicated.
  expect(await raise(5)).toBe(undefined);
  expect(await settle(ref.ask.best())).toBe(104);
});

test('an entity whose ask or tell handler throws restarts immediately from its persisted state', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  const ref = node.entities(auction, { store: memoryStateStore(), stateLoss: 'accepted' }).get('x');
  await settle(ref.ask.bid(5));
  const startMs = world.simulation.nowMs;
  for (let times = 0; times < 15; times += 1)
    expect(await rejectionOf(ref.ask.bid(-1))).toMatchObject({ code: 'ACTOR_REMOTE' });
  for (let times = 0; times < 5; times += 1) {
    ref.tell.raise(-1);
    expect(await settle(ref.ask.best())).toBe(5);
  }
  expect(world.simulation.nowMs - startMs).toBeLessThan(20);
});
