// Tests how a client's subscription reports that it is ready, and that it may have missed values.
import { actor, ask, protocol, subtopic, topic } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { prices } from './room.ts';
import { numbers, World } from './world.ts';

function follow(world: World, name = 'prices', { client } = world.client()) {
  const seen = { values: [] as [cents: number, missed: number][], gaps: 0, isReady: false };
  const subscription = client.subscribe<typeof prices>(
    name,
    ({ cents }, missed) => seen.values.push([cents, missed]),
    { onGap: () => (seen.gaps += 1) },
  );
  subscription.ready.then(
    () => (seen.isReady = true),
    () => {},
  );
  return Object.assign(seen, { subscription, client });
}

async function twoNodes(gateway = 'a'): Promise<World> {
  const world = await World.of('ab');
  world.internet.only = gateway;
  return world;
}

describe('ready', () => {
  test("a subscription's `ready` promise resolves only once all nodes know about the subscription", async () => {
    const world = await twoNodes();
    world.network.set({ delayMinMs: 200, delayMeanMs: 200 });
    const first = follow(world);
    await world.pass(100);
    const second = follow(world);
    await world.pass(100);
    expect([first.isReady, second.isReady]).toEqual([false, false]);
    await world.settle(second.subscription.ready);
    world.node('b').publish(prices, { cents: 1 });
    await world.pass(1_000);
    for (const seen of [first, second]) expect(seen).toMatchObject({ values: [[1, 0]], gaps: 0 });
  });

  test("a subscription's `ready` rejects when the subscription is denied, and resolves when it is cancelled", async () => {
    const world = await World.of();
    const refused = follow(world, 'prices/private');
    expect(await world.failure(refused.subscription.ready)).toMatchObject({ code: 'ACTOR_FORBIDDEN' });
    const { subscription } = follow(world);
    subscription();
    await world.settle(subscription.ready);
  });

  test('a client that subscribes and immediately calls an actor receives the value that the call publishes', async () => {
    const world = await twoNodes();
    const Echo = protocol('echo', { say: ask(z.string()) });
    const b = world.node('b');
    const say = (_: unknown, key: string): void => void b.publish(subtopic(prices, key), { cents: 1 });
    b.registerActor(actor(Echo, { on: { say } }), { name: 'echo' });
    const to = () => world.node('a').ref(Echo, 'memory://b.test:1/echo');
    world.internet.gateways.get('a')?.exposures.add(Echo, { messages: ['say'], to });
    const page = world.client();
    const all = numbers(3).map((key) => follow(world, `prices/${key}`, page));
    await world.settle(page.client.ref<typeof Echo>('echo').ask.say('2'));
    await world.pass(100);
    expect(all[2]?.values).toEqual([[1, 0]]);
  });

  test('a call made right after subscribing is delayed only briefly when a cluster member is unreachable', async () => {
    const world = await twoNodes();
    world.network.oneWay(['a'], ['b']);
    const page = world.client();
    const all = numbers(5).map((key) => follow(world, `prices/${key}`, page));
    await world.settle(page.lobby.ask.me(undefined, { timeoutMs: 700 }));
    world.node('a').publish(subtopic(prices, '4'), { cents: 1 });
    await world.pass(100);
    expect(all[4]).toMatchObject({ isReady: false, values: [[1, 0]] });
    await world.pass(2_000);
    expect(all[4]).toMatchObject({ isReady: true, gaps: 1 });
  });

  test('asks do not time out behind many new subscriptions when a cluster member is unreachable', async () => {
    const world = await twoNodes();
    world.network.oneWay(['a'], ['b']);
    const page = world.client();
    const answers = numbers(20).map((key) => {
      follow(world, `prices/${key}`, page);
      return page.lobby.ask.me(undefined, { timeoutMs: 700 });
    });
    expect(await world.settle(Promise.all(answers))).toHaveLength(20);
  });
});

describe('reporting lost values when no further value is published', () => {
  test('a subscriber is notified of possibly lost values when its session moves to another node', async () => {
    const world = await twoNodes('b');
    const seen = follow(world);
    const calls: unknown[] = [];
    const note = (what: unknown): void => void calls.push(what);
    seen.client.subscribe('prices', note, { onError: note });
    await world.pass(500);
    world.internet.only = 'a';
    await world.settle(world.node('b').stop());
    await world.pass(3_000);
    expect(seen.gaps).toBeGreaterThan(0);
    expect(world.errors[0]).toMatchObject({
      code: 'ACTOR_LINK_LOST',
      message: expect.stringContaining('"prices"'),
    });
    expect([seen.values, calls]).toEqual([[], []]);
  });

  test('a lost topic value is reported to a reconnecting subscriber, but not to a new subscriber', async () => {
    const world = await twoNodes();
    const seen = follow(world);
    await world.pass(500);
    world.wire.cut();
    await world.pass(2);
    world.node('b').publish(prices, (() => {}) as never);
    await world.pass(2_000);
    const later = follow(world);
    await world.pass(2_000);
    expect([seen.gaps, later.gaps]).toEqual([1, 0]);
    world.node('b').publish(prices, { cents: 1 });
    await world.pass(100);
    expect([seen.values, later.values]).toEqual([[[1, Infinity]], [[1, 0]]]);
  });

  test.each([
    ['fails its schema', { cents: 'free' }],
    ['is too large for a client', { cents: 1, pad: 'x'.repeat(1_100_000) }],
  ])(
    "a topic value that %s is reported to onGap, and included in the listener's `missed` count",
    async (_, value) => {
      const world = await World.of();
      const seen = follow(world);
      await world.pass(500);
      world.node('a').publish(prices, value as never);
      await world.pass(100);
      expect(seen.gaps).toBe(1);
      world.node('a').publish(prices, { cents: 2 });
      await world.pass(100);
      expect(seen.values).toEqual([[2, 1]]);
    },
  );
});

test('onGap is called after a reconnect only if values were skipped', async () => {
  const world = await World.of();
  const seen = follow(world);
  await world.pass(500);
  world.wire.cut();
  await world.pass(2_000);
  expect(seen.gaps).toBe(0);
  world.wire.cut();
  for (const cents of [1, 2]) world.node('a').publish(prices, { cents });
  await world.pass(2_000);
  expect(seen).toMatchObject({ values: [[2, 1]], gaps: 1 });
});

test('onGap is throttled to one call per second for a slow subscriber', async () => {
  const world = await World.of();
  const seen = follow(world);
  await world.pass(500);
  for (const _ of numbers(10)) {
    world.wire.stall();
    for (const __ of numbers(20)) world.node('a').publish(prices, { cents: 1, pad: 'x'.repeat(10_000) });
    await world.pass(20);
    world.wire.flow();
    await world.pass(20);
  }
  expect(seen.gaps).toBe(1);
  await world.pass(5_000);
  expect(seen.gaps).toBe(2);
});

test.each([
  [undefined, false],
  [9, true],
])(
  'a client of version %s that has not asked for signals gets notices of lost values: %s',
  async (version, gets) => {
    const world = await twoNodes();
    const raw = await world.raw({ hello: 1, token: 'eve', version });
    await raw.say({ subscribe: 1, to: 'prices' });
    for (const value of [{ cents: 'free' }, () => {}]) {
      world.node('b').publish(prices, value as never);
      await world.pass(1_500);
    }
    const signals = raw.frames('item').map(({ p }) => p);
    if (gets) expect(signals).toContain('skipped');
    else expect(signals).toEqual([0]);
  },
);

test('a client of version 8 that takes no signals gets the latest topic value when it reconnects', async () => {
  const world = await twoNodes();
  const old = await world.raw();
  await old.say({ subscribe: 1, to: 'prices' });
  old.wire.stall();
  for (const value of [{ cents: 1 }, () => {}]) {
    world.node('b').publish(prices, value as never);
    await world.pass(100);
  }
  old.wire.cut();
  const resumed = await world.raw({ hello: 1, token: 'eve', session: old.session, seen: 1 });
  // Such a client ignores the values up to the sequence number in the last item.
  const last = Math.max(0, ...resumed.frames('item').map(({ p }) => p as number));
  expect(resumed.frames('news').filter(({ n }) => (n as number) > last)).toHaveLength(1);
});

test("the transform of a topic's schema is applied exactly once to each value", async () => {
  const world = await World.of();
  const euros = topic(
    'euros',
    z.number().transform((cents) => cents / 100),
  );
  world.internet.gateways.get('a')?.exposures.add(euros, { allow: () => true });
  world.node('a').subscribe(topic('euros'));
  const values: unknown[] = [];
  await world.settle(world.client().client.subscribe('euros', (value) => values.push(value)).ready);
  world.node('a').publish(euros, 10_000);
  await world.pass(100);
  expect(values).toEqual([100]);
});

describe('relayed subscribers', () => {
  async function relayed(count: number) {
    const world = await twoNodes();
    const all = numbers(count).map(() => follow(world));
    await world.pass(500);
    world.internet.only = 'b';
    for (const wire of world.internet.open) wire.cut();
    await world.pass(2_000);
    const burst = (): void => {
      for (let cents = 1; cents <= 50; cents += 1)
        world.node('a').publish(prices, { cents, pad: 'x'.repeat(10_000) });
    };
    return { world, all, burst };
  }

  test('a subscriber that is relayed through another node gets every value of repeated bursts', async () => {
    const { world, all, burst } = await relayed(1);
    for (const _ of numbers(10)) {
      burst();
      await world.pass(500);
    }
    expect([all[0]?.values.length, all[0]?.gaps]).toEqual([500, 0]);
  });

  test('subscribers that are relayed through another node skip values instead of overflowing the send queue between the nodes', async () => {
    const { world, all, burst } = await relayed(20);
    burst();
    await world.pass(1_000);
    expect(all.map(({ values }) => values.at(-1)?.[0])).toEqual(all.map(() => 50));
    expect(world.node('a').system.stats().deadLettered).toBe(0);
  });
});
