// From cluster version 9, replies are named by their window. A consensus whose log is in memory starts at version 8.

import { ActorError, ask, durable, memoryStateStore, protocol, reliable, tell } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { afterEach, expect, test, vi } from 'vitest';
import { isCompactName } from '../../src/entity-engine/deduplication/reply-windows.ts';
import { World } from '../world.ts';

const hourMs = 3_600_000;
const everything = { from: Uint8Array.of(0), to: new Uint8Array(40).fill(0xff) };
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

afterEach(() => void vi.restoreAllMocks());

function open() {
  const world = new World();
  const { simulation } = world;
  const store = memoryStateStore()();
  Object.assign(store, { scope: 'cluster', stop: () => Promise.resolve() });
  let runs = 0;
  // The handlers change no state, so only the stored replies know the keys.
  const ticket = durable(protocol('ticket', { draw: ask<void, number>(), note: tell() }), {
    state: () => ({}),
    on: { draw: () => (runs += 1), note: () => void (runs += 1) },
  });
  const start = async (name: string, deduplicateForMs?: number) => {
    const consensus = raft({ storage: memoryStorage() });
    const cluster = await world.start(name, { consensus, ...(name === 'a' && { joinAddresses: [] }) });
    const options = { store: () => store, shards: 4, passivateAfterMs: 2_000, deduplicateForMs };
    const tickets = cluster.entities(ticket, options);
    return {
      cluster,
      tickets,
      upgrade: () => simulation.settle(cluster.upgrade()),
      draw: (id: string | number, key: string) => reliable(tickets.get(`${id}`)).ask.draw(undefined, { key }),
    };
  };
  return {
    simulation,
    store,
    start,
    runs: () => runs,
    items: async () => (await store.items.range(everything, { limit: 2_000, maxBytes: 1e9 })).items,
    cleanups: async () => (await store.queue.heads('', 100)).reduce((sum, { count }) => sum + count, 0),
  };
}

test('replies have the previous layout until the upgrade, and those of both layouts hold after it', async () => {
  const { simulation, start, items, runs } = open();
  const { draw, upgrade, tickets } = await start('a');
  await simulation.settle(draw('x', 'before'));
  expect((await items()).map(({ name }) => name.length)).toEqual([52]);
  await upgrade();
  for (let loads = 0; loads < 2; loads += 1) {
    expect(await simulation.settle(Promise.all([draw('x', 'before'), draw('x', 'after')]))).toEqual([1, 2]);
    await simulation.advance(6_000);
  }
  expect((await items()).filter(({ name }) => isCompactName(name))).toHaveLength(1);
  await simulation.settle(tickets.delete('x'));
  for (const key of ['before', 'after'])
    await expect(simulation.settle(draw('x', key))).rejects.toMatchObject({ code: 'ACTOR_REPLY_EXPIRED' });
  expect(runs()).toBe(2);
});

test('the entities of a type share one cleanup for each window, and a key with its reply takes 40 bytes', async () => {
  const { simulation, start, items, cleanups } = open();
  const { draw, upgrade } = await start('a', 60_000);
  await upgrade();
  await simulation.advance(31_000 - (simulation.runtime('clock').wallMs() % 30_000));
  await simulation.settle(Promise.all(numbers(100).map((id) => draw(id, 'key'))));
  const replies = (await items()).filter(({ name }) => isCompactName(name));
  expect([replies.length, await cleanups()]).toEqual([100, 1]);
  expect(Math.max(...replies.map(({ name, value }) => name.length + value.length))).toBeLessThanOrEqual(40);
  await simulation.advance(100_000);
  // The directory remains.
  expect([(await items()).length, await cleanups()]).toEqual([1, 0]);
});

test('a window that leaves the directory is removed, although its own cleanup is late', async () => {
  const { simulation, start, store, items } = open();
  const { draw, upgrade } = await start('a', 60_000);
  await upgrade();
  const heads = store.queue.heads.bind(store.queue);
  vi.spyOn(store.queue, 'heads').mockImplementation(async (...all) =>
    (await heads(...all)).filter(({ receiver }) => receiver.startsWith('$cleanup/0.')),
  );
  await simulation.settle(draw('x', 'old'));
  await simulation.advance(100_000);
  await simulation.settle(draw('y', 'new'));
  await simulation.advance(20_000);
  expect((await items()).filter(({ name }) => isCompactName(name))).toHaveLength(1);
});

test('a node finds the replies that other nodes have stored with other options', async () => {
  const { simulation, start, runs } = open();
  const first = await start('a', hourMs);
  await first.upgrade();
  const drawAll = (key: string) =>
    simulation.settle(Promise.all(numbers(12).map((id) => first.draw(id, key))));
  const replies = [await drawAll('0')];
  const others = [];
  for (const [name, hours] of [
    ['b', 500],
    ['c', 7],
  ] as const) {
    others.push(await start(name, hours * hourMs));
    await simulation.advance(20_000);
    replies.push(await drawAll(`${replies.length}`));
  }
  for (const { cluster } of others) await simulation.settle(cluster.stop());
  for (const [key, expected] of replies.entries()) expect(await drawAll(`${key}`)).toEqual(expected);
  expect(runs()).toBe(36);
});

test("an activation's first key takes two reads, and new keys take none once the windows are scanned", async () => {
  const { simulation, start, store, runs } = open();
  const { draw, upgrade } = await start('a', 120_000);
  await upgrade();
  const drawAll = () => simulation.settle(Promise.all(numbers(300).map((key) => draw('x', `old ${key}`))));
  for (const part of numbers(3)) {
    await simulation.settle(Promise.all(numbers(100).map((key) => draw('x', `old ${part * 100 + key}`))));
    await simulation.advance(35_000);
  }
  const spies = [vi.spyOn(store.items, 'get'), vi.spyOn(store.items, 'range')];
  const readsOf = async (keys: readonly string[]): Promise<number> => {
    for (const spy of spies) spy.mockClear();
    for (const key of keys) await simulation.settle(draw('x', key));
    return spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
  };
  expect(await readsOf(['old 0'])).toBe(2);
  spies[1]?.mockRejectedValueOnce(new Error('the disk is busy'));
  await readsOf(numbers(20).map((key) => `early ${key}`));
  expect(await readsOf(numbers(10).map((key) => `late ${key}`))).toBe(0);
  await drawAll();
  expect(runs()).toBe(330);
});

test.each(['none', 'unknown'] as const)(
  'no reply is stored before its window is listed, if that fails with the outcome %s',
  async (outcome) => {
    const { simulation, start, store, items, cleanups } = open();
    const save = store.save.bind(store);
    let isFailing = true;
    store.save = async (key, ...rest) => {
      const fails = isFailing && key === 'ticket:replies';
      if (!fails || outcome === 'unknown') await save(key, ...rest);
      if (fails) throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'away', { outcome });
    };
    const { draw, upgrade } = await start('a');
    await upgrade();
    const reply = draw('x', 'key');
    await simulation.advance(2_000);
    expect((await items()).filter(({ name }) => isCompactName(name))).toEqual([]);
    isFailing = false;
    const first = await simulation.settle(reply);
    await simulation.advance(6_000);
    expect([await simulation.settle(draw('x', 'key')), await cleanups()]).toEqual([first, 1]);
  },
);
