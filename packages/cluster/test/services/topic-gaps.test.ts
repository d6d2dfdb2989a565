// Tests the delivery guarantee of topics: a value published after `ready` is delivered, counted in `missed`,
// or followed by a gap.

import { type StandardSchema, topic, type Topic } from '@actor/core';
import { gossip } from '@actor/gossip';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const prices = topic<unknown>('prices');
const { advance } = simulatedTime(() => world.simulation);
const publish = (node: string, value: unknown) => world.node(node).publish(prices, value);

function subscribe(cluster: ClusterManager, of: Topic<unknown> = prices) {
  const seen = { values: [] as unknown[], reports: 0, isReady: false };
  const feed = cluster.subscribe(of, { onGap: () => (seen.reports += 1) });
  void feed.ready.then(() => (seen.isReady = true));
  void (async () => {
    for await (const value of feed) seen.values.push(value);
  })();
  return Object.assign(seen, { feed });
}

async function ready(node: string, of?: Topic<unknown>) {
  const seen = subscribe(world.node(node), of);
  await world.simulation.settle(seen.feed.ready);
  return seen;
}

const schemaOf = (transform: (value: number) => number): StandardSchema<unknown> => ({
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) =>
      typeof value === 'number' ? { value: transform(value) } : { issues: [{ message: 'not a number' }] },
  },
});

describe('ready', () => {
  test('ready resolves once every member delivers to the subscription, also after resubscribing', async () => {
    await world.of('abc');
    for (const round of [1, 2, 3]) {
      const abandoned = world.node('a').subscribe(prices);
      await advance(0);
      await abandoned.return?.();
      const seen = await ready('a');
      expect([publish('b', round), publish('c', round)]).toEqual(['accepted', 'accepted']);
      await advance(100);
      expect(seen).toMatchObject({ values: [round, round], reports: 0 });
      await seen.feed.return?.();
    }
  });

  test('a subscription becomes ready even if a member is unreachable, and warns that values may have been missed', async () => {
    await world.of('ab');
    const heal = world.network.oneWay(['a'], ['b']);
    const seen = subscribe(world.node('a'));
    await advance(1_900);
    expect(seen.isReady).toBe(false);
    await advance(200);
    expect(seen).toMatchObject({ isReady: true, reports: 1 });
    expect(publish('b', 1)).toBe('no-route');
    heal();
    await world.simulation.runUntil(() => publish('b', 2) === 'accepted', { what: 'b knows' });
    const { gaps } = seen.feed;
    await advance(100);
    expect(seen.feed.gaps).toBe(gaps + 1);
  });

  test('ready resolves if the subscription ends before all members have confirmed it', async () => {
    await world.of('ab');
    world.network.partition(['a'], ['b']);
    const seen = subscribe(world.node('a'));
    await seen.feed.return?.();
    await advance(1);
    expect(seen.isReady).toBe(true);
    world.network.heal();
  });
});

describe('gaps are reported without waiting for a later value', () => {
  test('a subscriber is notified of a gap when a member crashes', async () => {
    await world.of('ab');
    const seen = await ready('a');
    publish('b', 1);
    world.crash('b');
    await world.waitForEvent('a', 'dead b');
    await advance(1_000);
    expect(seen.reports).toBeGreaterThan(0);
  });

  test.each(['a', 'b'])(
    'a subscriber on node %s is notified of a gap during a partition, and again when it heals',
    async (node) => {
      await world.of('ab');
      const other = node === 'a' ? 'b' : 'a';
      const seen = await ready(node);
      const heal = world.network.partition(['a'], ['b']);
      await world.waitForEvent('a', 'dead b');
      await world.waitForEvent('b', 'dead a');
      await advance(2_000);
      expect(seen.reports).toBeGreaterThan(0);
      heal();
      let reportsAtLastLoss = 0;
      const isDelivered = (): boolean => {
        if (publish(other, 1) === 'accepted') return true;
        reportsAtLastLoss = seen.reports;
        return false;
      };
      await world.simulation.runUntil(isDelivered, { what: 'the subscription is known', withinMs: 120_000 });
      await advance(1_100);
      expect(seen.reports).toBeGreaterThan(reportsAtLastLoss);
    },
  );

  test('gaps are reported repeatedly while an unreachable node stays a member, also to later subscribers', async () => {
    await world.of('abc', { gossip: gossip() });
    await ready('a');
    world.network.partition(['a'], ['b']);
    await advance(10_000);
    const later = await ready('a');
    publish('b', 1);
    await advance(30_000);
    expect([world.view('a'), later.values, later.reports]).toEqual(['abc', [], 1]);
    world.network.heal();
  });

  test('when a member joins, subscribers are warned of missed values only if that member has published before', async () => {
    await world.start('a');
    const seen = await ready('a');
    await world.start('b');
    await advance(2_000);
    expect(seen.reports).toBe(0);
    world.make('c');
    expect(publish('c', 1)).toBe('no-route');
    await world.simulation.settle(world.node('c').start());
    await advance(2_000);
    expect(seen.reports).toBe(1);
  });

  test('a full send queue on the publisher causes a gap in that topic only', async () => {
    await world.of('ab', { remoting: { windowMaxBytes: 65_536 } });
    const [seen, other] = [await ready('a'), await ready('a', topic('other'))];
    while (publish('b', 'x'.repeat(10_000)) === 'accepted');
    await advance(100);
    expect([seen.reports, seen.feed.gaps, other.reports]).toEqual([1, 1, 0]);
  });

  test('a subscriber learns that it missed an unserializable value, even if the connection is reset', async () => {
    await world.of('ab');
    const seen = await ready('a');
    const heal = world.network.oneWay(['b'], ['a']);
    publish('b', () => {});
    await advance(100);
    world.network.reset('a', 'b');
    heal();
    await advance(1_000);
    expect(seen.reports).toBe(1);
  });

  test('a value that the receiving node cannot decode causes a gap', async () => {
    await world.of('ab', {}, { a: { remoting: { depthMax: 4 } } });
    const seen = await ready('a');
    expect(publish('b', [[[[[[1]]]]]])).toBe('accepted');
    await advance(100);
    expect(seen).toMatchObject({ values: [], reports: 1 });
  });

  test('every topic reports a gap when many topics lose values at the same time', async () => {
    await world.of('ab');
    const topics = Array.from({ length: 20 }, (_, at) => topic<unknown>(`topic-${at}`));
    const all = topics.map((one) => subscribe(world.node('a'), one));
    await advance(100);
    for (const one of topics) world.node('b').publish(one, () => {});
    await advance(100);
    expect(all.filter(({ reports }) => reports === 0)).toEqual([]);
  });
});

test('a connection that drops and reconnects loses no values and causes no gap', async () => {
  await world.of('ab');
  const seen = await ready('a');
  publish('b', 1);
  world.network.reset('a', 'b');
  publish('b', 2);
  await advance(10_000);
  expect(seen).toMatchObject({ values: [1, 2], reports: 0 });
});

describe('a member that stops gracefully', () => {
  const stop = (node: string) => world.simulation.settle(world.node(node).stop());

  test.each([
    ['heartbeats', {}],
    ['gossip', { gossip: gossip() }],
  ])('a graceful stop causes no gap if the member’s values have arrived, with %s', async (_, config) => {
    await world.of('abc', config);
    const seen = await ready('a');
    publish('b', 1);
    await stop('b');
    await stop('c');
    await world.agree('a');
    await advance(5_000);
    expect(seen).toMatchObject({ values: [1], reports: 0 });
  });

  test('a graceful stop causes a gap if a value is still in flight', async () => {
    await world.of('abc');
    const seen = await ready('a');
    world.network.oneWay(['b'], ['a']);
    publish('b', 1);
    await stop('b');
    await world.agree('ac');
    await advance(1_000);
    expect([seen.values, seen.reports > 0]).toEqual([[], true]);
  });

  test('a graceful stop causes a gap if a value has not been acknowledged', async () => {
    await world.of('ab');
    const seen = await ready('a');
    world.network.oneWay(['a'], ['b']);
    publish('b', 1);
    void world.node('b').stop({ deadlineMs: 1_000 });
    await world.waitForEvent('a', 'left b');
    await advance(1);
    expect(seen.reports).toBe(1);
  });

  test('subscribers are warned of missed values if a member publishes while it is shutting down', async () => {
    await world.of('ab');
    const seen = await ready('a');
    world.network.set({ delayMinMs: 50, delayMeanMs: 50 });
    const stopped = world.node('b').stop();
    await advance(20);
    expect(publish('b', 1)).toBe('accepted');
    await world.simulation.settle(stopped);
    await advance(1_000);
    expect(seen.reports).toBe(1);
  });

  test('a subscriber is warned of missed values if a member stops before it has confirmed the subscription', async () => {
    await world.of('ab');
    await ready('a', topic('other'));
    world.network.oneWay(['a'], ['b']);
    const seen = await ready('a');
    await advance(1);
    const { gaps } = seen.feed;
    expect(publish('b', 1)).toBe('no-route');
    void world.node('b').stop();
    await world.waitForEvent('a', 'left b');
    await advance(1);
    expect(seen.feed.gaps).toBe(gaps + 1);
  });
});

test('an interceptor that throws causes a gap, and never ends the subscriptions of the node', async () => {
  let isRefusing = true;
  const handle = (_: unknown, next: () => unknown): unknown => {
    if (isRefusing) throw new Error('not signed in');
    return next();
  };
  await world.start('a', { interceptors: [{ handle }] });
  const seen = await ready('a');
  publish('a', 0);
  await advance(100);
  expect.soft(seen.reports).toBe(1);
  for (let price = 1; price <= 20; price += 1) publish('a', price);
  await advance(60_000);
  isRefusing = false;
  publish('a', 21);
  await advance(100);
  expect(seen.values).toEqual([21]);
});

describe('missed values', () => {
  test('values that are dropped because a buffer is full count as missed and trigger onGap', async () => {
    const a = await world.start('a');
    let reports = 0;
    const feed = a.subscribe(prices, { bufferMax: 1, onGap: () => (reports += 1) });
    for (let price = 1; price <= 10_050; price += 1) publish('a', price);
    await advance(100);
    expect([feed.missed, feed.gaps, reports]).toEqual([10_049, 0, 1]);
  });

  test('a remote value that fails the schema counts as missed and calls onGap', async () => {
    await world.of('ab');
    const seen = await ready('a', topic('prices', schemaOf(Math.abs)));
    publish('b', 'free');
    await advance(100);
    expect([seen.feed.missed, seen.reports]).toEqual([1, 1]);
  });
});

describe('onGap', () => {
  test('onGap is called at most once per second, and again after the last loss', async () => {
    await world.start('a');
    const seen = await ready('a', topic('prices', schemaOf(Math.abs)));
    for (let count = 0; count < 5; count += 1) {
      publish('a', 'free');
      await advance(100);
    }
    expect(seen.reports).toBe(1);
    await advance(5_000);
    expect(seen.reports).toBe(2);
  });

  test('onGap must be a function, and an error that it throws is logged', async () => {
    const log = new LogRecorder();
    const a = await world.start('a', { logger: log.logger });
    expect(() => a.subscribe(prices, { onGap: 1 as never })).toThrow('onGap must be a function');
    a.subscribe(prices, { bufferMax: 1, onGap: () => Promise.reject(new Error('failed')) });
    for (const price of [1, 2]) publish('a', price);
    await advance(100);
    expect(log.at('error')).toEqual(['the onGap callback of a subscription threw']);
  });
});

test('each subscriber of a node gets the output of its own schema', async () => {
  const a = await world.start('a');
  const schemas = [schemaOf((value) => value * 2), schemaOf((value) => value * 3), undefined];
  const all = schemas.map((schema) => subscribe(a, topic('prices', schema)));
  publish('a', 1);
  await advance(100);
  expect(all.map(({ values }) => values)).toEqual([[2], [3], [1]]);
});
