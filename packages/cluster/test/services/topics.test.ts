// Tests that a published value reaches every subscriber on every node once and in order, or is reported as
// lost.

import { type DeadLetter, type Feed, type StandardSchema, topic } from '@actor/core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const prices = topic<number>('prices');

/** Returns an array that collects the feed's values as they arrive. */
function collect<T>(feed: Feed<T> | undefined): T[] {
  const values: T[] = [];
  void (async () => {
    for await (const value of feed ?? []) values.push(value);
  })();
  return values;
}

const { advance } = simulatedTime(() => world.simulation);
const sent = (cluster: ClusterManager | undefined): number | undefined => cluster?.system.stats().sent;

describe('a published value', () => {
  test('a published value reaches every local and remote subscriber once and in order', async () => {
    const clusters = await world.of('abc');
    const [a, b, c] = clusters;
    const seen = [a, b, b].map((cluster) => collect(cluster?.subscribe(prices)));
    await advance(100);
    for (let price = 0; price < 50; price += 1) {
      expect(a?.publish(prices, price)).toBe('accepted');
      expect(c?.publish(prices, price + 1_000)).toBe('accepted');
    }
    await advance(100);
    for (const values of seen) {
      expect(values).toHaveLength(100);
      expect(values.filter((value) => value < 1_000)).toEqual([...Array(50).keys()]);
      expect(values.filter((value) => value >= 1_000).map((value) => value - 1_000)).toEqual([
        ...Array(50).keys(),
      ]);
    }
    // The publisher sends one message per subscribing node, however many subscribers that node has.
    expect(sent(a)).toBe(100);
  });

  test('publishing to a topic without subscribers returns no-route and creates no dead letter', async () => {
    const [a, b] = await world.of('ab');
    const feed = b?.subscribe(prices);
    await advance(100);
    expect(a?.publish(prices, 1)).toBe('accepted');
    await feed?.return?.();
    await advance(100);
    expect(a?.publish(prices, 2)).toBe('no-route');
    await advance(100);
    expect(a?.system.stats()).toEqual({ sent: 1, processed: 0, deadLettered: 0, reportedUnknown: 0 });
    expect(b?.system.stats()).toMatchObject({ processed: 1, deadLettered: 0 });
  });

  test('a local subscriber gets the same copy as a remote one', async () => {
    const [a, b] = await world.of('ab');
    const carts = topic<unknown>('carts');
    const [here, there] = [a, b].map((cluster) => collect(cluster?.subscribe(carts)));
    await advance(100);
    const value = { items: ['pen'], link: new URL('https://shop.test/') };
    a?.publish(carts, value);
    value.items.push('ink');
    await advance(100);
    expect(here).toStrictEqual([{ items: ['pen'], link: 'https://shop.test/' }]);
    expect(there).toStrictEqual(here);
  });

  test('an unserializable value reaches no subscriber, and is a dead letter for remote ones', async () => {
    const [a, b] = await world.of('ab');
    const tasks = topic<() => number>('tasks');
    const [here, there] = [a, b].map((cluster) => collect(cluster?.subscribe(tasks)));
    const letters = collect<DeadLetter>(a?.system.deadLetters());
    await advance(100);
    expect(a?.publish(tasks, () => 1)).not.toBe('accepted');
    await advance(100);
    expect([here?.length, there?.length]).toEqual([0, 0]);
    expect(letters.map(({ reason }) => reason)).toEqual(['not-serializable']);
  });

  test('the subscribing node validates both local and remote values against its schema', async () => {
    const schema: StandardSchema<number> = {
      '~standard': {
        version: 1,
        vendor: 'test',
        validate: (value) =>
          typeof value === 'number' ? { value } : { issues: [{ message: 'expected a number' }] },
      },
    };
    const [a, b] = await world.of('ab');
    const seen = collect(b?.subscribe(topic('prices', schema)));
    const letters = collect<DeadLetter>(b?.system.deadLetters());
    await advance(100);
    for (const node of [a, b]) {
      node?.publish(topic<unknown>('prices'), 'free');
      node?.publish(prices, 3);
    }
    await advance(100);
    expect(seen).toEqual([3, 3]);
    const refused = { reason: 'payload-invalid', message: { payload: { value: 'free' } } };
    expect(letters).toMatchObject([refused, refused]);
  });
});

describe('a subscription', () => {
  test('a slow subscriber loses the oldest values, and missed counts them', async () => {
    const a = await world.start('a');
    const feed = a.subscribe(prices, { bufferMax: 2 });
    for (let price = 1; price <= 5; price += 1) a.publish(prices, price);
    await advance(100);
    expect(feed.missed).toBe(3);
    expect((await feed.next()).value).toBe(4);
  });

  test('when the node’s mailbox overflows, the newest value arrives and the dropped ones are dead letters', async () => {
    const a = await world.start('a');
    const feed = a.subscribe(prices, { bufferMax: 1 });
    for (let price = 1; price <= 10_050; price += 1) a.publish(prices, price);
    await advance(100);
    expect((await feed.next()).value).toBe(10_050);
    expect(a.system.stats()).toMatchObject({ processed: 10_000, deadLettered: 50 });
  });

  test('a subscription with invalid options or an aborted signal leaves no registration', async () => {
    const a = await world.start('a');
    expect(() => a.subscribe(prices, { bufferMax: 0 })).toThrow(/bufferMax/);
    expect(await a.subscribe(prices, { signal: AbortSignal.abort() }).next()).toMatchObject({ done: true });
    expect(a.publish(prices, 1)).toBe('no-route');
  });

  test('a subscription ends when its signal aborts or its node stops, without affecting the others', async () => {
    const [a, b] = await world.of('ab');
    const ending = new AbortController();
    const first = b?.subscribe(prices, { signal: ending.signal });
    const second = b?.subscribe(prices);
    await advance(100);
    ending.abort();
    expect(await first?.next()).toMatchObject({ done: true });
    expect(a?.publish(prices, 1)).toBe('accepted');
    await advance(100);
    expect((await second?.next())?.value).toBe(1);
    await world.simulation.settle(b?.stop() ?? Promise.reject());
    expect(await second?.next()).toMatchObject({ done: true });
    expect(await b?.subscribe(prices).next()).toMatchObject({ done: true });
    expect(a?.publish(prices, 2)).toBe('no-route');
  });

  test('a subscription receives remote values again after a partition heals', async () => {
    const [a, b] = await world.of('ab');
    const seen = collect(b?.subscribe(prices));
    await advance(100);
    a?.publish(prices, 1);
    await advance(100);
    const heal = world.network.partition(['a'], ['b']);
    await world.waitForEvent('a', 'dead b');
    expect(a?.publish(prices, 2)).toBe('no-route');
    heal();
    await world.agree('ab');
    await advance(1_000);
    expect(a?.publish(prices, 3)).toBe('accepted');
    await advance(100);
    expect(seen).toEqual([1, 3]);
  });
});
