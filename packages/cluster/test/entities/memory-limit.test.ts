// Tests that a node passivates its least recently used entities when their memory reaches `entitiesMaxBytes`.

import {
  actor,
  ask,
  live,
  message,
  protocol,
  reliable,
  type Runtime,
  silentLogger,
  systemRuntime,
  tell,
} from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { completeConfig } from '../../src/config/config.ts';
import { MemoryLimit } from '../../src/entity-engine/entities/memory-limit.ts';
import { StartQueue } from '../../src/entity-engine/entities/start-queue.ts';
import { Box, type Context, open, type Setup } from '../durable/harness.ts';
import { World } from '../world.ts';

/** Ten small entities are just below the three quarters at which passivation starts. */
const entitiesMaxBytes = 84_000;
const add = (ctx: Context): number => (ctx.state.n += 1);

async function openLimited({ definition, options, config }: Setup = {}) {
  const stopped: string[] = [];
  const box = await open({
    definition: { onStop: (ctx) => void stopped.push(ctx.entityId ?? ''), ...definition },
    options: { passivateAfterMs: 600_000, ...options },
    config: { entitiesMaxBytes, ...config },
  });
  const useOthers = async (count: number, prefix = 'other'): Promise<void> => {
    for (let at = 0; at < count; at += 1) await box.act(add, `${prefix}${at}`);
    await box.simulation.advance(50);
  };
  const loadedCount = (): number | undefined =>
    box.cluster.inspect().entities?.find(({ kind }) => kind === 'box')?.count;
  const warnings = (): readonly string[] =>
    (box.cluster.health().warnings ?? []).filter((one) => one.includes('entitiesMaxBytes'));
  return { ...box, stopped, useOthers, loadedCount, healthWarnings: warnings };
}

test('the least recently used entities are passivated, and lose no write', async () => {
  const { act, useOthers, stopped, loadedCount, healthWarnings, cluster } = await openLimited();
  await useOthers(10, 'old');
  await act(add, 'old0');
  await useOthers(3);
  expect([stopped, loadedCount(), healthWarnings()]).toEqual([['old1', 'old2', 'old3'], 10, []]);
  expect(await act(add, 'old1')).toBe(2);
  expect(cluster.inspect().capacity).toContainEqual(
    expect.objectContaining({ limit: 'entitiesMaxBytes', max: entitiesMaxBytes }),
  );
});

test('a state counts with its size, when it is written and when it is loaded', async () => {
  const { act, useOthers, loadedCount, simulation } = await openLimited();
  await useOthers(10);
  await act((ctx) => ctx.state.list.push('x'.repeat(10_000)), 'other9');
  await simulation.advance(50);
  expect(loadedCount()).toBe(5);
  await useOthers(20, 'more');
  expect(loadedCount()).toBe(10);
  await act(() => {}, 'other9');
  await simulation.advance(50);
  expect(loadedCount()).toBe(5);
});

const Idle = protocol('idle', { add: ask<void, number>(), nothing: tell() });
type LimitedBox = Awaited<ReturnType<typeof openLimited>>;

test.each<[string, (box: LimitedBox) => Promise<unknown>]>([
  ['a timer', ({ act }) => act((ctx) => void ctx.after(60_000, message('add', 1)))],
  ['a repeating timer', ({ act }) => act((ctx) => void ctx.every(60_000, message('add', 1)))],
  [
    'a stream',
    async ({ follow, settle }) => {
      const values = follow(async function* () {
        yield 1;
        await new Promise(() => {});
      });
      await settle(values[Symbol.asyncIterator]().next());
    },
  ],
  [
    'a watched view',
    async ({ boxes, simulation }) => {
      live(boxes.get('x'))
        .n()
        .subscribe(() => {});
      await simulation.advance(50);
    },
  ],
])('an entity with %s stays loaded', async (_, attach) => {
  const box = await openLimited();
  await attach(box);
  await box.useOthers(30);
  expect(box.stopped.length).toBe(21);
  expect(box.stopped).not.toContain('x');
});

test('an entity without a store stays loaded, because it would lose its state', async () => {
  const { cluster, settle, useOthers } = await openLimited();
  const counter = actor(Idle, {
    state: () => ({ n: 0 }),
    on: { add: (ctx) => (ctx.state.n += 1), nothing() {} },
  });
  const ref = cluster.entities(counter).get('x');
  await settle(ref.ask.add());
  await useOthers(30);
  expect(await settle(ref.ask.add())).toBe(2);
});

test.each([{ passivateAfterMs: Infinity }, { remember: true }])(
  'the entities of a type with %o stay loaded',
  async (options) => {
    const { useOthers, stopped } = await openLimited({ options });
    await useOthers(20);
    expect(stopped).toEqual([]);
  },
);

test('an entity with handover stays loaded, because only a move preserves those fields', async () => {
  const { useOthers, stopped } = await openLimited({
    definition: { local: () => ({ board: '' }), handover: ['board'] },
  });
  await useOthers(20);
  expect(stopped).toEqual([]);
});

test('a node that can passivate nothing says so once, keeps serving, and recovers by itself', async () => {
  const { act, simulation, healthWarnings, warnings, loadedCount } = await openLimited();
  for (let id = 0; id < 20; id += 1) await act((ctx) => void ctx.after(10_000, message('add', 1)), `${id}`);
  await simulation.advance(5_000);
  expect(healthWarnings()).toContainEqual(expect.stringContaining('no more of them can be passivated'));
  expect(warnings.filter((line) => line['entitiesMaxBytes'] !== undefined)).toHaveLength(1);
  await simulation.advance(7_000);
  expect([healthWarnings(), loadedCount()]).toEqual([[], 10]);
});

test('with room for no entity, every message, key and reminder takes effect once', async () => {
  const { boxes, act, settle, simulation, register, seen } = await openLimited({
    config: { entitiesMaxBytes: 1 },
  });
  const ref = boxes.get('x');
  await act((ctx) => ctx.remind('later', { afterMs: 3_000 }, message('add', 1_000)));
  const adding = register(add);
  for (let round = 0; round < 40; round += 1) {
    ref.tell.add(1);
    await settle(reliable(ref).ask.act(adding, { key: `${round % 20}` }));
    await simulation.advance(round % 2 === 0 ? round / 2 : 1_100);
  }
  expect(await act((ctx) => ctx.state.n)).toBe(1_060);
  expect(seen.starts).toBeGreaterThan(20);
});

test('the default is a third of the heap, and a simulated node has no limit', () => {
  const world = new World();
  const limitWith = (changes = {}): number => completeConfig(world.config('a', changes)).entitiesMaxBytes;
  expect(limitWith({ runtime: systemRuntime() })).toBe(
    Math.floor((systemRuntime().heapMaxBytes?.() ?? 0) / 3),
  );
  expect(limitWith()).toBe(Infinity);
});

test('a node says that it is full although new entities keep arriving that it can passivate', async () => {
  const simulation = new World().simulation;
  const simulated = simulation.runtime('a');
  // A sweep takes time on a real node, so entities are loaded between its steps.
  const runtime = Object.assign(Object.create(simulated) as Runtime, {
    after: (ms: number, body: () => void) => simulated.after(ms, body),
    macrotask: (body: () => void) => void simulated.after(1, body),
  });
  const limit = new MemoryLimit({ runtime, logger: silentLogger, entitiesMaxBytes: 500 });
  let examinedCount = 0;
  const load = (canPassivate: boolean): void => {
    const tryPassivate = (): boolean => ((examinedCount += 1), canPassivate);
    limit.add({ countedBytes: 0, queuedMs: 0, lastUsedMs: 0, tryPassivate }, 1);
  };
  for (let count = 0; count < 1_000; count += 1) load(false);
  for (let ms = 0; ms < 3_000; ms += 2) {
    load(true);
    await simulation.advance(2);
  }
  expect(limit.warnings).toHaveLength(1);
  expect(examinedCount).toBeLessThan(30_000);
});

test('a collection that leaves more than half of the heap in use passivates half of the entities', async () => {
  const { world, useOthers, stopped, warnings, simulation, cluster, settle } = await openLimited();
  const listeners = new Set<(usedBytes: number) => void>();
  Object.assign(world.seat('a').runtime, {
    heapMaxBytes: () => 1_000,
    onHeapCollected(listener: (usedBytes: number) => void) {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  });
  const collect = async (usedBytes: number): Promise<void> => {
    for (const listener of listeners) listener(usedBytes);
    await simulation.advance(50);
  };
  await useOthers(8, 'old');
  await collect(500);
  expect(stopped).toEqual([]);
  await collect(501);
  expect(stopped).toEqual(['old0', 'old1', 'old2', 'old3']);
  await simulation.advance(10_000);
  await useOthers(4);
  expect(stopped).toHaveLength(4);
  await collect(900);
  expect(stopped).toHaveLength(8);
  expect(warnings.filter((line) => line['heapMaxBytes'] !== undefined)).toHaveLength(1);
  await settle(cluster.stop());
  expect(listeners.size).toBe(0);
});

/** Starts entities whose handlers run until the test ends them. */
async function openBusy(count: number) {
  const box = await openLimited();
  const running = new Set<string>();
  let finish = (): void => {};
  const finished = new Promise<void>((resolve) => (finish = resolve));
  const hold = box.register(async (ctx) => {
    running.add(ctx.entityId ?? '');
    await finished;
  });
  const call = (id: string, timeoutMs = 60_000) =>
    box.boxes
      .get(id)
      .ask.actAsync(hold, { timeoutMs })
      .catch((error: unknown) => error);
  const calls = Array.from({ length: count }, (_, at) => call(`busy${at}`));
  await box.simulation.advance(500);
  return { ...box, running, call, calls, finish };
}

test('calls wait while busy entities fill the limit, and all are handled afterwards', async () => {
  const { running, calls, finish, settle, simulation } = await openBusy(500);
  // Fifteen reach the limit, and a megabyte of them may exceed it each second.
  expect(running.size).toBe(15 + 166);
  await simulation.advance(1_000);
  expect(running.size).toBe(15 + 2 * 166);
  finish();
  await simulation.advance(3_000);
  expect(running.size).toBe(500);
  expect(new Set(await settle(Promise.all(calls)))).toEqual(new Set([undefined]));
});

test('a call that finds no memory in time, or too many waiting entities, is told why', async () => {
  const { call, settle, simulation } = await openBusy(1_000);
  const error = {
    code: 'ACTOR_MAILBOX_FULL',
    outcome: 'none',
    message: expect.stringContaining('entitiesMaxBytes'),
  };
  expect(await settle(call('late', 300))).toMatchObject(error);
  for (let at = 0; at < 200; at += 1) void call(`more${at}`);
  let result: unknown;
  void call('excess').then((value) => (result = value));
  await simulation.advance(10);
  expect(result).toMatchObject(error);
});

test('a call that a running handler awaits passes the waiting entities, also if its entity is among them', async () => {
  const { cluster, boxes, settle, call, register } = await openBusy(500);
  const read = register((ctx) => ctx.state.n);
  const Asker = protocol('asker', { read: ask<string, unknown>() });
  const askers = cluster.entities(actor(Asker, { on: { read: (_, id) => boxes.get(id).ask.act(read) } }));
  await settle(call('timed-out', 10));
  boxes.get('waiting').tell.add(2);
  for (const [id, n] of [
    ['new', 0],
    ['waiting', 2],
    ['timed-out', 0],
  ] as const)
    expect(await settle(askers.get('a').ask.read(id, { timeoutMs: 200 }))).toBe(n);
});

test('the entity types take turns, so that a fan-out to one of them delays no other', async () => {
  const runtime = new Simulation().runtime('a');
  const started: string[] = [];
  let room: 'none' | 'enough' = 'none';
  const queue = new StartQueue({
    runtime,
    room: () => room,
    add: (id: string) => void started.push(id),
    stepBytes: Infinity,
  });
  const [carts, users] = [{}, {}];
  const waits = ['cart1', 'cart2', 'cart3', 'cart4', 'user1', 'user2'].map((id) =>
    queue.wait(id, id.startsWith('cart') ? carts : users, 1),
  );
  room = 'enough';
  queue.advance();
  await Promise.all(waits);
  expect(started).toEqual(['cart1', 'user1', 'cart2', 'user2', 'cart3', 'cart4']);
});

test('outbox messages to more entities than may wait stay in the store, and each is handled once', async () => {
  const { act, call, simulation, loadedCount } = await openLimited();
  const ids = Array.from({ length: 1_300 }, (_, at) => `to${at}`);
  for (const some of [ids.slice(0, 650), ids.slice(650)])
    void call((ctx) => some.forEach((id) => ctx.outbox(Box, id).tell.add(1)));
  await simulation.advance(30_000);
  expect(loadedCount()).toBeLessThan(20);
  const totals = [];
  for (const id of ids) totals.push(await act((ctx) => ctx.state.n, id));
  expect(new Set(totals)).toEqual(new Set([1]));
});

test('while a collection has just left the heap almost full, no entity starts', async () => {
  const { world, act, call, simulation } = await openLimited();
  let collect = (_: number): void => {};
  Object.assign(world.seat('a').runtime, {
    heapMaxBytes: () => 1_000,
    onHeapCollected: (listener: typeof collect) => ((collect = listener), () => {}),
  });
  await act(add);
  collect(851);
  let result: unknown;
  void call(add, 'new').then((value) => (result = value));
  await simulation.advance(1_900);
  expect(result).toBeUndefined();
  await simulation.advance(200);
  expect(result).toBe(1);
});

test.each([1e9, Infinity])(
  'with a limit of %d bytes, 100 entities load at a time for callers, and 100 for running handlers',
  async (limit) => {
    const { cluster, boxes, store, call, register, settle, pause } = await openLimited({
      config: { entitiesMaxBytes: limit },
    });
    await settle(call(add));
    const load = store.load.bind(store);
    let [running, most] = [0, 0];
    store.load = async (...parameters) => {
      most = Math.max(most, (running += 1));
      await pause(10);
      running -= 1;
      return load(...parameters);
    };
    const ids = [...Array(300).keys()];
    const read = register((ctx) => ctx.state.n);
    const readAll = (prefix: string) => Promise.all(ids.map((id) => boxes.get(prefix + id).ask.act(read)));
    const asker = cluster.entities(
      actor(protocol('asker', { read: ask() }), { on: { read: async () => void (await readAll('b')) } }),
    );
    await settle(readAll('a'));
    expect(most).toBe(100);
    await settle(Promise.all([readAll('c'), asker.get('x').ask.read()]));
    expect(most).toBe(200);
  },
);
