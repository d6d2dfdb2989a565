import { actor, ActorError, ask, durable, memoryStateStore, protocol, reliable, tell } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { ItemNames, replyGeneration } from '../../src/entity-engine/collections/item-names.ts';
import { replicatedState } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

const Till = protocol('till', { add: tell(), clap: tell(), total: ask<void, number>() });

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

const tillsByStorage = {
  snapshots: durable(Till, {
    state: () => ({ total: 0 }),
    on: { add: (ctx) => void (ctx.state.total += 1), clap: () => {}, total: (ctx) => ctx.state.total },
  }),
  events: durable(Till, {
    state: () => ({ total: 0 }),
    apply: (state, sum: number) => void (state.total += sum),
    on: { add: (ctx) => ctx.record(1), clap: () => {}, total: (ctx) => ctx.state.total },
  }),
};

const isArchived = ({ name }: { name: Uint8Array }): boolean =>
  ItemNames.generationOf(name) !== replyGeneration;

interface Setup {
  readonly deduplicateForMs?: number;
  readonly storage?: keyof typeof tillsByStorage;
}

async function open({ deduplicateForMs, storage = 'snapshots' }: Setup = {}) {
  const world = new World();
  const { simulation } = world;
  const log = new LogRecorder();
  const store = memoryStateStore()();
  const seen = { largestWrite: 0, lookups: 0, moves: 0 };
  const faults = {
    failingLookups: 0,
    /** Replaces each write that moves keys. */
    onMove: (write: () => Promise<void>): Promise<void> => write(),
  };
  for (const method of ['save', 'append'] as const) {
    const write = store[method].bind(store);
    store[method] = (key, value, fence, options) => {
      if (key.includes('/')) seen.largestWrite = Math.max(seen.largestWrite, value.length);
      if (!options?.changes?.items.some(isArchived)) return write(key, value, fence, options);
      seen.moves += 1;
      return faults.onMove(() => write(key, value, fence, options));
    };
  }
  const get = store.items.get.bind(store.items);
  store.items.get = (names) => {
    seen.lookups += 1;
    return faults.failingLookups-- > 0 ? Promise.reject(new Error('the disk is busy')) : get(names);
  };
  const cluster = await world.start('a', { joinAddresses: [], logger: log.logger });
  const tills = cluster.entities(tillsByStorage[storage], {
    store: () => store,
    stateLoss: 'accepted',
    shards: 2,
    passivateAfterMs: 5_000,
    deduplicateForMs,
  });
  const till = tills.get('main');
  const send = (name: 'add' | 'clap', key: number): Promise<void> =>
    reliable(till).tell[name](undefined, { key: `key-${key}` });
  const range = { from: Uint8Array.of(0), to: new Uint8Array(401).fill(0xff) };
  /** A key that is retained by age is an empty item. The other items are batches of the newest keys. */
  const itemSizes = async (): Promise<number[]> =>
    (await store.items.range(range, { limit: 5_000, maxBytes: 1e9 })).items
      .filter(isArchived)
      .map(({ value }) => value.length);
  return {
    simulation,
    cluster,
    tills,
    store,
    log,
    seen,
    faults,
    send,
    /** Sends the keys from `from` to `to`, exclusive, up to 50 at once. */
    sendAll: async (name: 'add' | 'clap', from: number, to: number): Promise<void> => {
      for (let first = from; first < to; first += 50) {
        const keys = Array.from({ length: Math.min(50, to - first) }, (_, offset) => first + offset);
        await simulation.settle(Promise.all(keys.map((key) => send(name, key))));
      }
    },
    passivate: () => simulation.advance(8_000),
    total: () => simulation.settle(till.ask.total()),
    itemCount: async () => (await itemSizes()).length,
    itemSizes,
  };
}

describe.each(['snapshots', 'events'] as const)('an entity that stores %s', (storage) => {
  test('an entity still recognizes duplicates of more than 1,000 messages after it is reloaded', async () => {
    const { sendAll, passivate, total, seen } = await open({ storage });
    await sendAll('add', 0, 1_200);
    await passivate();
    seen.lookups = 0;
    await sendAll('add', 0, 1_200);
    expect(await total()).toBe(1_200);
    expect(seen.largestWrite).toBeLessThan(1_500);
    expect(seen.lookups).toBeLessThan(60);
  });

  test('frequent reloads of an entity do not archive the same deduplication key twice', async () => {
    const { sendAll, passivate, total, seen, itemCount } = await open({ storage });
    for (let first = 0; first < 240; first += 12) {
      await sendAll('add', first, first + 12);
      await passivate();
    }
    expect(seen.moves).toBeLessThanOrEqual(240 / 16);
    expect(await itemCount()).toBeLessThan(240 + seen.moves);
    await sendAll('add', 0, 240);
    expect(await total()).toBe(240);
  });

  test('a duplicate is recognized even if its deduplication key is archived while the duplicate waits in the mailbox', async () => {
    const { simulation, sendAll, send, total } = await open({ storage });
    await sendAll('add', 0, 100);
    const keys = Array.from({ length: 90 }, (_, position) => 100 + (position % 45));
    await simulation.settle(Promise.all(keys.map((key) => send('add', key))));
    expect(await total()).toBe(145);
  });

  test.each(['before', 'after'])(
    'no deduplication key is lost if the entity fails just %s the store archives old keys',
    async (moment) => {
      const { simulation, send, sendAll, passivate, total, faults, seen, itemSizes } = await open({
        storage,
        deduplicateForMs: 10 * minuteMs,
      });
      faults.onMove = async (write) => {
        if (seen.moves % 2 === 0) return write();
        if (moment === 'after') await write();
        throw new ActorError('ACTOR_LEASE_LOST', 'The node has failed.');
      };
      for (let key = 0; key < 100; key += 1)
        await simulation.settle(send('add', key).catch(() => send('add', key)));
      expect(seen.moves).toBeGreaterThan(3);
      await passivate();
      await sendAll('add', 0, 100);
      expect(await total()).toBe(100);
      await simulation.advance(16 * minuteMs);
      expect(await itemSizes()).not.toContain(0);
      await sendAll('add', 0, 100);
      expect(await total()).toBe(100);
    },
  );

  test('the newest 1,000 keys outlast deduplicateForMs, in a bounded amount of storage', async () => {
    const { simulation, sendAll, total, seen, itemSizes } = await open({
      storage,
      deduplicateForMs: minuteMs,
    });
    for (let first = 0; first < 1_500; first += 500) {
      await sendAll('add', first, first + 500);
      await simulation.advance(2 * minuteMs);
    }
    await sendAll('add', 500, 1_500);
    expect(await total()).toBe(1_500);
    expect(seen.largestWrite).toBeLessThan(1_500);
    expect((await itemSizes()).reduce((sum, size) => sum + size, 0)).toBeLessThan(25_000);
  });

  test('a deleted entity still recognizes duplicate messages for ten minutes, even after it is recreated', async () => {
    const { simulation, tills, sendAll, passivate, total, itemCount } = await open({
      storage,
      deduplicateForMs: minuteMs,
    });
    await sendAll('add', 0, 200);
    await passivate();
    await simulation.settle(tills.delete('main'));
    await sendAll('add', 0, 201);
    await sendAll('add', 0, 201);
    expect(await total()).toBe(1);
    await simulation.advance(11 * minuteMs);
    expect(await itemCount()).toBe(0);
    await sendAll('add', 0, 1);
    expect(await total()).toBe(2);
  });
});

test('an entity with few deduplication keys moves none, and looks up only the directory of replies', async () => {
  const { sendAll, seen } = await open();
  await sendAll('add', 0, 31);
  expect(seen).toMatchObject({ lookups: 1, moves: 0 });
});

test('keys before the newest 1,000 last for deduplicateForMs, and are then erased without activating the entity', async () => {
  const { simulation, store, sendAll, total, itemSizes, seen } = await open({
    deduplicateForMs: 2 * minuteMs,
  });
  await sendAll('add', 0, 1_200);
  await simulation.advance(2 * minuteMs - 2_000);
  await sendAll('add', 0, 100);
  expect(await total()).toBe(1_200);
  await simulation.advance(minuteMs + 10_000);
  expect(await itemSizes()).not.toContain(0);
  expect(await store.queue.heads('', 10)).toEqual([]);
  seen.lookups = 0;
  await sendAll('add', 0, 1);
  await sendAll('add', 1_199, 1_200);
  // The one lookup reads the directory of replies.
  expect([await total(), seen.lookups]).toEqual([1_201, 1]);
});

test('if the store fails to look up a deduplication key, the message is retried and handled only once', async () => {
  const { sendAll, total, faults } = await open();
  await sendAll('add', 0, 100);
  faults.failingLookups = 3;
  await sendAll('add', 0, 110);
  expect(faults.failingLookups).toBeLessThan(0);
  expect(await total()).toBe(110);
});

test('a stored deduplication key is not evicted by many messages that save nothing', async () => {
  const { sendAll, passivate, total } = await open();
  await sendAll('add', 0, 1);
  await sendAll('clap', 0, 1_100);
  await sendAll('add', 1, 4);
  await passivate();
  await sendAll('add', 0, 4);
  expect(await total()).toBe(4);
});

test('deduplicateForMs is rejected without a store', async () => {
  const cluster = await new World().start('a', { joinAddresses: [] });
  const inMemory = actor(protocol('bell', { ring: tell() }), { on: { ring() {} } });
  expect(() => cluster.entities(inMemory, { deduplicateForMs: hourMs })).toThrow(/needs a store/);
});

test('with a replicated store, duplicate messages are still recognized after a node crashes', async () => {
  const world = new World();
  const { simulation } = world;
  const names = ['a', 'b', 'c'];
  const hosts = await simulation.settle(
    Promise.all(
      names.map(async (name) => {
        const cluster = world.make(name, { ...world.withRaft(name), bootstrapExpect: 3 });
        await cluster.start();
        return cluster.entities(tillsByStorage.snapshots, { store: replicatedState(), shards: 3 });
      }),
    ),
  );
  const ids = ['one', 'two', 'three', 'four'];
  const tills = ids.flatMap((id) => hosts[2]?.get(id) ?? []);
  const sendAll = (): Promise<unknown> =>
    simulation.settle(
      Promise.all(
        tills.flatMap((till) =>
          Array.from({ length: 60 }, (_, key) => reliable(till).tell.add(undefined, { key: `key-${key}` })),
        ),
      ),
    );
  await sendAll();
  world.crash('a');
  await sendAll();
  expect(await simulation.settle(Promise.all(tills.map((till) => till.ask.total())))).toEqual([
    60, 60, 60, 60,
  ]);
});
