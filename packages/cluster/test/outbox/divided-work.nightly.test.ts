// Tests that nodes which share a store divide its scan and its cleanups, and that both are bounded.

import { ask, collection, durable, memoryStateStore, protocol, reliable, type StateStore } from '@actor/core';
import { type NewMessage, pause, type QueueHeadsOptions } from '@actor/core/plugin';
import { assert, expect, test, vi } from 'vitest';
import { World } from '../world.ts';

const Lines = collection<string>('lines');
const cart = durable(protocol('cart', { fill: ask(), close: ask() }), {
  on: {
    fill: (ctx) => void ctx.collection(Lines).append('pen'),
    close: (ctx) => ctx.delete(),
  },
});

/** Returns `target` with some members replaced. */
const overriding = <T extends object>(target: T, members: object): T =>
  new Proxy(target, {
    get(_, name) {
      const member: unknown = Reflect.get(name in members ? members : target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });

async function start(names: readonly string[]) {
  const world = new World();
  const { simulation } = world;
  const store = memoryStateStore()();
  const runtime = world.runtime('store');
  const script = { scanMs: 0 };
  const nodes = names.map((name) => {
    const scans: QueueHeadsOptions[] = [];
    /** The limits of the clears, grouped by the time at which they have started. */
    const rounds = new Map<number, number[]>();
    const shared = overriding<StateStore>(store, {
      scope: 'cluster',
      queue: overriding(store.queue, {
        async heads(after: string, limit: number, options: QueueHeadsOptions) {
          scans.push(options);
          if (script.scanMs > 0) await pause(runtime, script.scanMs);
          return store.queue.heads(after, limit);
        },
      }),
      items: overriding(store.items, {
        async clear(...[range, limit]: Parameters<typeof store.items.clear>) {
          rounds.set(simulation.nowMs, [...(rounds.get(simulation.nowMs) ?? []), limit]);
          await pause(runtime, 5);
          return store.items.clear(range, limit);
        },
      }),
    });
    const cluster = world.make(name, { ...world.withRaft(name), bootstrapExpect: names.length });
    const carts = cluster.entities(cart, { store: () => shared, shards: 30, deduplicateForMs: 60_000 });
    return { cluster, carts, scans, rounds };
  });
  await simulation.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
  await simulation.advance(10_000);
  const [first] = nodes;
  assert(first);
  const isEmpty = async (): Promise<boolean> => {
    const all = { from: Uint8Array.of(0), to: new Uint8Array(17).fill(0xff) };
    const { items } = await store.items.range(all, { limit: 1, maxBytes: 1 });
    return items.length + (await store.queue.heads('', 1)).length === 0;
  };
  return { simulation, store, script, nodes, first, isEmpty };
}

test('three nodes divide the cleanup of the items of deleted entities', async () => {
  const { simulation, nodes, first, isEmpty } = await start(['a', 'b', 'c']);
  const refs = Array.from({ length: 150 }, (_, id) => first.carts.get(`${id}`));
  await simulation.settle(Promise.all(refs.map((ref) => ref.ask.fill())));
  await simulation.settle(Promise.all(refs.map((ref) => ref.ask.close())));
  await simulation.advance(5_000);
  expect(await isEmpty()).toBe(true);
  const counts = nodes.map(({ rounds }) => [...rounds.values()].flat().length);
  expect(counts.reduce((sum, count) => sum + count)).toBe(150);
  expect(Math.min(...counts)).toBeGreaterThan(15);
});

test('one call removes the replies that three nodes have stored in a window', async () => {
  const { simulation, store, nodes, first } = await start(['a', 'b', 'c']);
  await simulation.advance(31_000 - (simulation.runtime('clock').wallMs() % 30_000));
  const refs = Array.from({ length: 150 }, (_, id) => reliable(first.carts.get(`${id}`)));
  await simulation.settle(Promise.all(refs.map((ref) => ref.ask.close(undefined, { key: 'one' }))));
  await simulation.advance(100_000);
  const all = { from: Uint8Array.of(0), to: new Uint8Array(17).fill(0xff) };
  // The directory of the windows remains.
  expect((await store.items.range(all, { limit: 10, maxBytes: 1_000 })).items).toHaveLength(1);
  expect(nodes.flatMap(({ rounds }) => [...rounds.values()].flat())).toHaveLength(1);
});

test.each(['$cleanup', '$cleanup/1'])(
  'the list %s of an earlier release is run in pages of 500, with at most 100 ranges and 10,000 items at once',
  async (receiver) => {
    const { simulation, store, first, isEmpty } = await start(['a']);
    const hex = (number: number): string => number.toString(16).padStart(4, '0');
    await store.load('cart/writer', 1);
    // The first range has 501 items, and each of the others has one.
    for (const [write, count] of [500, 500, 200].entries()) {
      const numbers = Array.from({ length: count }, (_, at) => 500 * write + at);
      const send = numbers.map((at): NewMessage => {
        const content = Buffer.from(JSON.stringify({ from: hex(at), to: hex(at + 1) }));
        return { id: `m${at}`, receiver, sender: '$cleanup', sentMs: 1, content };
      });
      const names = [
        ...numbers.map(hex),
        ...(write === 2 ? Array.from({ length: 500 }, (_, at) => hex(0) + hex(at)) : []),
      ];
      const items = names.map((name) => ({ name: Buffer.from(name, 'hex'), value: new Uint8Array() }));
      await store.save(
        'cart/writer',
        Buffer.from('[0]'),
        { epoch: 1, version: write + 1 },
        { changes: { send, consume: [], items } },
      );
    }
    const [read, update] = [vi.spyOn(store.queue, 'read'), vi.spyOn(store.queue, 'update')];
    await simulation.advance(3_000);
    expect(await isEmpty()).toBe(true);
    expect(update.mock.calls.map(([, updates]) => updates.length)).toEqual([500, 500, 200]);
    const cursors = read.mock.calls.map(([, { after }]) => after);
    expect(cursors).toEqual([undefined, expect.any(Number), expect.any(Number)]);
    const full = Array<number>(100).fill(100);
    expect([...first.rounds.values()]).toEqual([...Array(5).fill(full), [1_000], ...Array(7).fill(full)]);
  },
);

test('a range that can never be cleared holds back no other request of its list', async () => {
  const { simulation, store, first } = await start(['a']);
  const hex = (number: number): string => number.toString(16).padStart(4, '0');
  await store.load('cart/writer', 1);
  const send = Array.from({ length: 600 }, (_, at): NewMessage => {
    const content = Buffer.from(JSON.stringify({ from: hex(at), to: hex(at + 1) }));
    return { id: `m${at}`, receiver: '$cleanup/0.0', sender: '$cleanup', sentMs: 1, content };
  });
  const changes = { send, consume: [], items: [] };
  await store.save('cart/writer', Buffer.from('[0]'), { epoch: 1, version: 1 }, { changes });
  const clear = vi.spyOn(store.items, 'clear').mockImplementation(async ({ from }) => {
    if (Buffer.from(from).toString('hex') === hex(7)) throw new Error('damaged page');
    return true;
  });
  const readIds = async (): Promise<readonly string[]> =>
    (await store.queue.read('$cleanup/0.0', { limit: 9, maxBytes: 10_000 })).map(({ id }) => id);
  await simulation.advance(10_000);
  expect(await readIds()).toEqual(['m7']);
  expect([...first.rounds.values()].flat().length).toBeLessThan(610);
  clear.mockRestore();
  await simulation.advance(3_000);
  expect(await readIds()).toEqual([]);
});

test('the ranges that the nodes ask a store to scan cover each position once', async () => {
  const { nodes } = await start(['a', 'b', 'c']);
  const ranges = nodes
    .flatMap(({ scans }) => scans.at(-1)?.ranges ?? [])
    .sort((a, b) => (a.from < b.from ? -1 : 1));
  expect(ranges.length).toBeGreaterThanOrEqual(3);
  expect([...ranges.map(({ from }) => from), undefined]).toEqual(['00000000', ...ranges.map(({ to }) => to)]);
});

test.each([
  { scanMs: 0, count: 60 },
  { scanMs: 2_000, count: 12 },
  { scanMs: 9_000, count: 4 },
])('a scan that takes $scanMs ms runs $count times in two minutes', async ({ scanMs, count }) => {
  const { simulation, script, first } = await start(['a']);
  const countScans = async (): Promise<number> => {
    await simulation.advance(30_000);
    first.scans.length = 0;
    await simulation.advance(120_000);
    return first.scans.length;
  };
  script.scanMs = scanMs;
  expect(await countScans()).toBe(count);
  script.scanMs = 0;
  expect(await countScans()).toBe(60);
});

test('entities expire at the highest rate at which they can be created, counted in round trips to the store', async () => {
  const world = new World();
  const { simulation } = world;
  const [store, runtime] = [memoryStateStore()(), world.runtime('store')];
  /** The times at which calls have started. Calls that start together can share a round trip. */
  const roundTrips = new Set<number>();
  const delayed = <T extends object>(target: T, ...names: (keyof T)[]): object =>
    Object.fromEntries(
      names.map((name) => [
        name,
        async (...all: unknown[]) => {
          roundTrips.add(Math.floor(simulation.nowMs / 20));
          await pause(runtime, 20);
          return Reflect.apply(target[name] as () => unknown, target, all);
        },
      ]),
    );
  const distant = overriding<StateStore>(store, {
    ...delayed(store, 'load', 'save', 'delete'),
    queue: overriding(store.queue, delayed(store.queue, 'read')),
  });
  const deadlineMs = runtime.wallMs() + 60_000;
  const session = durable(protocol('session', { open: ask() }), {
    state: () => ({ isOpen: false }),
    on: {
      open(ctx) {
        ctx.state.isOpen = true;
        ctx.deleteAt(deadlineMs);
      },
    },
  });
  const cluster = await world.start('a', { joinAddresses: [] });
  const sessions = cluster.entities(session, {
    store: () => distant,
    stateLoss: 'accepted',
    shards: 1,
    passivateAfterMs: 1_000,
  });
  // The 610 deletions fill their groups, so that none waits for others.
  await simulation.settle(sessions.get('first').ask.open());
  roundTrips.clear();
  await simulation.settle(
    Promise.all(Array.from({ length: 609 }, (_, id) => sessions.get(`${id}`).ask.open())),
  );
  const createdIn = roundTrips.size;
  await simulation.advance(30_000);
  roundTrips.clear();
  await simulation.advance(40_000);
  expect(await simulation.settle(sessions.count())).toBe(0);
  // The last deletion has one step more than the last creation.
  expect(roundTrips.size).toBeLessThanOrEqual(createdIn + 1);
});
