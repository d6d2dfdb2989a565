// Tests `ctx.entities` and `ctx.publish`. Lines that are marked with @ts-expect-error must not compile.
import {
  actor,
  ask,
  type ClusterContext,
  durable,
  memoryStateStore,
  message,
  pool,
  protocol,
  stream,
  topic,
} from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';

const Stock = protocol('stock', { take: ask<number, string>() });
const stock = actor(Stock, {
  state: () => ({ left: 10 }),
  on: { take: (ctx, count) => `${(ctx.state.left -= count)} ${ctx.entityId}` },
});
const storedStock = durable(Stock, {
  state: () => ({ left: 10 }),
  on: { take: (ctx, count) => `${(ctx.state.left -= count)} ${ctx.entityId}` },
});
const inMemory = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
const sales = topic<string>('sales');

async function sell(ctx: ClusterContext): Promise<string> {
  const left = await ctx.entities(Stock).get('pens').ask.take(1);
  ctx.publish(sales, left);
  return left;
}

const Seller = protocol('seller', {
  sell: ask<void, string>(),
  delegate: ask<void, string>(),
  sales: stream<void, string>(),
});
const Child = protocol('child', { sell: ask<void, string>() });
const child = actor(Child, { on: { sell } });
const seller = actor(Seller, {
  on: {
    sell,
    delegate: (ctx) => ctx.spawn(child).ask.sell(),
    async *sales(ctx) {
      yield await sell(ctx);
    },
  },
});

test('ctx.entities and ctx.publish reach another node from an entity, its child, a stream handler, a plain actor and a pool', async () => {
  const world = new World();
  const { simulation } = world;
  await world.of('ab');
  const [a, b] = [world.node('a'), world.node('b')];
  a.entities(stock);
  const published = a.subscribe(sales);
  const ada = b.entities(seller).get('ada');
  await simulation.settle(published.ready);

  const calls = [
    () => ada.ask.sell(),
    () => ada.ask.delegate(),
    async () => (await ada.stream.sales().next()).value,
    () => b.registerActor(seller).ask.sell(),
    () => b.system.spawn(pool(seller, { size: 2, policy: 'random' })).ask.sell(),
  ];
  for (const [index, call] of calls.entries()) {
    expect(await simulation.settle(call())).toBe(`${9 - index} pens`);
    expect((await simulation.settle(published.next())).value).toBe(`${9 - index} pens`);
  }
});

test('an actor can still publish and call entities after its node has rejoined the cluster', async () => {
  const world = new World();
  const { simulation } = world;
  await world.of('ab');
  const [a, c] = [world.node('a'), world.make('c')];
  a.entities(stock);
  const keeper = c.registerActor(
    actor(Child, {
      state: () => ({ take: async () => 'not started' }),
      onStart(ctx) {
        const stocks = ctx.entities(Stock);
        ctx.state.take = () => stocks.get('pens').ask.take(1);
      },
      on: { sell: async (ctx) => ctx.publish(sales, await ctx.state.take()) },
    }),
  );
  await simulation.advance(1);
  await simulation.settle(c.start());
  await world.agree('abc');
  const published = a.subscribe(sales);
  await simulation.settle(published.ready);
  expect(await simulation.settle(keeper.ask.sell())).toBe('accepted');
  expect((await simulation.settle(published.next())).value).toBe('9 pens');

  const before = c.self().incarnation ?? 0;
  simulation.pause('c', 30_000);
  await world.waitForEvent('a', 'dead c');
  await world.agree('abc');
  await simulation.advance(1_000);
  expect(c.self().incarnation).toBeGreaterThan(before);

  expect(await simulation.settle(keeper.ask.sell())).toBe('accepted');
  expect((await simulation.settle(published.next())).value).toBe('8 pens');
});

test('ctx.entities() throws if it is given an actor definition instead of a protocol', async () => {
  const world = new World();
  const node = await world.start('a', { joinAddresses: [] });
  const confused = actor(Child, {
    on: {
      sell(ctx) {
        // @ts-expect-error The value has the wrong type for the topic.
        ctx.publish(sales, 1);
        // @ts-expect-error The argument must be a protocol.
        return ctx.entities(stock).get('pens').path;
      },
    },
  });
  const answer = world.simulation.settle(node.registerActor(confused).ask.sell());
  await expect(answer).rejects.toThrow('ctx.entities() takes a protocol');
});

test('an actor defined with durable() can run as a singleton, but cannot be passed to registerActor()', async () => {
  const world = new World();
  const node = await world.start('a', { joinAddresses: [] });
  const only = node.singleton(storedStock, { name: 'main', ...inMemory });
  expect(await world.simulation.settle(only.ask.take(1))).toBe('9 main');
  // @ts-expect-error An entity can't be spawned.
  expect(() => node.registerActor(storedStock)).toThrow('"stock" is defined with durable()');
});

test('remind() accepts only messages of the entity’s protocol', async () => {
  const world = new World();
  const { simulation } = world;
  const node = await world.start('a', { joinAddresses: [] });
  const stocks = node.entities(storedStock, inMemory);
  const time = { afterMs: 60_000 };
  await simulation.settle(stocks.remind('pens', 'x', time, message('take', 1)));
  // @ts-expect-error The payload has the wrong type.
  await simulation.settle(stocks.remind('pens', 'x', time, message('take', 'one')));
  // @ts-expect-error The name is misspelt.
  const misspelt = stocks.remind('pens', 'x', time, message('tkae', 1));
  await expect(simulation.settle(misspelt)).rejects.toMatchObject({ code: 'ACTOR_UNKNOWN_MESSAGE' });
});
