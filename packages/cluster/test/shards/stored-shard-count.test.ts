// Tests applications that restart with a different shard count.
import { durable, memoryStateStore, message, protocol, type StateStore, tell } from '@actor/core';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { LogRecorder, World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const Order = protocol('order', { due: tell() });
const due = new Set<string>();
const order = durable(Order, { on: { due: (ctx) => void due.add(ctx.entityId) } });
const ids = Array.from({ length: 50 }, (_, id) => `${id}`);

/** Returns a store that outlives its nodes, like a database. */
function database(): StateStore {
  const store = memoryStateStore()();
  store.stop = () => Promise.resolve();
  return store;
}

test('reminders still fire after a restart with a different shard count', async () => {
  const store = database();
  for (const [name, shards] of Object.entries({ a: 16, b: 5, c: 40 })) {
    const log = new LogRecorder();
    const node = await world.start(name, { joinAddresses: [], logger: log.logger });
    const orders = node.entities(order, { store: () => store, stateLoss: 'accepted', shards });
    await world.simulation.advance(30_000);
    expect(due.size).toBe(name === 'a' ? 0 : ids.length);
    due.clear();
    expect(node.inspect().shards).toMatchObject([{ total: 16 }]);
    expect(log.lines.filter((line) => JSON.stringify(line).includes('number of shards'))).toHaveLength(
      name === 'a' ? 0 : 1,
    );
    for (const id of ids) await settle(orders.remind(id, 'due', { afterMs: 10_000 }, message('due')));
    await settle(node.stop());
  }
});

test('a node is not ready if a store that was unavailable at startup turns out to have a different shard count', async () => {
  const store = database();
  const first = await world.start('a', { joinAddresses: [] });
  first.entities(order, { store: () => store, stateLoss: 'accepted', shards: 16 });
  await world.simulation.advance(1_000);
  await settle(first.stop());
  const load = store.load.bind(store);
  store.load = () => Promise.reject(new Error('away'));
  const node = await world.start('b', { joinAddresses: [] });
  node.entities(order, { store: () => store, stateLoss: 'accepted', shards: 5 });
  await world.simulation.advance(5_000);
  store.load = load;
  await world.simulation.advance(5_000);
  expect(node.health()).toMatchObject({ ready: false });
  expect(JSON.stringify(node.health().reasons)).toContain('16 shards');
});
