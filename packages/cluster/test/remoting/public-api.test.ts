// Pins the public names that applications depend on, apart from those of the consensus and gossip plugins.

import { afterEach, beforeEach, describe, expect, expectTypeOf, test } from 'vitest';
import {
  actor,
  ActorSystem,
  ask,
  message,
  protocol,
  reliable,
  silentLogger,
  tell,
  topic,
  type ActorRef,
  type Member,
  type NodeId,
} from '@actor/core';
import { type TransportFactory } from '@actor/core/plugin';
import { staticDiscovery } from '@actor/discovery-static';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import * as api from '../../src/index.ts';
import {
  ClusterManager,
  type ClusterConfig,
  type ClusterEvent,
  type ClusterStatus,
  type EntitiesOf,
  type EntityHandle,
  type NodeRole,
} from '../../src/index.ts';
import { World } from '../world.ts';

const Cart = protocol('cart', {
  add: tell<{ sku: string; qty: number }>(),
  total: ask<void, number>(),
});
const cart = actor(Cart, {
  state: (args: { currency: string }) => ({ lines: new Map<string, number>(), currency: args.currency }),
  on: {
    add: (ctx, { sku, qty }) => void ctx.state.lines.set(sku, qty),
    total: (ctx) => [...ctx.state.lines.values()].reduce((sum, each) => sum + each, 0),
  },
});

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

/**
 * Returns the options that a node needs to run in the simulation. The rest of each config is what an
 * application would write.
 */
function simulationOptions(name: string): Pick<ClusterConfig, 'transport' | 'runtime' | 'logger'> {
  const { transport, runtime, logger } = world.config(name);
  return { transport, ...(runtime && { runtime }), ...(logger && { logger }) };
}

test('the public API covers creating, starting, joining, using, observing, leaving and stopping a cluster', async () => {
  const { settle } = simulatedTime(() => world.simulation);
  const first = await world.start('node-2', { host: '127.0.0.1', port: 8082, joinAddresses: [] });
  first.registerActor(cart, { name: 'cart', args: { currency: 'EUR' } });

  const cluster = new ClusterManager({
    clusterName: 'test',
    nodeName: 'node-1',
    host: '127.0.0.1',
    port: 8081,
    ...simulationOptions('node-1'),
    discovery: staticDiscovery(['127.0.0.1:8082']),
    metadata: { zone: 'a' },
  });
  const controller = new AbortController();
  const seen: string[] = [];
  const watching = (async () => {
    for await (const event of cluster.events({ signal: controller.signal })) {
      seen.push(event.kind === 'status-changed' ? event.status : event.kind);
    }
  })();

  expect(cluster.status()).toBe('initializing');
  const started = cluster.start();
  await settle(started);
  expect(cluster.status()).toBe('running');
  await settle(cluster.join(['127.0.0.1:8082']));

  const own = cluster.registerActor(cart, { name: 'cart', args: { currency: 'EUR' } });
  expectTypeOf(own).toEqualTypeOf<ActorRef<typeof Cart>>();
  expect(own.address).toBe('memory://127.0.0.1:8081/cart');
  const other = cluster.ref(Cart, 'memory://127.0.0.1:8082/cart');
  expect(other.tell.add({ sku: 'book', qty: 1 })).toBe('accepted');
  expect(
    await settle(cluster.send('memory://127.0.0.1:8082/cart', message('add', { sku: 'pen', qty: 2 }))),
  ).toBe('accepted');
  expect(await settle(other.ask.total())).toBe(3);

  expect(cluster.members().map(({ nodeId, status, metadata }) => [nodeId, status, metadata])).toEqual([
    ['node-1', 'alive', { zone: 'a' }],
    ['node-2', 'alive', {}],
  ]);
  expect(cluster.leader()).toBeUndefined();
  expect(cluster.role()).toBe('follower');
  expect(cluster.system.name).toBe('node-1');

  await settle(cluster.leave());
  expect(cluster.status()).toBe('leaving');
  await settle(cluster.stop());
  expect(cluster.status()).toBe('stopped');
  controller.abort();
  await watching;
  expect(seen).toEqual(['joining', 'member-up', 'running', 'leaving', 'stopped']);
});

test('the public API covers topics, the receptionist and routers', async () => {
  const cluster = await world.start('a');
  const ref = cluster.registerActor(cart, { name: 'cart', args: { currency: 'EUR' } });
  const prices = topic<{ cents: number }>('prices');
  const feed = cluster.subscribe(prices, { signal: new AbortController().signal });
  expect(cluster.publish(prices, { cents: 3 })).toBe('accepted');
  await world.simulation.advance(1);
  for await (const value of feed) {
    expectTypeOf(value).toEqualTypeOf<{ cents: number }>();
    expect(value).toEqual({ cents: 3 });
    break;
  }
  cluster.receptionist.register('carts', ref);
  for await (const refs of cluster.receptionist.watch('carts', Cart)) {
    expectTypeOf(refs).toEqualTypeOf<readonly ActorRef<typeof Cart>[]>();
    expect(refs.map(({ address }) => address)).toEqual([ref.address]);
    break;
  }
  const carts = cluster.router(Cart, { service: 'carts', policy: 'least-load' });
  expectTypeOf(carts).toEqualTypeOf<ActorRef<typeof Cart>>();
  expect(carts.tell.add({ sku: 'pen', qty: 2 })).toBe('accepted');
  expect(await world.simulation.settle(carts.ask.total())).toBe(2);
  // @ts-expect-error A topic takes values of its own type.
  cluster.publish(prices, { cents: 'three' });
});

test('code that only sends to entities can be tested without a cluster', async () => {
  const system = new ActorSystem({ name: 'test', logger: silentLogger });
  const one = system.spawn(cart, { args: { currency: 'EUR' } });
  const carts: EntityHandle<typeof Cart> = { get: () => one };
  expectTypeOf<EntitiesOf<typeof Cart>>().toExtend<typeof carts>();
  carts.get('ada').tell.add({ sku: 'pen', qty: 2 });
  expect(await carts.get('ada').ask.total()).toBe(2);
  await system.stop();
});

test('the public API covers singletons, reliable sends and locks', async () => {
  const { simulation } = world;
  const cluster = await world.start('a', { joinAddresses: [], ...world.withRaft('a') });
  const only = cluster.singleton(cart, { name: 'cron', args: { currency: 'EUR' } });
  expectTypeOf(only).toEqualTypeOf<ActorRef<typeof Cart>>();
  expect(await simulation.settle(cluster.singleton(Cart, { name: 'cron' }).ask.total())).toBe(0);
  await simulation.settle(reliable(only).tell.add({ sku: 'ink', qty: 1 }, { key: 'order-7' }));
  const { signal } = new AbortController();
  const lock = await simulation.settle(cluster.lock('nightly', { signal }));
  expect(lock.token).toBeGreaterThan(0);
  await simulation.settle(lock[Symbol.asyncDispose]());
  expect(lock.isHeld).toBe(false);
});

test('`await using` stops a cluster at the end of its scope', async () => {
  const scope = async (): Promise<ClusterManager> => {
    await using cluster = new ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      ...simulationOptions('a'),
    });
    await cluster.start();
    expect(cluster.status()).toBe('running');
    return cluster;
  };
  const cluster = await world.simulation.settle(scope());
  expect(cluster.status()).toBe('stopped');
});

test('the constructor rejects an invalid config and lists all its errors', () => {
  const invalid = {
    clusterName: '',
    port: -1,
    transport: 'tcp',
    retryDelayMs: 0,
  } as unknown as ClusterConfig;
  expect(() => new ClusterManager(invalid)).toThrow(
    expect.objectContaining({
      code: 'ACTOR_CONFIG_INVALID',
      retryable: false,
      outcome: 'none',
      message: expect.stringMatching(/nodeName is missing.*clusterName.*port.*transport.*retryDelayMs/s),
      details: expect.objectContaining({ faults: expect.objectContaining({ length: 5 }) }),
    }),
  );
});

describe('public names', () => {
  test('the package exports exactly the expected runtime names', () => {
    expect(Object.keys(api).toSorted()).toEqual([
      'ClusterManager',
      'HeartbeatMembership',
      'ReplicatedState',
      'defaultConfig',
      'defaultRemotingLimits',
      'defineApp',
      'describeRecovery',
      'heartbeats',
      'msgpack',
      'replicatedState',
    ]);
  });

  test('the node statuses, roles and message types have the expected names', () => {
    expectTypeOf<ClusterStatus>().toEqualTypeOf<
      'initializing' | 'joining' | 'running' | 'leaving' | 'stopped' | 'failed'
    >();
    expectTypeOf<NodeRole>().toEqualTypeOf<'follower' | 'candidate' | 'leader' | 'observer'>();
  });

  test('the accessors and events of a cluster have the expected types', () => {
    expectTypeOf<ReturnType<ClusterManager['members']>>().toEqualTypeOf<readonly Member[]>();
    expectTypeOf<ReturnType<ClusterManager['leader']>>().toEqualTypeOf<NodeId | undefined>();
    expectTypeOf<ReturnType<ClusterManager['status']>>().toEqualTypeOf<ClusterStatus>();
    expectTypeOf<ReturnType<ClusterManager['role']>>().toEqualTypeOf<NodeRole>();
    expectTypeOf<ClusterEvent['kind']>().toEqualTypeOf<
      | 'member-up'
      | 'member-suspect'
      | 'member-reachable'
      | 'member-updated'
      | 'member-left'
      | 'member-dead'
      | 'declared-dead'
      | 'leader-changed'
      | 'quorum-lost'
      | 'status-changed'
    >();
  });

  test('the required options and the options with defaults have the expected names', () => {
    expectTypeOf<Pick<ClusterConfig, 'clusterName' | 'nodeName' | 'transport'>>().toEqualTypeOf<{
      readonly clusterName: string;
      readonly nodeName: string;
      readonly transport: TransportFactory;
    }>();
    const defaults = Object.getOwnPropertyNames(api.defaultConfig()).toSorted();
    expect(defaults).toEqual([
      'appVersion',
      'askTimeoutMs',
      'discoveryIntervalMs',
      'electionTimeoutMs',
      'heartbeatIntervalMs',
      'host',
      'interceptors',
      'joinAddresses',
      'leaderTimeoutMs',
      'leaseMs',
      'maxRetries',
      'metadata',
      'port',
      'remoting',
      'retryDelayMs',
      'stallTimeoutMs',
      'suspectTimeoutMs',
    ]);
  });
});
