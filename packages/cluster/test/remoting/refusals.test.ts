// Tests of refusals and handler failures in entities, singletons and services.
import {
  actor,
  type ActorRef,
  ask,
  durable,
  isRefusal,
  memoryStateStore,
  protocol,
  refuse,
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
  bid: ask<number, number, { tooLow: { atLeast: number } }>(),
  best: ask<void, number>(),
  fail: tell(),
});
const definition = {
  state: () => ({ best: 0 }),
  on: {
    bid({ state }: { state: { best: number } }, amount: number): number {
      if (amount < 0) throw new RangeError('no amount');
      if (amount <= state.best) throw refuse(Auction, 'tooLow', { atLeast: state.best + 1 });
      return (state.best = amount);
    },
    best: ({ state }: { state: { best: number } }) => state.best,
    fail(): void {
      throw new Error('a bug');
    },
  },
};
const auction = durable(Auction, definition);
const plainAuction = actor(Auction, definition);
const options = { store: memoryStateStore(), stateLoss: 'accepted' } as const;

test('entities, singletons and services deliver a declared error (a refusal) to callers on any node, like a local actor', async () => {
  const [a, b] = await world.of('ab');
  if (a === undefined || b === undefined) throw new Error('unreachable');
  for (const node of [a, b]) node.entities(auction, options);
  for (const node of [a, b]) node.singleton(auction, { name: 'only', ...options });
  a.receptionist.register('auctions', a.registerActor(plainAuction, { name: 'plain' }));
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

test('an entity whose ask or tell handler throws keeps its state, and answers the next call at once', async () => {
  const node = await world.start('a', { joinAddresses: [] });
  const ref = node.entities(auction, options).get('x');
  await settle(ref.ask.bid(5));
  const startMs = world.simulation.nowMs;
  for (let times = 0; times < 15; times += 1)
    expect(await rejectionOf(ref.ask.bid(-1))).toMatchObject({ code: 'ACTOR_REMOTE' });
  for (let times = 0; times < 5; times += 1) {
    ref.tell.fail();
    expect(await settle(ref.ask.best())).toBe(5);
  }
  expect(world.simulation.nowMs - startMs).toBeLessThan(20);
});
