import {
  ActorError,
  ask,
  durable,
  memoryStateStore,
  protocol,
  reliable,
  type StateStore,
  tell,
} from '@actor/core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';

import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { World } from '../world.ts';

let world: World;
let paid: number;
beforeEach(() => ([world, paid] = [new World(), 0]));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);

const Order = protocol('order', { add: ask<void, number>(), count: ask<void, number>(), pay: tell() });
const order = durable(Order, {
  state: () => ({ count: 0 }),
  on: {
    add(ctx) {
      ctx.state.count += 1;
      return ctx.state.count;
    },
    count: (ctx) => ctx.state.count,
    pay(ctx) {
      paid += 1;
      ctx.state.count += 1;
    },
  },
});

async function start(store: StateStore, options: { remember?: boolean; passivateAfterMs?: number } = {}) {
  const node = await world.start('a', { joinAddresses: [] });
  return node.entities(order, { shards: 1, store: () => store, stateLoss: 'accepted', ...options });
}

describe('delete(id) of a damaged entity', () => {
  async function undecodable() {
    const store = memoryStateStore()();
    await store.start();
    await store.load('order/7', 1);
    await store.save('order/7', Uint8Array.of(0xc1), { epoch: 1, version: 1 });
    return start(store);
  }

  test('delete(id) succeeds even if the entity fails to start for an earlier message', async () => {
    const orders = await undecodable();
    const { ask: call } = orders.get('7');
    const results = await settle(Promise.allSettled([call.count(), orders.delete('7')]));
    expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
    expect(await settle(call.add())).toBe(1);
  });

  test('delete(id) succeeds after the entity has failed to start', async () => {
    const orders = await undecodable();
    await expect(settle(orders.get('7').ask.count())).rejects.toThrow('failed to start');
    await settle(orders.delete('7'));
    expect(await settle(orders.get('7').ask.add())).toBe(1);
  });

  test('only delete(id) lets the store discard a corrupt state', async () => {
    const store = memoryStateStore()();
    const load = store.load.bind(store);
    let isDamaged = true;
    store.load = async (key, epoch, options) => {
      if (key === 'order/7' && options?.discardsDamaged === true) isDamaged = false;
      if (key === 'order/7' && isDamaged)
        throw new ActorError('ACTOR_STORAGE_CORRUPT', 'A byte has changed.');
      return load(key, epoch, options);
    };
    const orders = await start(store);
    await expect(settle(orders.get('7').ask.count())).rejects.toThrow('A byte has changed');
    expect(isDamaged).toBe(true);
    await settle(orders.delete('7'));
    expect(await settle(orders.get('7').ask.add())).toBe(1);
  });
});

describe('the list of remembered entities', () => {
  const store = { current: memoryStateStore()() };
  beforeEach(() => (store.current = memoryStateStore()()));
  const stored = async (): Promise<string> => {
    const { value, events } = await store.current.read('order:0');
    return Buffer.concat([value ?? Buffer.of(), ...events]).toString('latin1');
  };

  test.each([
    ['while it is active', 0],
    ['after it was passivated', 2_000],
  ])(
    'deleting an entity %s removes its id from the stored list of entities to reactivate',
    async (_, idleMs) => {
      const orders = await start(store.current, { remember: true, passivateAfterMs: 1_000 });
      await settle(orders.get('ann@example.org').ask.add());
      await world.simulation.advance(idleMs);
      expect(await stored()).toContain('ann@');
      await settle(orders.delete('ann@example.org'));
      expect(await stored()).not.toContain('ann@');
      await settle(orders.get('ann@example.org').ask.count());
      await world.simulation.advance(2_000);
      expect(await stored()).not.toContain('ann@');
    },
  );

  test('a long list of remembered entities is compacted once for many deletions', async () => {
    const orders = await start(store.current, { remember: true });
    const ids = Array.from({ length: 300 }, (_, number) => `<${number}>`);
    await settle(Promise.all(ids.map((id) => orders.get(id).ask.add())));
    for (const id of ['<1>', '<2>']) await settle(orders.delete(id));
    expect(await stored()).toContain('<1>');
    await world.simulation.advance(5_000);
    const text = await stored();
    expect(ids.filter((id) => !text.includes(id))).toEqual(['<1>', '<2>']);
  });
});

test('a message that is resent to a deleted entity is still deduplicated after the shard moves to another node and back', async () => {
  const shared = Object.assign(memoryStateStore()(), { scope: 'cluster', stop: async () => {} } as const);
  const options = { shards: 8, store: () => shared as StateStore };
  const a = await world.start('a', { joinAddresses: [] });
  const orders = a.entities(order, options);
  const pay = (id: string, key: string) => settle(reliable(orders.get(id)).tell.pay(undefined, { key }));
  const ids = Array.from({ length: 20 }, (_, number) => `${number}`);
  for (const id of ids) await pay(id, 'first');
  const b = await world.start('b', { joinAddresses: [a.address] });
  b.entities(order, options);
  await world.simulation.advance(30_000);
  const owners = await settle(Promise.all(ids.map((id) => a.locate(orders.get(id)))));
  const moved = `${owners.indexOf('b')}`;
  expect(ids).toContain(moved);
  await pay(moved, 'second');
  await settle(orders.delete(moved));
  await settle(b.stop({ leave: true }));
  await world.simulation.advance(10_000);
  await pay(moved, 'second');
  expect(paid).toBe(ids.length + 1);
});
