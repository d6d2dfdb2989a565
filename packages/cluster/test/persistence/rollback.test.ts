// Tests an older application version against states that a newer one has stored.
import { type Actor, ask, durable, memoryStateStore, protocol, type StateStore } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

let world: World;
let store: StateStore;
beforeEach(() => {
  world = new World();
  store = memoryStateStore()();
  store.stop = () => Promise.resolve();
});
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const Cart = protocol('cart', { add: ask<void, string>() });
const on = {
  add(ctx: { state: { n: number } }): string {
    ctx.state.n += 1;
    return JSON.stringify(ctx.state);
  },
};
const first = durable(Cart, { state: () => ({ n: 0 }), on });
const second = durable(Cart, {
  state: () => ({ n: 0, tags: ['new'] }),
  migrate: { 1: { state: (old: { n: number }) => ({ ...old, tags: [] as string[] }) } },
  on,
});

let number = 0;
async function run<T>(
  application: unknown,
  work: (add: (id: string) => Promise<string>, node: ClusterManager) => Promise<T>,
) {
  const log = new LogRecorder();
  const node = await world.start(`node${(number += 1)}`, { joinAddresses: [], logger: log.logger });
  const carts = node.entities(
    application as Actor<(typeof Cart)['messages']>,
    { store: () => store, stateLoss: 'accepted' } as never,
  );
  const result = await work((id) => settle(carts.get(id).ask.add()), node);
  await settle(node.stop());
  return {
    result,
    warnings: log.lines.filter((line) => JSON.stringify(line).includes('can’t read the stored state')),
  };
}

test('unreadable states are reported in health, inspection and the log, and the node stays ready', async () => {
  await run(second, async (add) => [await add('a'), await add('b')]);
  const { result, warnings } = await run(first, async (add, node) => {
    for (const id of ['a', 'b', 'a']) await add(id).catch(() => {});
    return { health: node.health(), entities: node.inspect().entities };
  });
  expect(result).toMatchObject({
    health: { ready: true, warnings: [expect.stringContaining('2 entities of "cart"')] },
    entities: [{ kind: 'cart', unreadable: 2 }],
  });
  expect(warnings).toHaveLength(1);
  const after = await run(second, async (add, node) => [await add('a'), node.health().warnings]);
  expect(after.result).toEqual(['{"n":2,"tags":["new"]}', undefined]);
});

test('an older application version reads and preserves fields that an additive migration has added', async () => {
  type Line = { readonly sku: string; readonly note?: string };
  const Order = protocol('order', { put: ask<string[], void>(), read: ask<void, string>() });
  const common = {
    apply(state: { lines: Line[] }, line: Line): void {
      state.lines.push(line);
    },
  };
  const early = durable(Order, {
    ...common,
    state: () => ({ lines: [] as Line[] }),
    on: {
      put(ctx, skus) {
        for (const sku of skus) ctx.record({ sku });
      },
      read: (ctx) => JSON.stringify(ctx.state),
    },
  });
  const late = durable(Order, {
    ...common,
    state: () => ({ lines: [] as Line[], total: 1 }),
    migrate: {
      1: {
        additive: true,
        state: ({ lines }: { lines: Line[] }) => ({
          lines: lines.map((line) => ({ note: 'none', ...line })),
          total: -1,
        }),
        event: (line: Line) => ({ note: 'none', ...line }),
      },
    },
    on: {
      put(ctx, skus) {
        for (const sku of skus) ctx.record({ sku, note: `a ${sku}` });
      },
      read: (ctx) => JSON.stringify(ctx.state),
    },
  });
  const application = async (of: typeof early | typeof late, ...calls: string[][]): Promise<unknown> => {
    const node = await world.start(`node${(number += 1)}`, { joinAddresses: [] });
    const orders = node.entities(of as typeof early, { store: () => store, stateLoss: 'accepted' });
    for (const skus of calls) await settle(orders.get('7').ask.put(skus));
    const state: unknown = JSON.parse(await settle(orders.get('7').ask.read()));
    await settle(node.stop());
    return state;
  };
  await application(late, ['pen'], ['ink']);
  const known = [
    { sku: 'pen', note: 'a pen' },
    { sku: 'ink', note: 'a ink' },
  ];
  const added = [{ sku: 'cap' }, { sku: 'nib' }];
  expect(await application(early, ['cap', 'nib'])).toEqual({ lines: [...known, ...added], total: 1 });
  // A handler that records two events writes a snapshot, so the older version has replaced all stored data.
  expect((await store.read?.('order/7'))?.events).toEqual([]);
  const migrated = added.map((line) => ({ ...line, note: 'none' }));
  expect(await application(late)).toEqual({ lines: [...known, ...migrated], total: 1 });
});
