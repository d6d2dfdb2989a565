import { expect, test } from 'vitest';
import {
  actor,
  ask,
  live,
  protocol,
  refuse,
  resume,
  tell,
  view,
  type Labels,
  type Metrics,
} from '../src/index.ts';
import { noMetrics } from '../src/plugin/index.ts';
import { TestSystem } from './test-system.ts';

/** A metrics back end that records every series. */
class Recorder implements Metrics {
  readonly series = new Map<string, number>();
  readonly #updates = new Set<() => void>();

  #write(name: string, labels: Labels | undefined, write: (before: number) => number): void {
    const key = `${name} ${Object.values(labels ?? {}).join(' ')}`.trim();
    this.series.set(key, write(this.series.get(key) ?? 0));
  }

  counter(name: string) {
    return {
      add: (amount = 1, labels?: Labels) => this.#write(name, labels, (before) => before + amount),
    };
  }

  gauge(name: string) {
    return { set: (value: number, labels?: Labels) => this.#write(name, labels, () => value) };
  }

  histogram(name: string) {
    const recordMany = (value: number, times: number, labels?: Labels): void => {
      this.#write(`${name}_count`, labels, (before) => before + times);
      this.#write(`${name}_sum`, labels, (before) => before + value * times);
    };
    return { record: (value: number, labels?: Labels) => recordMany(value, 1, labels), recordMany };
  }

  beforeRead(update: () => void) {
    this.#updates.add(update);
    return () => this.#updates.delete(update);
  }

  read(prefix: string): Record<string, number> {
    for (const update of this.#updates) update();
    return Object.fromEntries([...this.series].filter(([key]) => key.startsWith(prefix)));
  }
}

const Shop = protocol('shop', {
  sell: tell<void>(),
  crash: tell<void>(),
  bid: ask<number, number, { tooLow: void }>(),
});

function openShop(metrics: Metrics) {
  const world = new TestSystem({ metrics });
  const shop = actor(Shop, {
    supervise: resume(),
    on: {
      sell() {},
      crash() {
        throw new Error('no');
      },
      async bid(_ctx, amount) {
        if (amount === 0) throw refuse(Shop, 'tooLow');
        await world.sleep(amount);
        return amount;
      },
    },
  });
  return { world, shop };
}

test('every handled message is counted with its outcome', async () => {
  const metrics = new Recorder();
  const { world, shop } = openShop(metrics);
  const ref = world.system.spawn(shop);
  for (let count = 0; count < 1_000; count += 1) ref.tell.sell();
  for (let count = 0; count < 3; count += 1) ref.tell.crash();
  await world.error(ref.ask.bid(0));
  expect(metrics.read('actor_messages')).toEqual({
    'actor_messages_total shop sell ok': 1_000,
    'actor_messages_total shop sell failed': 0,
    'actor_messages_total shop crash failed': 3,
    'actor_messages_total shop bid refused': 1,
    'actor_messages_total shop bid failed': 0,
  });
  expect(metrics.read('actor_failures')).toEqual({ 'actor_failures_total shop resume': 3 });
  ref.tell.sell();
  await world.advance();
  expect(metrics.read('actor_messages')).toMatchObject({ 'actor_messages_total shop sell ok': 1_001 });
});

test('duration histograms count every message, although only a sample is timed', async () => {
  const metrics = new Recorder();
  const { world, shop } = openShop(metrics);
  const ref = world.system.spawn(shop);
  for (let count = 1; count <= 200; count += 1) {
    await world.value(ref.ask.bid(2_000));
    if (count % 70 === 0) metrics.read('');
  }
  await world.error(ref.ask.bid(10_000));
  await world.advance(10_000);
  const [handlers, asks] = ['actor_handler_duration_seconds', 'actor_ask_duration_seconds'];
  expect(metrics.read(handlers)).toEqual({
    [`${handlers}_count shop bid`]: 201,
    [`${handlers}_sum shop bid`]: expect.closeTo(402),
  });
  expect(metrics.read(asks)).toEqual({
    [`${asks}_count shop bid ok`]: 200,
    [`${asks}_sum shop bid ok`]: expect.closeTo(400),
    [`${asks}_count shop bid ACTOR_ASK_TIMEOUT`]: 1,
    [`${asks}_sum shop bid ACTOR_ASK_TIMEOUT`]: expect.closeTo(5),
  });
  expect(world.system.inspect().protocols[0]?.p99Ms).toBeGreaterThanOrEqual(2_000);
});

test('gauges report the current values when they are read', async () => {
  const metrics = new Recorder();
  const { world, shop } = openShop(metrics);
  const ref = world.system.spawn(shop);
  world.system.spawn(shop);
  ref.ask.bid(100_000).catch(() => {});
  ref.tell.sell();
  await world.advance();
  const read = (): Record<string, number> => ({
    ...metrics.read('actor_live'),
    ...metrics.read('actor_mailbox'),
  });
  const names = [
    'actor_live_actors shop',
    'actor_mailbox_messages shop',
    'actor_mailbox_oldest_seconds shop',
  ];
  const [live = '', messages = '', oldest = ''] = names;
  expect(read()).toEqual({ [live]: 2, [messages]: 1, [oldest]: 0 });
  await world.advance(60_000);
  expect(read()).toEqual({ [live]: 2, [messages]: 1, [oldest]: 60 });
  await world.value(world.system.stop());
  expect(read()).toEqual({ [live]: 0, [messages]: 0, [oldest]: 0 });
});

test('dead letters are counted until the system stops, and not afterwards', async () => {
  const metrics = new Recorder();
  const { world, shop } = openShop(metrics);
  const ref = world.system.spawn(shop);
  ref.ask.bid(1_000).catch(() => {});
  ref.tell.sell();
  await world.advance();
  await world.value(world.system.stop());
  ref.tell.sell();
  expect(metrics.read('actor_dead')).toEqual({ 'actor_dead_letters_total terminated': 1 });
});

test('ten thousand actors produce no more metric series than one', async () => {
  const metrics = new Recorder();
  const { world, shop } = openShop(metrics);
  const greet = async (count: number): Promise<number> => {
    for (let at = 0; at < count; at += 1) world.system.spawn(shop, { name: `${count}-${at}` }).tell.sell();
    await world.advance();
    return Object.keys(metrics.read('')).length;
  };
  const few = await greet(1);
  expect(await greet(10_000)).toBe(few);
});

test('a metrics back end without beforeRead is updated while messages are handled', async () => {
  const metrics = new Recorder();
  const { world, shop } = openShop({
    counter: (name) => metrics.counter(name),
    gauge: (name) => metrics.gauge(name),
    histogram: (name) => ({ record: (value, labels) => metrics.histogram(name).record(value, labels) }),
  });
  const ref = world.system.spawn(shop);
  for (let count = 0; count < 100; count += 1) {
    ref.tell.sell();
    await world.advance(100);
  }
  expect(metrics.series.get('actor_messages_total shop sell ok')).toBeGreaterThan(0);
  await world.value(world.system.stop());
  expect(metrics.series.get('actor_messages_total shop sell ok')).toBe(100);
  // A histogram without `recordMany` gets only the sampled values.
  expect(metrics.series.get('actor_handler_duration_seconds_count shop sell')).toBeLessThanOrEqual(20);
});

test('a system without metrics does not time its handlers', async () => {
  const { world, shop } = openShop(noMetrics);
  world.system.spawn(shop).tell.sell();
  await world.advance();
  expect(world.system.inspect().protocols[0]?.p99Ms).toBeUndefined();
});

test('the streams and evaluations of views are reported, for protocols with views only', async () => {
  const metrics = new Recorder();
  const { world, shop } = openShop(metrics);
  world.system.spawn(shop);
  const Sign = protocol('sign', { text: view<void, string>() });
  const sign = world.system.spawn(actor(Sign, { views: { text: () => 'open' }, on: {} }));
  await world.advance();
  const unsubscribes = [1, 2].map(() =>
    live(sign)
      .text()
      .subscribe(() => {}),
  );
  await world.advance();
  expect(metrics.read('actor_view')).toEqual({
    'actor_view_streams sign': 2,
    'actor_view_evaluations_total sign': 1,
  });
  for (const unsubscribe of unsubscribes) unsubscribe();
  await world.advance();
  expect(metrics.read('actor_view_streams')).toEqual({ 'actor_view_streams sign': 0 });
  expect(metrics.read('actor_messages_total')).toMatchObject({ 'actor_messages_total sign text ok': 2 });
});
