import { ask, durable, memoryStateStore, protocol, reliable, tell } from '@actor/core';
import { afterEach, expect, test, vi } from 'vitest';
import { KeyWindows } from '../../src/entity-engine/deduplication/key-windows.ts';
import { World } from '../world.ts';

const till = durable(protocol('till', { add: ask<void, number>(), note: tell() }), {
  state: () => ({ total: 0 }),
  on: { add: (ctx) => (ctx.state.total += 1), note: (ctx) => void (ctx.state.total += 1) },
});
const numbers = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, at) => first + at);

afterEach(() => void vi.restoreAllMocks());

async function open(keys: 'given' | 'generated' | 'tells' = 'given') {
  const world = new World();
  const { simulation } = world;
  const createStore = vi.fn(memoryStateStore());
  const node = await world.start('a', { joinAddresses: [] });
  const tills = node.entities(till, {
    store: createStore,
    stateLoss: 'accepted',
    passivateAfterMs: 2_000,
    deduplicateForMs: 60_000,
  });
  await simulation.advance(100);
  const store = createStore.mock.results[0]?.value as ReturnType<typeof createStore>;
  // A spy on the store itself would make it count as wrapped.
  const save = vi.spyOn(Object.getPrototypeOf(store) as typeof store, 'save');
  const [get, range] = [vi.spyOn(store.items, 'get'), vi.spyOn(store.items, 'range')];
  const ref = reliable(tills.get('x'));
  function send(number: number): Promise<unknown> {
    const options = { key: keys === 'generated' ? undefined : `${number}`.padStart(36, '0') };
    const call = keys === 'tells' ? ref.tell.note(undefined, options) : ref.ask.add(undefined, options);
    return call.catch(({ code }) => code);
  }
  return {
    simulation,
    range,
    stored: async () => {
      const all = { from: Uint8Array.of(0), to: Uint8Array.of(255, 255, 255) };
      const { items } = await store.items.range(all, { limit: 100, maxBytes: 1e6 });
      const lists = await store.queue.heads('', 100);
      return { items: items.length, cleanups: lists.reduce((sum, { count }) => sum + count, 0) };
    },
    total: async () => (await simulation.settle(tills.get('x').ask.add())) - 1,
    together: (first: number, last: number) => simulation.settle(Promise.all(numbers(first, last).map(send))),
    /** Sends the calls one after another, and returns their reads and the bytes that each has written. */
    inTurn: async (first: number, last: number) => {
      vi.clearAllMocks();
      for (const number of numbers(first, last)) await simulation.settle(send(number));
      const written = save.mock.calls.flatMap(([, state, , options]) => [
        state,
        ...(options?.changes?.items ?? []).flatMap(({ name, value }) => (value ? [name, value] : [name])),
      ]);
      return {
        reads: get.mock.calls.length + range.mock.calls.length,
        bytes: Buffer.concat(written).length / (last - first + 1),
      };
    },
  };
}

test.each([
  ['given', 330],
  ['generated', 160],
] as const)(
  'an ask with a new %s key reads nothing, and writes less than %d bytes',
  async (keys, bytesMax) => {
    const { inTurn } = await open(keys);
    await inTurn(1, 5);
    const { reads, bytes } = await inTurn(6, 75);
    expect(reads).toBe(0);
    expect(bytes).toBeLessThan(bytesMax);
  },
);

test('an activation reads a short history once, and releases its filters when it ends', async () => {
  const { inTurn, simulation } = await open('generated');
  const release = vi.spyOn(KeyWindows.prototype, 'release');
  await inTurn(1, 10);
  await simulation.advance(6_000);
  // Only the two layouts of replies have windows, because the entity has moved no key out of its state.
  expect(release).toHaveBeenCalledTimes(2);
  expect((await inTurn(11, 20)).reads).toBe(2);
});

test.each(['given', 'tells'] as const)(
  'an activation stops reading once it has scanned a long history, and misses no key in it (%s)',
  async (keys) => {
    const { inTurn, together, simulation, range, total } = await open(keys);
    const replies = await together(1, 200);
    await simulation.advance(31_000);
    replies.push(...(await together(201, 400)));
    await simulation.advance(6_000);
    // A call looks for its reply as well as its key, and a tell's key also has windows of its own.
    expect((await inTurn(401, 401)).reads).toBeLessThanOrEqual(keys === 'given' ? 6 : 7);
    range.mockRejectedValueOnce(new Error('the disk is busy'));
    await inTurn(390, 440);
    expect((await inTurn(441, 450)).reads).toBe(0);
    expect(await together(1, 400)).toEqual(replies);
    expect(await total()).toBe(450);
  },
);

test('the last 1,000 keys of asks outlast their replies, in a few items', async () => {
  const { inTurn, together, simulation, range, total } = await open();
  await together(1, 1_000);
  await inTurn(1_001, 1_140);
  expect(await together(1, 1)).toEqual([1]);
  await simulation.advance(100_000);
  expect(new Set(await together(141, 1_140))).toEqual(new Set(['ACTOR_REPLY_EXPIRED']));
  expect(await total()).toBe(1_140);
  const everything = { from: Uint8Array.of(0), to: Uint8Array.of(255, 255, 255) };
  expect((await range(everything, { limit: 100, maxBytes: 1e6 })).items.length).toBeLessThan(25);
});

test('the replies of one window share one cleanup, however often their entity is loaded', async () => {
  const { simulation, inTurn, stored } = await open();
  const windowMs = 30_000;
  await simulation.advance(windowMs - (simulation.runtime('clock').wallMs() % windowMs) + 1_000);
  for (const number of numbers(1, 4)) {
    await inTurn(number, number);
    await simulation.advance(5_000);
  }
  // One item is the list of the newest keys, which doesn't expire.
  expect(await stored()).toEqual({ items: 5, cleanups: 1 });
  await simulation.advance(100_000);
  expect(await stored()).toEqual({ items: 1, cleanups: 0 });
});
