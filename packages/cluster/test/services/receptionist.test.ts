// Tests that an actor registered on one node is found on all nodes, including after node and network
// failures.

import { actor, type ActorRef, ask, type Interceptor, protocol, tell } from '@actor/core';
import { type Serializer } from '@actor/core/plugin';
import { gossip } from '@actor/gossip';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterConfig, ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const Cart = protocol('cart', { add: tell<number>(), where: ask<void, string>() });
const Order = protocol('order', { place: tell<number>() });
const cart = actor(Cart, { on: { add: () => {}, where: (ctx) => ctx.self.address } });
const order = actor(Order, { on: { place: () => {} } });

const long = protocol('x'.repeat(1_024), {});

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);

/** Returns the actors that a node finds, formatted as `a/one b/two`. */
const found = (node: string, service = 'carts'): string =>
  world
    .node(node)
    .receptionist.find(service, Cart)
    .map(({ address }) => address.replace('memory://', '').replace('.test:1', ''))
    .join(' ');

const finds = (node: string, what: string, withinMs?: number): Promise<void> =>
  world.simulation.runUntil(() => found(node) === what, {
    what: `${node} finds "${what}", not "${found(node)}"`,
    ...(withinMs === undefined ? {} : { withinMs }),
  });

function register(
  cluster: ClusterManager | undefined,
  name: string,
  service = 'carts',
): ActorRef<typeof Cart> {
  if (cluster === undefined) throw new Error('no such node');
  const ref = cluster.registerActor(cart, { name });
  cluster.receptionist.register(service, ref);
  return ref;
}

describe('a registered actor', () => {
  test('registered actors are found on every node in the same order, and can be asked', async () => {
    const [a, b] = await world.of('abc');
    register(b, 'two');
    register(a, 'one');
    for (const node of 'abc') {
      await finds(node, 'a/one b/two', 1_000);
      const refs = world.node(node).receptionist.find('carts', Cart);
      expect(await settle(Promise.all(refs.map((ref) => ref.ask.where())))).toEqual([
        'memory://a.test:1/one',
        'memory://b.test:1/two',
      ]);
    }
  });

  test('an actor registered before its node starts is found by a node that joins later', async () => {
    const a = world.make('a');
    register(a, 'one');
    expect(a.receptionist.find('carts', Cart)).toHaveLength(1);
    await settle(a.start());
    await world.start('b');
    await finds('b', 'a/one', 1_000);
  });

  test('an actor is no longer found after it stops or is deregistered', async () => {
    const [a] = await world.of('ab');
    const one = register(a, 'one');
    const two = register(a, 'two');
    await finds('b', 'a/one a/two');
    await settle(a?.system.stopActor(one) ?? Promise.reject());
    await finds('b', 'a/two', 1_000);
    a?.receptionist.deregister('carts', two);
    await finds('b', '', 1_000);
    expect(await settle(two.ask.where())).toBe('memory://a.test:1/two');
  });

  test('a found ref is bound to one incarnation of the actor, not to a later actor with the same name', async () => {
    const [a, b] = await world.of('ab');
    const one = register(a, 'one');
    await finds('b', 'a/one');
    const [before] = b?.receptionist.find('carts', Cart) ?? [];
    await settle(a?.system.stopActor(one) ?? Promise.reject());
    register(a, 'one');
    await world.simulation.advance(1_000);
    expect(found('b')).toBe('a/one');
    await expect(settle(before?.ask.where() ?? Promise.reject())).rejects.toMatchObject({
      code: 'ACTOR_TERMINATED',
    });
  });

  test('the same service name with a different protocol is a separate service', async () => {
    const [a, b] = await world.of('ab');
    register(a, 'one');
    if (a !== undefined) a.receptionist.register('carts', a.registerActor(order, { name: 'two' }));
    await finds('b', 'a/one');
    expect(b?.receptionist.find('carts', Order).map(({ path }) => path)).toEqual(['two']);
    expect(b?.receptionist.find('baskets', Cart)).toEqual([]);
  });

  test('registering an actor twice creates one registration', async () => {
    const [a] = await world.of('ab');
    const one = register(a, 'one');
    a?.receptionist.register('carts', one);
    await finds('b', 'a/one');
    a?.receptionist.deregister('carts', one);
    await finds('b', '');
  });

  test('registering a stopped actor has no effect', async () => {
    const a = await world.start('a');
    const one = a.registerActor(cart, { name: 'one' });
    await settle(a.system.stopActor(one));
    a.receptionist.register('carts', one);
    expect(found('a')).toBe('');
  });

  test('2,000 registrations reach another node within a second', async () => {
    const [a] = await world.of('ab');
    for (let count = 0; count < 2_000; count += 1) register(a, `cart-${count}`);
    await world.simulation.runUntil(() => world.node('b').receptionist.find('carts', Cart).length === 2_000, {
      what: 'b finds them all',
      withinMs: 1_000,
    });
  });
});

describe('register() throws ACTOR_CONFIG_INVALID for', () => {
  test.each([
    ['an actor of another node', 'carts', (a: ClusterManager) => a.ref(Cart, 'memory://b.test:1/one'), /own/],
    ['an entity', 'carts', (a: ClusterManager) => a.entities(Cart).get('one'), /own/],
    [
      'a ref without a protocol',
      'carts',
      (a: ClusterManager) => ({ ...refParts(a), protocolName: undefined }),
      /as\(/,
    ],
    [
      'a protocol with a very long name',
      'carts',
      (a: ClusterManager) => a.registerActor(cart, {}).as(long),
      /protocol name/,
    ],
    ['an empty service name', '', (a: ClusterManager) => a.registerActor(cart, {}), /service/],
    [
      'a service name that is too long',
      'x'.repeat(257),
      (a: ClusterManager) => a.registerActor(cart, {}),
      /256/,
    ],
  ])('%s', async (_, service, refOf, why) => {
    const [a] = await world.of('ab');
    if (a === undefined) throw new Error('no a');
    const refused = () => a.receptionist.register(service, refOf(a) as ActorRef);
    expect(refused).toThrow(expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }));
    expect(refused).toThrow(why);
  });

  const refParts = (a: ClusterManager) => {
    const { address, path, uid } = a.registerActor(cart, {});
    return { address, path, uid };
  };
});

test('find(), watch() and router() throw for an invalid service name', async () => {
  const [a] = await world.of('a');
  const lookups = [
    () => a?.receptionist.find('', Cart),
    () => a?.receptionist.watch('', Cart),
    // This is the value of a missing environment variable.
    () => a?.router(Cart, { service: undefined as never, policy: 'random' }),
  ];
  for (const lookup of lookups)
    expect(lookup).toThrow(
      expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining('service') }),
    );
});

describe('watching', () => {
  test('watch() yields one update for all registrations made in the same tick', async () => {
    const a = await world.start('a');
    const counts: number[] = [];
    const watched = (async () => {
      for await (const refs of a.receptionist.watch('carts', Cart)) counts.push(refs.length);
    })();
    const refs = Array.from({ length: 100 }, (_, at) => register(a, `cart-${at}`));
    await world.simulation.advance(1);
    for (const ref of refs.slice(1)) a.receptionist.deregister('carts', ref);
    await world.simulation.advance(1);
    expect(counts).toEqual([0, 100, 1]);
    await settle(a.stop());
    await watched;
  });

  test('watch() yields the current list, then each change, and ends when the node stops', async () => {
    const [a, b] = await world.of('ab');
    const seen: string[] = [];
    const watched = (async () => {
      for await (const refs of b?.receptionist.watch('carts', Cart) ?? [])
        seen.push(refs.map(({ path }) => path).join(' '));
    })();
    await world.simulation.advance(10);
    expect(seen).toEqual(['']);
    const one = register(a, 'one');
    register(a, 'two');
    await finds('b', 'a/one a/two');
    await settle(a?.system.stopActor(one) ?? Promise.reject());
    await finds('b', 'a/two');
    await world.simulation.advance(10);
    // Registrations made in the same tick count as one change.
    expect(seen).toEqual(['', 'one two', 'two']);
    await settle(b?.stop() ?? Promise.reject());
    await watched;
  });

  test('watch() drops the oldest lists for a slow reader, and ends when its signal aborts', async () => {
    const a = await world.start('a');
    const ending = new AbortController();
    const feed = a.receptionist.watch('carts', Cart, { bufferMax: 1, signal: ending.signal });
    for (const name of ['one', 'two', 'three']) {
      register(a, name);
      await world.simulation.advance(1);
    }
    expect(feed.missed).toBe(3);
    expect((await feed.next()).value).toHaveLength(3);
    ending.abort();
    expect(await feed.next()).toEqual({ done: true, value: undefined });
    expect(await a.receptionist.watch('carts', Cart, { signal: ending.signal }).next()).toMatchObject({
      done: true,
    });
  });
});

const modes: readonly (readonly [string, (name: string) => Partial<ClusterConfig>])[] = [
  ['heartbeats', () => ({})],
  ['gossip', () => ({ gossip: gossip() })],
  ['Raft', (name) => world.withRaft(name)],
  ['gossip and Raft', (name) => ({ gossip: gossip(), ...world.withRaft(name) })],
];

describe.each(modes)('the receptionist converges with %s', (_, mode) => {
  const own = (): Record<string, Partial<ClusterConfig>> =>
    Object.fromEntries([...'abc'].map((name) => [name, mode(name)]));

  test('all nodes find the same actors after a partition during which actors started and stopped', async () => {
    const clusters = await world.of('abc', {}, own());
    const [one, , three] = clusters.map((cluster, at) => register(cluster, `cart-${at}`));
    await finds('a', 'a/cart-0 b/cart-1 c/cart-2');
    const heal = world.network.partition(['a', 'b'], ['c']);
    await world.waitForEvent('a', 'dead c');
    await finds('a', 'a/cart-0 b/cart-1');
    if (one !== undefined) await settle(world.node('a').system.stopActor(one));
    if (three !== undefined) await settle(world.node('c').system.stopActor(three));
    register(clusters[2], 'late');
    heal();
    await world.agree('abc');
    for (const node of 'abc') await finds(node, 'b/cart-1 c/late', 10_000);
  });

  test('all nodes find the same actors after a node is killed and restarted at its address', async () => {
    const [a] = await world.of('abc', {}, own());
    register(a, 'one');
    register(world.node('b'), 'two');
    await finds('c', 'a/one b/two');
    world.crash('b');
    await world.simulation.advance(100);
    const again = await world.start('b', mode('b'));
    register(again, 'three');
    await world.agree('abc');
    for (const node of 'abc') await finds(node, 'a/one b/three', 10_000);
  });
});

test('registration changes made during a brief partition arrive after it heals', async () => {
  const [a] = await world.of('ab');
  const one = register(a, 'one');
  await finds('b', 'a/one');
  const heal = world.network.partition(['a'], ['b']);
  await settle(a?.system.stopActor(one) ?? Promise.reject());
  register(a, 'two');
  await world.simulation.advance(500);
  heal();
  await finds('b', 'a/two', 10_000);
  expect(world.eventLog('a')).not.toContain('dead b');
});

test('a node that leaves withdraws its actors from the cluster, and finds only its own', async () => {
  const [a, b] = await world.of('ab');
  register(a, 'one');
  register(b, 'two');
  await finds('a', 'a/one b/two');
  await finds('b', 'a/one b/two');
  await settle(b?.leave() ?? Promise.reject());
  expect(found('a')).toBe('a/one');
  expect(b?.receptionist.find('carts', Cart).map(({ path }) => path)).toEqual(['two']);
});

test('receptionist traffic does not appear in the application’s stats, dead letters, events or interceptors', async () => {
  const seen: unknown[] = [];
  const interceptor: Interceptor = {
    send(message, next) {
      seen.push(message);
      return next();
    },
  };
  const [a, b] = await world.of('ab', { interceptors: [interceptor] });
  const letters = b?.system.deadLetters();
  const events = b?.system.events();
  register(a, 'one');
  await finds('b', 'a/one');
  world.crash('a');
  await finds('b', '');
  expect(b?.system.stats()).toEqual({ sent: 0, processed: 0, deadLettered: 0, reportedUnknown: 0 });
  await settle(b?.stop() ?? Promise.reject());
  expect(await letters?.next()).toMatchObject({ done: true });
  expect(await events?.next()).toMatchObject({ done: true });
  expect(seen).toEqual([]);
});

test('the receptionist finds remote actors when the nodes use a custom serializer', async () => {
  const serializer: Serializer = {
    name: 'json',
    encode: (value) => new TextEncoder().encode(JSON.stringify(value)),
    decode: (bytes) => JSON.parse(new TextDecoder().decode(bytes)) as unknown,
  };
  const [a] = await world.of('ab', { serializer });
  register(a, 'one');
  await finds('b', 'a/one');
});
