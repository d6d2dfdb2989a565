import { defineApp } from '@actor/cluster';
import { ask, durable, live, memoryStateStore, protocol, tell } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test, vi } from 'vitest';
import { feed, type FeedItem, type FeedOptions } from '../src/index.ts';
import { exportEntity } from './restore.ts';

const setUp = (options?: FeedOptions<number>) => ({
  host: defineApp((cluster) => feed('numbers', options).host(cluster)),
  standalone: true,
});
const refusal = (name: string) => ({ refusal: { name } });

async function collect(items: AsyncIterable<FeedItem<number>>, max = Infinity) {
  const values: number[] = [];
  for await (const { value } of items) if (values.push(value) >= max) break;
  return values;
}

test('a reader gets the old and the new items after its position, and ends with the feed', () =>
  testCluster(setUp(), async ({ app, sleep }) => {
    const append = (value: number) => app.get('f').ask.append(value);
    const early = collect(app.read('f'));
    await sleep(100);
    const after = await append(1);
    await append(2);
    const { position } = await live(app.get('f')).head().get();
    const readers = [early, collect(app.read('f', { after })), collect(app.read('f', { after: position }))];
    await sleep(100);
    await append(3);
    await app.get('f').ask.close();
    expect(await Promise.all(readers)).toEqual([[1, 2, 3], [2, 3], [3]]);
    await expect(append(4)).rejects.toMatchObject(refusal('closed'));
  }));

test.each([{ itemsMax: 1 }, { keepMs: 1_000 }])(
  'with %o, a reader that has missed an item is refused',
  (options) =>
    testCluster(setUp(options), async ({ app, sleep }) => {
      const [first, second] = [await app.get('f').ask.append(1), await app.get('f').ask.append(2)];
      await sleep(70_000);
      await app.get('f').ask.append(3);
      await expect(collect(app.read('f', { after: first }))).rejects.toMatchObject(refusal('expired'));
      expect(await collect(app.read('f', { after: second }), 1)).toEqual([3]);
      expect(await collect(app.read('f'), 1)).toEqual([3]);
    }),
);

test('a closed feed is deleted, and its positions do not fit the next feed with its id', () =>
  testCluster(setUp({ keepMs: 1_000 }), async ({ app, sleep }) => {
    const after = await app.get('f').ask.append(1);
    await app.get('f').ask.close();
    await sleep(20_000);
    expect(await app.exists('f')).toBe(false);
    for (const value of [7, 8]) await app.get('f').ask.append(value);
    await expect(collect(app.read('f', { after }))).rejects.toMatchObject(refusal('expired'));
    await expect(collect(app.read('f', { after: '1' }))).rejects.toThrow(/expected the position/);
  }));

test.each([1, 2])('a reader of an item that a restore has removed is refused after %i new items', (count) => {
  const host = defineApp((cluster) => ({
    cluster,
    feeds: feed<number>('numbers').host(cluster),
  }));
  return testCluster({ host, standalone: true }, async ({ app: { cluster, feeds } }) => {
    const retained = await feeds.get('f').ask.append(1);
    const restore = await exportEntity(cluster, 'numbers', 'f');
    const removed = await feeds.get('f').ask.append(2);
    await restore();
    const values = [3, 4].slice(0, count);
    for (const value of values) await feeds.get('f').ask.append(value);
    await feeds.get('f').ask.close();
    await expect(collect(feeds.read('f', { after: removed }))).rejects.toMatchObject(refusal('expired'));
    expect(await collect(feeds.read('f', { after: retained }))).toEqual(values);
  });
});

test('the items of an earlier version are migrated', () =>
  testCluster(setUp(), async (sim) => {
    await sim.app.get('f').ask.append(1);
    const { app } = await sim.deploy(setUp({ version: 2, migrate: (euros: number) => euros * 100 }).host);
    await app.get('f').ask.append(250);
    expect(await collect(app.read('f'), 2)).toEqual([100, 250]);
  }));

test('a slow reader is refused if its closed feed is deleted before it has finished', () =>
  testCluster(setUp({ keepMs: 1_000 }), async ({ app, sleep }) => {
    await Promise.all(Array.from({ length: 150 }, (_, value) => app.get('f').ask.append(value)));
    await app.get('f').ask.close();
    const read = async () => {
      for await (const { value } of app.read('f')) if (value === 0) await sleep(20_000);
    };
    await expect(read()).rejects.toMatchObject(refusal('expired'));
  }));

test('an entity closes a feed after the values that it has published', () => {
  const Numbers = feed<number>('numbers');
  const writer = durable(protocol('writer', { write: ask(), lost: tell<unknown>() }), {
    on: {
      lost: () => expect.unreachable(),
      write(ctx) {
        for (const value of [1, 2]) ctx.outbox(Numbers, 'f').tell.publish(value, { onFailure: 'lost' });
        ctx.outbox(Numbers, 'f').tell.end();
      },
    },
  });
  const host = defineApp((cluster) => ({
    feeds: Numbers.host(cluster, { inspect: false }),
    writers: cluster.entities(writer),
  }));
  return testCluster({ host, standalone: true }, async ({ app }) => {
    await app.writers.get('w').ask.write();
    expect(await collect(app.feeds.read('f'))).toEqual([1, 2]);
  });
});

test('a reader that keeps up with short strings reads none from the store, and skips none of the others', () => {
  const store = memoryStateStore()();
  const range = vi.spyOn(store.items, 'range');
  const hosting = { store: () => store, stateLoss: 'accepted' } as const;
  const host = defineApp((cluster) => feed<string>('words').host(cluster, hosting));
  return testCluster({ host, standalone: true }, async ({ app, sleep }) => {
    const read: string[] = [];
    const reading = (async () => {
      for await (const { value } of app.read('f')) read.push(value);
    })();
    const values = ['a', 'b', 'x'.repeat(20_000), 'c'];
    const readCounts: number[] = [];
    await sleep(100);
    for (const value of values) {
      range.mockClear();
      await app.get('f').ask.append(value);
      await sleep(100);
      readCounts.push(range.mock.calls.length);
    }
    await app.get('f').ask.close();
    await reading;
    expect([read, readCounts]).toEqual([values, [0, 0, 1, 0]]);
  });
});
