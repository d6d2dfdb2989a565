// Tests that loops over a store let timers and I/O run. The store replies in microtasks, and each call advances the
// node's clock as if it had computed.

import { ask, collection, durable, memoryStateStore, message, protocol, tell } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterConfig } from '../../src/index.ts';
import { World } from '../world.ts';

const notes = collection<string>('notes');
const cart = durable(protocol('cart', { add: ask(), note: ask(), clear: tell() }), {
  state: () => ({ count: 0 }),
  on: {
    add(ctx) {
      ctx.state.count += 1;
      ctx.remind('abandoned', { afterMs: 900_000 }, message('clear'));
    },
    note: (ctx) => void ctx.collection(notes).append('tea'),
    clear: () => {},
  },
});
const ids = Array.from({ length: 300 }, (_, at) => `c${at}`);

let world: World;
let store: ReturnType<ReturnType<typeof memoryStateStore>>;
let computedMs: number;
beforeEach(async () => {
  [world, store, computedMs] = [new World(), memoryStateStore()(), 0];
  await store.start();
  Object.assign(store, { start: async () => {}, stop: async () => {}, snapshot: undefined });
});
afterEach(() => world.stop());
const { settle } = simulatedTime(() => world.simulation);

async function start(options: object = {}, config: Partial<ClusterConfig> = {}) {
  const cluster = world.make('a', { joinAddresses: [], ...config });
  const { runtime } = world.seat('a');
  const clock = runtime.monotonicMs.bind(runtime);
  runtime.monotonicMs = () => clock() + computedMs;
  const carts = cluster.entities(cart, { store: () => store, stateLoss: 'accepted', shards: 8, ...options });
  await settle(cluster.start());
  await world.simulation.advance(5_000);
  return { cluster, carts };
}

async function startWithCarts(options?: object) {
  const node = await start(options);
  await settle(Promise.all(ids.map((id) => node.carts.get(id).ask.add())));
  return node;
}

/** Makes a method slow. Returns a function that returns the highest number of its calls in one turn of the event loop. */
function slowDown<T extends object>(target: T, name: keyof T): () => number {
  const original = target[name] as (...args: unknown[]) => unknown;
  const callsByTurn = new Map<number, number>();
  Reflect.set(target, name, (...args: unknown[]) => {
    const { nowMs } = world.simulation;
    callsByTurn.set(nowMs, (callsByTurn.get(nowMs) ?? 0) + 1);
    computedMs += 3;
    return original.apply(target, args);
  });
  return () => (callsByTurn.size === 0 ? Number.NaN : Math.max(...callsByTurn.values()));
}

test('an export yields while it reads states, reminders and remembered entities', async () => {
  const { cluster } = await startWithCarts({ remember: true });
  const mostReads = slowDown(store, 'read');
  let [cursor, count] = [undefined as string | undefined, 0];
  do {
    const page = await settle(cluster.exportPage({ cursor }));
    [cursor, count] = [page.cursor, count + page.lines.length];
  } while (cursor !== undefined);
  expect(count).toBe(2 * ids.length);
  expect(mostReads()).toBeLessThanOrEqual(64);
});

test.each([true, false])('an import with isCheck: %s yields between its entities', async (isCheck) => {
  const { cluster } = await start({}, { maintenance: true });
  const mostReads = slowDown(store, 'read');
  const lines = ids.map((id, at) => ({
    number: at + 1,
    position: at + 1,
    text: JSON.stringify({ record: 'entity', type: 'cart', id, state: { value: { count: 1 } } }),
  }));
  const request = { exportId: 'e', digest: 'd', attemptId: 'a', replace: false, isCheck, lines };
  expect((await settle(cluster.importBatch(request))).counts?.importedStates).toBe(ids.length);
  expect(mostReads()).toBeLessThanOrEqual(110);
});

test('an index build yields within a batch', async () => {
  await settle((await startWithCarts()).cluster.stop());
  const mostWrites = slowDown(store.index, 'putRow');
  await start({ index: { fields: (state: object) => ({ ...state }), lists: [['count']] } });
  expect(mostWrites()).toBeLessThanOrEqual(32);
});

test("the console's list of reminders yields between its pages", async () => {
  const { cluster } = await startWithCarts();
  const mostPages = slowDown(store.index, 'due');
  await settle(cluster.askConsole('reminders', { kind: 'cart' }));
  expect(mostPages()).toBe(1);
});

test('a loop over the pages of a query yields', async () => {
  const { carts } = await startWithCarts();
  const mostPages = slowDown(store.index, 'keys');
  const readFrom = async (after?: string): Promise<void> => {
    const { next } = await carts.find({ after, limit: 50 });
    if (next !== undefined) await readFrom(next);
  };
  await settle(readFrom());
  expect(mostPages()).toBe(1);
});

test('the cleanup of the items of deleted entities yields', async () => {
  const { carts } = await start();
  await settle(Promise.all(ids.map((id) => carts.get(id).ask.note())));
  const mostClears = slowDown(store.items, 'clear');
  await settle(Promise.all(ids.map((id) => carts.delete(id))));
  await world.simulation.advance(10_000);
  expect(mostClears()).toBeLessThanOrEqual(32);
});
