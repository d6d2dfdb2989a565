// Tests of the messaging guarantees on complete nodes. remoting/guarantees.test.ts covers one pair of nodes
// on a faulty network.

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  actor,
  ask,
  isActorError,
  message,
  protocol,
  tell,
  type ActorRef,
  type DeadLetter,
} from '@actor/core';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const Cart = protocol('cart', {
  add: tell<number>(),
  total: ask<void, number>(),
  never: ask<void, void>(),
});
const Watcher = protocol('watchman', { watch: tell<{ ref: ActorRef }>(), seen: ask<void, string[]>() });

const cart = actor(Cart, {
  state: () => ({ total: 0 }),
  on: {
    add: (ctx, quantity) => void (ctx.state.total += quantity),
    total: (ctx) => ctx.state.total,
    never: () => new Promise<void>(() => {}),
  },
});
const watcher = actor(Watcher, {
  state: () => ({ seen: [] as string[] }),
  on: {
    watch: (ctx, { ref }) => ctx.watch(ref),
    seen: (ctx) => [...ctx.state.seen],
  },
  onTerminated: (ctx, ref) => void ctx.state.seen.push(ref.address),
});

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const cartAddress = (node: string): string => `memory://${node}.test:1/cart`;
const { settle } = simulatedTime(() => world.simulation);
const outcomeOf = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => 'a value',
    (error: unknown) => (isActorError(error) ? `${error.code} ${error.outcome}` : String(error)),
  );

async function startCluster(names: string): Promise<void> {
  for (const cluster of await world.of(names)) cluster.registerActor(cart, { name: 'cart' });
}

async function startWatcher(node: ClusterManager, address: string) {
  const watcherRef = node.registerActor(watcher, { name: 'watchman' });
  watcherRef.tell.watch({ ref: node.ref(Cart, address) });
  await world.simulation.advance(1_000);
  return { seen: () => settle(watcherRef.ask.seen()) };
}

describe('addressing actors', () => {
  test('a ref reaches local and remote actors in the same way', async () => {
    await startCluster('ab');
    const a = world.node('a');
    const b = world.node('b');
    for (const node of ['a', 'b']) {
      const ref = a.ref(Cart, cartAddress(node));
      expect(ref.tell.add(2)).toBe('accepted');
      expect(await settle(ref.ask.total())).toBe(2);
    }
    expect(b.ref(Cart, cartAddress('b')).address).toBe(cartAddress('b'));
  });

  test('send() delivers a message by address, without a ref', async () => {
    await startCluster('ab');
    const a = world.node('a');
    const b = world.node('b');
    expect(await a.send(cartAddress('b'), message('add', 5))).toBe('accepted');
    await world.simulation.advance(100);
    expect(await settle(b.ref(Cart, cartAddress('b')).ask.total())).toBe(5);
  });

  test('a ref created before start() reaches its actor once the node is running', async () => {
    const a = world.make('a');
    const b = world.make('b');
    b.registerActor(cart, { name: 'cart' });
    const ref = a.ref(Cart, cartAddress('b'));
    expect(ref.tell.add(1)).toBe('no-route');
    await settle(Promise.all([a.start(), b.start()]));
    await world.agree('ab');
    expect(await settle(ref.ask.total())).toBe(0);
  });

  test('a ref keeps working after its target node restarts and registers the actor again', async () => {
    await startCluster('ab');
    const a = world.node('a');
    const ref = a.ref(Cart, cartAddress('b'));
    world.crash('b');
    const b = await world.start('b');
    b.registerActor(cart, { name: 'cart' });
    await world.agree('ab');
    expect(await settle(ref.ask.total())).toBe(0);
    expect(() => b.registerActor(cart, { name: 'cart' })).toThrow(
      expect.objectContaining({ code: 'ACTOR_NAME_TAKEN' }),
    );
  });
});

describe('every ask settles', () => {
  test('an ask rejects with an unknown outcome as soon as its target node is declared dead', async () => {
    await startCluster('abc');
    const a = world.node('a');
    const answer = outcomeOf(a.ref(Cart, cartAddress('b')).ask.never(undefined, { timeoutMs: 60_000 }));
    await world.simulation.advance(100);
    world.crash('b');
    const startMs = world.simulation.nowMs;
    expect(await settle(answer)).toBe('ACTOR_LINK_LOST unknown');
    expect(world.simulation.nowMs - startMs).toBeLessThan(5_000);
  });

  test('an ask across a partition times out at its deadline', async () => {
    await startCluster('abc');
    const a = world.node('a');
    world.network.isolate('b');
    const startMs = world.simulation.nowMs;
    const answer = outcomeOf(a.ref(Cart, cartAddress('b')).ask.total(undefined, { timeoutMs: 800 }));
    expect(await settle(answer)).toMatch(/^ACTOR_ASK_TIMEOUT/);
    expect(world.simulation.nowMs - startMs).toBeLessThan(1_000);
  });

  test('an ask to an unknown node rejects with ACTOR_NO_ROUTE', async () => {
    await startCluster('ab');
    const a = world.node('a');
    expect(await settle(outcomeOf(a.ref(Cart, 'memory://z.test:1/cart').ask.total()))).toBe(
      'ACTOR_NO_ROUTE none',
    );
  });

  test('in-flight asks settle when the caller’s node stops or leaves', async () => {
    await startCluster('abc');
    const a = world.node('a');
    const b = world.node('b');
    const c = world.node('c');
    const ask = (node: ClusterManager) =>
      outcomeOf(node.ref(Cart, cartAddress('a')).ask.never(undefined, { timeoutMs: 600_000 }));
    const [stopping, leaving] = [ask(b), ask(c)];
    await world.simulation.advance(100);
    await settle(Promise.all([b.stop(), c.leave()]));
    expect(await settle(Promise.all([stopping, leaving]))).toEqual([
      expect.stringMatching(/^ACTOR_(LINK_LOST|NODE_STOPPED|TERMINATED)/),
      expect.stringMatching(/^ACTOR_(LINK_LOST|NODE_STOPPED)/),
    ]);
    expect(a.status()).toBe('running');
  });
});

describe('death watch', () => {
  test('a watcher is notified once when a remote actor stops', async () => {
    await startCluster('ab');
    const a = world.node('a');
    const b = world.node('b');
    const { seen } = await startWatcher(a, cartAddress('b'));
    const ref = b.ref(Cart, cartAddress('b'));
    await settle(b.system.stopActor(ref));
    await world.simulation.advance(10_000);
    expect(await seen()).toEqual([cartAddress('b')]);
  });

  test('a watcher is notified once when the watched actor’s node crashes', async () => {
    await startCluster('abc');
    const a = world.node('a');
    const { seen } = await startWatcher(a, cartAddress('b'));
    world.crash('b');
    const startMs = world.simulation.nowMs;
    await world.waitForEvent('a', 'dead b');
    expect(await seen()).toEqual([cartAddress('b')]);
    expect(world.simulation.nowMs - startMs).toBeLessThan(4_000);
    await world.start('b');
    await world.simulation.advance(30_000);
    expect(await seen()).toEqual([cartAddress('b')]);
  });

  test('a watcher is notified once when the watched actor’s node leaves', async () => {
    await startCluster('ab');
    const a = world.node('a');
    const b = world.node('b');
    const { seen } = await startWatcher(a, cartAddress('b'));
    await settle(b.stop());
    await world.simulation.advance(30_000);
    expect(await seen()).toEqual([cartAddress('b')]);
  });

  test('watchers on both sides of a partition are notified once, and not again when it heals', async () => {
    await startCluster('abc');
    const a = world.node('a');
    const c = world.node('c');
    const fromA = await startWatcher(a, cartAddress('c'));
    const fromC = await startWatcher(c, cartAddress('a'));
    const heal = world.network.isolate('c');
    await world.waitForEvent('a', 'dead c');
    await world.waitForEvent('c', 'dead a');
    await world.simulation.advance(20_000);
    heal();
    await world.agree('abc', 60_000);
    await world.simulation.advance(10_000);
    expect(await fromA.seen()).toEqual([cartAddress('c')]);
    expect(await fromC.seen()).toEqual([cartAddress('a')]);
  });

  test('a watcher of an actor on an unknown node is notified of its termination', async () => {
    await startCluster('ab');
    const a = world.node('a');
    const { seen } = await startWatcher(a, 'memory://z.test:1/cart');
    expect(await seen()).toEqual(['memory://z.test:1/cart']);
  });
});

describe('recovery', () => {
  test('actors keep their state when their node starts a new incarnation, and are reachable again', async () => {
    await startCluster('abc');
    const a = world.node('a');
    const c = world.node('c');
    a.ref(Cart, cartAddress('c')).tell.add(3);
    await world.simulation.advance(100);
    const before = c.self().incarnation ?? 0;
    world.simulation.pause('c', 20_000);
    await world.waitForEvent('a', 'dead c');
    await world.agree('abc', 60_000);
    expect(c.self().incarnation).toBeGreaterThan(before);
    expect(await settle(a.ref(Cart, cartAddress('c')).ask.total())).toBe(3);
  });
});

describe('message accounting', () => {
  test('every message sent to a node that is declared dead is counted as processed, dead-lettered or unknown', async () => {
    await startCluster('abc');
    const a = world.node('a');
    const c = world.node('c');
    const letters: DeadLetter[] = [];
    void (async () => {
      for await (const letter of a.system.deadLetters()) letters.push(letter);
    })();
    const ref = a.ref(Cart, cartAddress('c'));
    for (let index = 0; index < 50; index += 1) {
      ref.tell.add(1);
      await world.simulation.advance(20);
      if (index === 25) world.simulation.pause('c', 20_000);
    }
    await world.waitForEvent('a', 'dead c');
    for (let index = 0; index < 10; index += 1) ref.tell.add(1);
    await world.agree('abc', 60_000);
    await world.simulation.advance(5_000);
    const stats = [a, c].map((node) => node.system.stats());
    const sum = (key: 'sent' | 'processed' | 'deadLettered' | 'reportedUnknown'): number =>
      stats.reduce((total, each) => total + each[key], 0);
    // A message with an unknown outcome may also have been processed after its node resumed. No other message
    // is counted twice.
    const known = sum('processed') + sum('deadLettered');
    expect(known + sum('reportedUnknown')).toBeGreaterThanOrEqual(sum('sent'));
    expect(known).toBeLessThanOrEqual(sum('sent'));
    expect(new Set(letters.map((letter) => letter.reason))).toEqual(new Set(['link-lost', 'no-route']));
  });
});
