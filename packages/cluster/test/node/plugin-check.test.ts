// Tests that a plugin with a missing method is reported at startup, with the name of the method.

import { ask, type ConsensusEvent, durable, FeedSource, memoryStateStore, protocol } from '@actor/core';
import { type ConsensusFactory, pluginHost } from '@actor/core/plugin';
import { memoryStorage, raft } from '@actor/raft';
import { memory } from '@actor/transport-memory';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ClusterConfig, ClusterManager, heartbeats } from '../../src/index.ts';
import { LogRecorder, Registry, World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

/** Wraps a plugin factory so that the given members of its plugin are replaced. */
const overriding =
  <C, P extends object>(factory: (context: C) => P, overrides: object) =>
  (context: C): P =>
    new Proxy(factory(context), {
      get(plugin, name) {
        const value: unknown = Reflect.get(name in overrides ? overrides : plugin, name);
        return typeof value === 'function' ? value.bind(plugin) : value;
      },
    });

const plugins = {
  transport: (overrides: object) => ({ transport: overriding(memory({ fabric: world.fabric }), overrides) }),
  discovery: (overrides: object) => ({ discovery: overriding(new Registry().factory, overrides) }),
  gossip: (overrides: object) => ({ gossip: overriding(heartbeats(), overrides) }),
  consensus: (overrides: object) => ({
    consensus: overriding(raft({ storage: memoryStorage() }), overrides),
  }),
  storage: (overrides: object) => ({ consensus: raft({ storage: overriding(memoryStorage(), overrides) }) }),
} satisfies Record<string, (overrides: object) => Partial<ClusterConfig>>;

const singleNode = { joinAddresses: [], bootstrapExpect: 1 };
const counter = durable(protocol('counter', { add: ask<void, number>() }), {
  state: () => ({ count: 0 }),
  on: { add: (ctx) => (ctx.state.count += 1) },
});

test.each([
  ['transport', 'onLink'],
  ['transport', 'supports'],
  ['discovery', 'discover'],
  ['gossip', 'members'],
  ['consensus', 'events'],
  ['consensus', 'guarantees'],
  ['storage', 'append'],
] as const)('a %s plugin without %s makes start() fail and releases the address', async (option, name) => {
  await expect(
    world.start('a', { ...singleNode, ...plugins[option]({ [name]: undefined }) }),
  ).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    message: expect.stringContaining(`${option} lacks ${name}`),
    details: { path: option, missing: [name] },
  });
  expect(world.node('a').status()).toBe('failed');
  expect((await world.start('b', { ...singleNode, host: 'a.test' })).status()).toBe('running');
});

test('entities() rejects a state store that has no load() method', async () => {
  const store = overriding(memoryStateStore(), { load: undefined });
  expect(() => world.make('a').entities(counter, { store, stateLoss: 'accepted' })).toThrow(
    'store lacks load() of the StateStore interface.',
  );
});

test('pluginHost() names every method that the transport lacks', () => {
  const transport = overriding(memory(), { send: undefined, receive: 1 });
  expect(() => pluginHost({ nodeId: 'a', clusterName: 'shop', transport })).toThrow(
    'transport lacks send(), receive() of the Transport interface.',
  );
});

test('an object with the six basic methods is rejected as a transport, with the name of the wrapper', () => {
  const transport = { start() {}, stop() {}, send() {}, receive() {}, broadcast() {}, address: () => 'a:1' };
  expect(
    () => new ClusterManager({ clusterName: 'shop', nodeName: 'a', transport: transport as never }),
  ).toThrow('pass basicTransport(() => object)');
});

test.each([() => undefined, async () => ({})])(
  'a plugin factory that returns nothing or a promise is rejected with an explanation',
  (transport) => {
    expect(() => pluginHost({ nodeId: 'a', clusterName: 'shop', transport: transport as never })).toThrow(
      'its factory must return the plugin, and must not be async',
    );
  },
);

test('a node runs with plugins that lack only non-essential methods', async () => {
  const log = new LogRecorder();
  const storage = overriding(memoryStorage(), { term: undefined });
  const a = await world.start('a', {
    ...singleNode,
    logger: log.logger,
    ...plugins.transport({ broadcast: undefined, [Symbol.asyncDispose]: undefined }),
    ...plugins.discovery({ watch: undefined, deregister: undefined }),
    consensus: overriding(raft({ storage }), { addNode: undefined, removeNode: undefined }),
  });
  const counters = a.entities(counter, { store: memoryStateStore(), stateLoss: 'accepted' });
  expect(await world.simulation.settle(counters.get('x').ask.add())).toBe(1);
  expect(log.at('warn').filter((line) => line.includes('lacks'))).toEqual([
    expect.stringContaining('discovery lacks deregister()'),
  ]);
});

describe('health()', () => {
  /** Returns a consensus whose events and leader the test controls. */
  const scriptedConsensus = (events: FeedSource<ConsensusEvent>, more: object): ConsensusFactory =>
    overriding(raft({ storage: memoryStorage() }), {
      events: () => events.open(),
      isSettled: undefined,
      ...more,
    });
  const noLeader = expect.stringContaining('The consensus has not reported a leader');

  test('health() reports a missing leader before the first election, and again after a long time without a leader', async () => {
    const events = new FeedSource<ConsensusEvent>();
    const a = await world.start('a', {
      ...singleNode,
      consensus: scriptedConsensus(events, { leader: () => undefined }),
    });
    expect(a.health()).toEqual({ live: true, ready: false, reasons: [noLeader] });
    events.publish({ kind: 'leader-changed', leader: 'b', term: 1 });
    events.publish({ kind: 'leader-changed', leader: undefined, term: 2 });
    await world.simulation.advance(1_000);
    expect(a.health().ready).toBe(true);
    await world.simulation.advance(5_000);
    expect(a.health().reasons).toEqual([noLeader]);
  });

  test('health() reports a missing leader after leaderTimeoutMs, even if the consensus claims to be settled', async () => {
    const consensus = scriptedConsensus(new FeedSource(), { leader: () => undefined, isSettled: true });
    const a = await world.start('a', { ...singleNode, consensus });
    await world.simulation.advance(5_001);
    expect(a.health().reasons).toEqual([noLeader]);
  });

  test('health() reports a consensus plugin that has a leader but never emitted leader-changed', async () => {
    const a = await world.start('a', {
      ...singleNode,
      consensus: scriptedConsensus(new FeedSource(), { leader: () => 'a' }),
    });
    await world.simulation.advance(5_001);
    expect(a.health().reasons).toEqual([
      expect.stringContaining('has not reported it with a leader-changed event'),
    ]);
  });
});
