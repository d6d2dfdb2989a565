// An entity type is bound to its store, and a node with another store refuses that type.

import {
  ActorError,
  ask,
  durable,
  memoryStateStore,
  protocol,
  reliable,
  type StateStore,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ClusterChanges } from '../../src/clustering/ownership/cluster-changes.ts';
import { type ClusterConfig, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const Ledger = protocol('ledger', { note: tell(), count: ask<void, number>() });
const ledger = durable(Ledger, {
  state: () => ({ count: 0 }),
  on: { note: (ctx) => void (ctx.state.count += 1), count: (ctx) => ctx.state.count },
});
const Wallet = protocol('wallet', { add: ask<number, number>() });
const wallet = durable(Wallet, {
  state: () => ({ cents: 0 }),
  on: {
    add(ctx, cents) {
      if (cents > 0) ctx.outbox(Ledger, ctx.entityId).tell.note();
      return (ctx.state.cents += cents);
    },
  },
});
const ids = ['1', '2', '3', '4', '5', '6', '7', '8'];
const each = (value: number): number[] => ids.map(() => value);

/** Returns a store that all nodes share. While `isDown` is set, it doesn't start. */
function database(name: string, changes: Partial<StateStore> = {}) {
  const memory = memoryStateStore()();
  const server = { isDown: false };
  const store: StateStoreFactory = ({ onCreated }) => {
    const connection: StateStore = {
      scope: 'cluster',
      valueMaxBytes: memory.valueMaxBytes,
      start: () => (server.isDown ? Promise.reject(new Error('no route to host')) : memory.start()),
      stop: async () => {},
      [Symbol.asyncDispose]: async () => {},
      identify: async () => ({ id: `id-of-${name}`, description: `the database "${name}"` }),
      load: memory.load.bind(memory),
      read: memory.read.bind(memory),
      save: memory.save.bind(memory),
      append: memory.append.bind(memory),
      delete: memory.delete.bind(memory),
      index: memory.index,
      queue: memory.queue,
      items: memory.items,
      ...changes,
    };
    onCreated?.(connection);
    return connection;
  };
  return { store, server, countKeys: () => memory.index.countKeys('wallet') };
}

const withoutIdentity =
  (store: StateStoreFactory): StateStoreFactory =>
  (context) => ({ ...store({ ...context, onCreated: undefined }), identify: undefined });

function setUp(seed = 1) {
  const world = new World(seed);
  onTestFinished(() => world.stop());
  const { simulation } = world;
  const ledgers = database('ledgers');
  const isReady = (name: string): boolean => world.node(name).health().ready;
  const refusalOf = (name: string) =>
    world
      .node(name)
      .health()
      .reasons.find((reason) => reason.includes('The entity type "wallet"'));
  return {
    world,
    refusalOf,
    /** Starts or restarts the nodes, and waits until each is ready or refuses the wallets. */
    start: async (
      stores: Record<string, StateStoreFactory | undefined>,
      config: Partial<ClusterConfig> = {},
    ) => {
      const names = Object.keys(stores);
      await simulation.settle(Promise.all(names.map(async (name) => world.seats.get(name)?.cluster.stop())));
      const nodes = Object.entries(stores).map(([name, store]) => {
        const node = world.make(name, { ...world.withRaft(name), ...config });
        node.entities(wallet, { store: store ?? memoryStateStore(), shards: 6, stateLoss: 'accepted' });
        node.entities(ledger, { store: ledgers.store, shards: 6 });
        return node;
      });
      await simulation.settle(Promise.all(nodes.map((node) => node.start())));
      const isDown = (name: string): boolean => world.node(name).health().reasons.join().includes('no route');
      await simulation.runUntil(() =>
        names.every((name) => isReady(name) || refusalOf(name) || isDown(name)),
      );
      await simulation.advance(2_000);
    },
    owned: (name: string) =>
      world
        .node(name)
        .inspect()
        .shards.map(({ owned }) => owned),
    add: (name: string, cents: number) =>
      simulation.settle(
        Promise.all(ids.map((id) => reliable(world.node(name).entities(Wallet).get(id)).ask.add(cents))),
      ),
  };
}

async function startWithMoney(wrap = (store: StateStoreFactory) => store) {
  const cluster = setUp();
  const [right, wrong] = [database('right'), database('wrong')];
  const store = wrap(right.store);
  await cluster.start({ a: store, b: store, c: store });
  await cluster.add('a', 100);
  return { ...cluster, right, wrong };
}

test('a node with another store refuses only that type, until its address is corrected', async () => {
  const { world, start, add, owned, refusalOf, right, wrong } = await startWithMoney();
  const { simulation } = world;
  await start({ c: wrong.store });
  expect(refusalOf('c')).toContain(
    'is bound to the database "right" (id id-of-right), but this node has the database "wrong" (id id-of-wrong)',
  );
  expect(['a', 'b', 'c'].map((name) => world.node(name).health().ready)).toEqual([true, true, false]);
  expect(owned('c')).toEqual([0, 2]);
  expect(await add('c', 1)).toEqual(each(101));
  const node = world.node('c');
  expect(await simulation.settle(node.entities(Wallet).exists('1'))).toBe(true);
  await expect(simulation.settle(node.exportPage({}))).rejects.toThrow('is bound to');
  // The ledgers on c read the wallets' outbox through the other nodes.
  await simulation.advance(1_000);
  const counts = Promise.all(ids.map((id) => node.entities(Ledger).get(id).ask.count()));
  expect(await simulation.settle(counts)).toEqual(each(2));
  expect(await wrong.countKeys()).toBe(0);

  await start({ c: right.store });
  expect(owned('c')).toEqual([2, 2]);
  expect(await add('c', 0)).toEqual(each(101));
});

test('if all nodes restart with another store, calls fail with the cause', async () => {
  const { world, start, add, right, wrong } = await startWithMoney();
  await start({ a: wrong.store, b: wrong.store, c: wrong.store });
  const wallets = world.node('a').entities(Wallet);
  for (const call of [() => wallets.get('1').ask.add(1), () => wallets.exists('1')])
    await expect(world.simulation.settle<unknown>(call())).rejects.toMatchObject({
      code: 'ACTOR_STORAGE_UNAVAILABLE',
      message: expect.stringContaining('is bound to the database "right"'),
    });
  expect(await wrong.countKeys()).toBe(0);
  await start({ b: right.store });
  expect(await add('a', 0)).toEqual(each(100));
});

test.each([1, 2, 3])(
  'of nodes that start a new type with different stores, one binds it (seed %i)',
  async (seed) => {
    const { start, add, refusalOf } = setUp(seed);
    const [a, b, c] = [database('a'), database('b'), database('c')];
    await start({ a: a.store, b: b.store, c: c.store });
    expect(['a', 'b', 'c'].filter(refusalOf)).toHaveLength(2);
    await add('a', 1);
    const counts = await Promise.all([a, b, c].map(({ countKeys }) => countKeys()));
    expect(counts.toSorted((one, other) => one - other)).toEqual([0, 0, ids.length]);
  },
);

test('a store that is unreachable at the start is checked when it answers', async () => {
  const { world, start, owned, refusalOf, right, wrong } = await startWithMoney();
  right.server.isDown = wrong.server.isDown = true;
  await start({ b: right.store });
  await start({ c: wrong.store });
  right.server.isDown = wrong.server.isDown = false;
  await world.simulation.runUntil(() => refusalOf('c') !== undefined && owned('b')[0] === 3);
  expect(owned('c')[0]).toBe(0);
});

test('a new type is bound although its store is unreachable at the first start', async () => {
  const { world, start, add } = setUp();
  const { store, server } = database('late');
  server.isDown = true;
  await start({ a: store, b: store, c: store });
  server.isDown = false;
  await world.simulation.runUntil(() => world.node('a').health().ready);
  expect(await add('a', 1)).toEqual(each(1));
});

test('if a store throws the error of its driver at the start, a call that finds no owner is retryable', async () => {
  const { world } = setUp();
  const { store, server } = database('late');
  server.isDown = true;
  const nodes = ['a', 'b', 'c'].map((name) => world.make(name, world.withRaft(name)));
  for (const node of nodes) node.entities(wallet, { store, where: { zone: 'none' } });
  await world.simulation.settle(Promise.all(nodes.map((node) => node.start())));
  await world.simulation.advance(5_000);
  const call = world.node('a').entities(Wallet).get('1').ask.add(1);
  await expect(world.simulation.settle(call)).rejects.toMatchObject({
    retryable: true,
    outcome: 'none',
    message: expect.stringContaining('no route to host'),
  });
});

test.each([
  ['a new type', false],
  ['a bound type', true],
])(
  'while the store of %s can’t be checked for lack of a quorum, calls fail with a retryable error',
  async (_, isBound) => {
    const { world, start, add } = setUp();
    const { simulation } = world;
    const { store, server } = database('late');
    if (isBound) await start({ a: store, b: store, c: store });
    server.isDown = true;
    await start({ a: store, b: store, c: store });
    const noQuorum = new ActorError('ACTOR_NO_QUORUM', 'no leader has confirmed the read', {
      outcome: 'none',
    });
    const catchUp = vi.spyOn(ClusterChanges.prototype, 'catchUp').mockRejectedValue(noQuorum);
    onTestFinished(() => catchUp.mockRestore());
    server.isDown = false;
    await simulation.advance(2_000);

    const wallets = world.node('a').entities(Wallet);
    const calls = [
      () => wallets.get('1').ask.add(1),
      () => wallets.exists('1'),
      () => wallets.reminders('1'),
    ];
    for (const call of calls)
      await expect(simulation.settle<unknown>(call())).rejects.toMatchObject({
        retryable: true,
        outcome: 'none',
        message: expect.stringContaining(noQuorum.message),
      });
    catchUp.mockRestore();
    expect(await add('a', 1)).toEqual(each(1));
  },
);

test('a type that has run without a binding is bound only to a store on which it has run', async () => {
  const { start, add, refusalOf, right, wrong } = await startWithMoney(withoutIdentity);
  await start({ c: wrong.store });
  expect(refusalOf('c')).toContain('has run on another store before, but this node has the database "wrong"');
  expect(await add('c', 0)).toEqual(each(100));
  await start({ b: right.store });
  expect(refusalOf('c')).toContain('is bound to the database "right"');
});

test('a wrapper has the identity of the store in it', async () => {
  const wrap =
    (store: StateStoreFactory): StateStoreFactory =>
    (context) => ({ ...store(context), identify: undefined });
  const { start, refusalOf, right, wrong } = await startWithMoney(wrap);
  await start({ b: right.store, c: wrap(wrong.store) });
  expect(refusalOf('b')).toBeUndefined();
  expect(refusalOf('c')).toContain('is bound to the database "right"');
});

test('node-local stores are not bound, and a shared store can follow them', async () => {
  const { start, add, refusalOf } = setUp();
  const local = (name: string) => database(name, { scope: 'node' }).store;
  await start({ a: local('a'), b: local('b'), c: undefined });
  expect(['a', 'b', 'c'].filter(refusalOf)).toEqual([]);
  const { store } = database('shared');
  await start({ a: store, b: store, c: store });
  expect(await add('a', 1)).toEqual(each(1));
});

test('maintenance mode binds another store, but not while a node serves the bound one', async () => {
  const { start, add, refusalOf, right } = await startWithMoney();
  const { store } = database('next');
  await start({ c: store }, { maintenance: true });
  expect(refusalOf('c')).toContain('is bound to the database "right"');
  await start({ a: store, b: store, c: store }, { maintenance: true });
  await start({ a: store, b: store, c: right.store });
  expect(refusalOf('c')).toContain('is bound to the database "next"');
  expect(await add('c', 1)).toEqual(each(1));
});

test('a node that is refused in maintenance mode does not bind its store when the others stop', async () => {
  const { world, start, add, refusalOf, right, wrong } = await startWithMoney();
  await start({ a: right.store, b: right.store, c: right.store }, { maintenance: true });
  // Two nodes have the wrong store, so that they keep a quorum.
  for (const name of ['b', 'c']) await start({ [name]: wrong.store }, { maintenance: true });
  expect(['a', 'b', 'c'].filter(refusalOf)).toEqual(['b', 'c']);
  await world.simulation.settle(world.node('a').stop());
  await world.simulation.advance(5_000);
  await start({ a: right.store, b: right.store, c: wrong.store });
  expect(['a', 'b', 'c'].filter(refusalOf)).toEqual(['c']);
  expect(await add('c', 0)).toEqual(each(100));
});

test('maintenance mode binds another store after all nodes were killed', async () => {
  const { world, start, add, refusalOf } = await startWithMoney();
  const { store } = database('next');
  for (const name of ['a', 'b', 'c']) world.crash(name);
  world.seats.clear();
  await start({ a: store, b: store, c: store }, { maintenance: true });
  await world.simulation.runUntil(() => !['a', 'b', 'c'].some(refusalOf));
  await start({ a: store, b: store, c: store });
  expect(await add('a', 1)).toEqual(each(1));
});

test('a node that waits for a quorum still takes the number of shards from its store', async () => {
  const { world, add, right } = await startWithMoney();
  const { simulation } = world;
  await world.stop();
  const startNode = (name: string): Promise<void> => {
    const node = world.make(name, world.withRaft(name));
    node.entities(wallet, { store: right.store, shards: 8 });
    return node.start();
  };
  const first = startNode('a');
  await simulation.advance(4_000);
  await simulation.settle(Promise.all([first, startNode('b'), startNode('c')]));
  expect(await add('a', 0)).toEqual(each(100));
  await simulation.advance(3_000);
  expect(world.node('a').health().reasons).toEqual([]);
});

test('a node that was cut off during a move refuses the type when it returns', async () => {
  const { world, start, owned, refusalOf } = await startWithMoney();
  const { store } = database('next');
  const mend = world.network.isolate('c');
  await start({ a: store, b: store }, { maintenance: true });
  await world.simulation.runUntil(() => refusalOf('a') === undefined && refusalOf('b') === undefined);
  await start({ a: store, b: store });
  mend();
  await world.simulation.runUntil(() => refusalOf('c') !== undefined && owned('c').join() === '0,2');
});

test('a replicated store is identified by its group', async () => {
  const { start, add, refusalOf, wrong } = await startWithMoney(() => replicatedState());
  for (const store of [replicatedState({ group: 'other' }), wrong.store]) {
    await start({ c: store });
    expect(refusalOf('c')).toContain('is bound to the replicated store "entity-state"');
    expect(await add('c', 0)).toEqual(each(100));
  }
});
