import { ask, collection, type CollectionItems, durable, protocol, stream } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';
import { observedStore } from '../outbox/bank.ts';

const Lines = collection<unknown>('lines');
const Other = collection<unknown>('line');
const Room = protocol('room', { use: ask<void, unknown>(), latest: stream<void, unknown>() });

type Body = (items: CollectionItems<unknown>, more: { other: CollectionItems<unknown> }) => unknown;

async function open() {
  const world = new World();
  const { simulation } = world;
  const observed = observedStore();
  let body: Body = () => {};
  const room = durable(Room, {
    on: {
      use: async (ctx) => body(ctx.collection(Lines), { other: ctx.collection(Other) }),
      async *latest(ctx) {
        for (const { value } of (await ctx.collection(Lines).range({ reverse: true, limit: 2 })).items)
          yield value;
      },
    },
  });
  const cluster = await world.start('a', { joinAddresses: [] });
  const rooms = cluster.entities(room, {
    store: observed.factory,
    stateLoss: 'accepted',
    passivateAfterMs: 5_000,
  });
  const use = (next: Body, id = 'lobby'): Promise<unknown> => {
    body = next;
    return simulation.settle(rooms.get(id).ask.use());
  };
  const keys = (range = {}): Promise<unknown> =>
    use(async (items) => (await items.range(range)).items.map(({ key }) => key));
  return { simulation, rooms, use, keys, ...observed };
}

test('items appended to a collection keep their order and their numbering after the entity is passivated', async () => {
  const { simulation, use } = await open();
  expect(await use((items) => [items.append('a'), items.append(new Date(5))])).toEqual([
    '0000000000000001',
    '0000000000000002',
  ]);
  await simulation.advance(20_000);
  expect(await use((items) => items.append('c'))).toBe('0000000000000003');
  expect(await use(async (items) => (await items.range()).items.map(({ value }) => value))).toEqual([
    'a',
    new Date(5),
    'c',
  ]);
});

test('range() on a collection excludes both bounds, reads in both directions, and reports whether more items follow', async () => {
  const { use, keys } = await open();
  await use((items) => ['', 'a', 'a\0', 'b', 'ż', '😀'].forEach((key) => items.put(key, key)));
  expect(await keys()).toEqual(['', 'a', 'a\0', 'b', 'ż', '😀']);
  expect(await keys({ after: 'a', before: 'ż' })).toEqual(['a\0', 'b']);
  expect(await keys({ before: 'b', reverse: true, limit: 2 })).toEqual(['a\0', 'a']);
  expect(await keys({ after: 'b', before: 'a' })).toEqual([]);
  expect(await use((items) => items.range({ limit: 5 }))).toMatchObject({ hasMore: true });
  expect(await use((items) => items.range({ limit: 6 }))).toMatchObject({ hasMore: false });
});

test('a handler that reads a collection sees its own changes', async () => {
  const { use } = await open();
  await use((items) => ['a', 'b', 'c', 'd'].forEach((key) => items.put(key, 'old')));
  const seen = await use(async (items) => {
    items.delete('a');
    items.put('b', 'new');
    items.put('bb', 'new');
    return [await items.get('a'), await items.get('b'), await items.range({ limit: 3 })];
  });
  const items = [
    { key: 'b', value: 'new' },
    { key: 'bb', value: 'new' },
    { key: 'c', value: 'old' },
  ];
  expect(seen).toEqual([undefined, 'new', { items, hasMore: true }]);
});

test('if a handler appends to a collection and then throws, the item is discarded and the next append gets its key', async () => {
  const { use, keys } = await open();
  const failing: Body = (items) => {
    items.append('lost');
    throw new Error('no');
  };
  await expect(use(failing)).rejects.toThrow('no');
  await use((items) => items.append('kept'));
  expect(await keys()).toEqual(['0000000000000001']);
});

test('an item is visible only in its own collection and to its own entity', async () => {
  const { use, keys } = await open();
  await use((items, { other }) => [items.put('s', 1), other.put('x', 2)]);
  await use((items) => items.put('y', 3), 'kitchen');
  expect(await keys()).toEqual(['s']);
});

test('range() returns about 1 MB at a time, so a collection can be much larger than the size limit of a state', async () => {
  const { use } = await open();
  for (let n = 0; n < 5; n += 1) await use((items) => items.append('x'.repeat(400_000)));
  const page = await use(async (items) => {
    const { items: found, hasMore } = await items.range();
    return [found.length, hasMore];
  });
  expect(page).toEqual([2, true]);
});

test('too many collection changes in one write, or an item key that is too long, cause an error that states the limit', async () => {
  const { use, keys } = await open();
  await expect(use((items) => Array.from({ length: 1_001 }, () => items.append(1)))).rejects.toThrow(
    'at most 1000',
  );
  await expect(use((items) => items.put('ż'.repeat(129), 1))).rejects.toThrow('at most 256 bytes');
  expect(await keys()).toEqual([]);
});

test('deleting an entity hides its collection items immediately, and removes them from the store in the background', async () => {
  const { simulation, rooms, use, keys, allItems, store } = await open();
  for (let n = 0; n < 2; n += 1)
    await use((items) => void Array.from({ length: 900 }, () => items.append(n)));
  await simulation.advance(20_000);
  await simulation.settle(rooms.delete('lobby'));
  await use((items) => items.append('fresh'));
  expect(await keys()).toEqual(['0000000000000001']);
  await simulation.advance(5_000);
  expect([await allItems(), await store.queue.heads('', 10)]).toEqual([1, []]);
});

test('a stream handler can read a collection', async () => {
  const { simulation, rooms, use } = await open();
  await use((items) => ['a', 'b', 'c'].map((line) => items.append(line)));
  const values: unknown[] = [];
  await simulation.settle(
    (async () => {
      for await (const value of rooms.get('lobby').stream.latest()) values.push(value);
    })(),
  );
  expect(values).toEqual(['c', 'b']);
});
