// Tests what happens to work in flight when entities move because a node leaves or joins.
import { actor, ask, isActorError, protocol, stream } from '@actor/core';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterConfig, ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const Stock = protocol('stock', { take: ask<void, string>(), hang: ask<void, void>() });
const Relay = protocol('relay', { pass: ask<readonly string[], string>() });
const Order = protocol('order', { place: ask<string, string>() });
const Clock = protocol('clock', { count: stream<number, { value: number; by: string }>() });

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const pause = (ms: number): Promise<void> =>
  new Promise((resolve) => void world.simulation.after(ms, resolve));
const ids = Array.from({ length: 10 }, (_, number) => `${number}`);
/** Enough ids that every node owns one, however the shards are assigned. */
const manyIds = Array.from({ length: 30 }, (_, number) => `${number}`);

/** Hosts orders, which ask the stock entities, and the stock entities, whose handlers take a while. */
function hostEntities(node: ClusterManager, shards = 16): void {
  const { nodeId } = node.self();
  const stock = actor(Stock, {
    on: {
      async take() {
        await pause(20);
        return nodeId;
      },
      hang: () => new Promise<void>(() => {}),
    },
  });
  const order = actor(Order, {
    on: {
      async place(_, id) {
        await pause(20);
        return node.entities(Stock).get(id).ask.take();
      },
    },
  });
  node.entities(stock, { shards });
  node.entities(order, { shards });
}

async function startShop(names: string, configOf: (name: string) => Partial<ClusterConfig>): Promise<void> {
  const configs = Object.fromEntries([...names].map((name) => [name, configOf(name)]));
  for (const node of await world.of(names, {}, configs)) hostEntities(node);
  await world.simulation.advance(3_000);
}

/**
 * Sends orders from the named node continuously. The returned function stops that, and counts the asks by
 * outcome.
 */
function startCustomers(name: string, avoided?: string): () => Promise<Record<string, number>> {
  const results: Record<string, number> = {};
  const count = (what: string): void => void (results[what] = (results[what] ?? 0) + 1);
  let isOver = false;
  const shopping = ids
    .filter((id) => id !== avoided)
    .map(async (id, number) => {
      for (let turn = number; !isOver; turn += 7)
        await world
          .node(name)
          .entities(Order)
          .get(`${turn % 60}`)
          .ask.place(id)
          .then(
            () => count('answered'),
            (error: unknown) => count(isActorError(error) ? `${error.code} ${error.outcome}` : String(error)),
          )
          .then(() => pause(20));
    });
  return async () => {
    isOver = true;
    await settle(Promise.all(shopping));
    return results;
  };
}

const modes = {
  'without a consensus': (): Partial<ClusterConfig> => ({}),
  'with Raft': (name: string): Partial<ClusterConfig> => world.withRaft(name),
};

describe.each(Object.entries(modes))('%s', (_, configOf) => {
  test('asks between entities succeed while a node joins and leaves', async () => {
    await startShop('abc', configOf);
    const close = startCustomers('c');
    await world.simulation.advance(200);
    hostEntities(await world.start('d', configOf('d')));
    await world.simulation.advance(1_000);
    const sinceMs = world.simulation.nowMs;
    await settle(world.node('d').leave());
    expect(world.simulation.nowMs - sinceMs).toBeLessThan(1_500);
    await world.simulation.advance(200);
    const { answered, ...others } = await close();
    expect(others).toEqual({});
    expect(answered).toBeGreaterThan(50);
  });

  test('a stream of a moving entity fails with a retryable error, or continues if it has `resume`', async () => {
    const nodes = await world.of(
      'abc',
      {},
      Object.fromEntries([...'abc'].map((name) => [name, configOf(name)])),
    );
    for (const node of nodes) {
      const { nodeId: by } = node.self();
      const count = async function* (ctx: { every(ms: number): AsyncIterable<number> }, from: number) {
        let value = from;
        for await (const _ of ctx.every(20)) yield { value: value++, by };
      };
      node.entities(actor(Clock, { on: { count } }), { shards: 16 });
    }
    await world.simulation.advance(3_000);
    const watcher = world.node('c').entities(Clock);
    const ownerOf = async (id: string): Promise<string | undefined> =>
      (await settle(watcher.get(id).stream.count(1).next())).value?.by;
    let moving = '';
    for (const id of manyIds) if ((await ownerOf(id)) === 'a') moving = id;
    const ref = watcher.get(moving);
    const plain = (async () => {
      for await (const _ of ref.stream.count(1));
    })().catch((error: unknown) => error);
    const seen: { value: number; by: string }[] = [];
    const resumed = (async () => {
      const resume = (last?: { value: number }): number => (last?.value ?? 0) + 1;
      for await (const each of ref.stream.count(1, { resume })) if (seen.push(each) === 100) return;
    })();
    await world.simulation.advance(500);
    await settle(world.node('a').leave());
    expect(await settle(plain)).toMatchObject({
      code: 'ACTOR_SHARD_MOVING',
      retryable: true,
      outcome: 'unknown',
    });
    await settle(resumed);
    expect(seen.map(({ value }) => value)).toEqual(seen.map((_each, index) => index + 1));
    expect(new Set(seen.map(({ by }) => by)).size).toBe(2);
  });

  test('a handler that hangs while its node leaves fails only its own message', async () => {
    await startShop('abc', configOf);
    const stock = world.node('c').entities(Stock);
    let hanging = '';
    for (const id of manyIds) if ((await settle(stock.get(id).ask.take())) === 'a') hanging = id;
    const hung = stock.get(hanging).ask.hang(undefined, { timeoutMs: 30_000 });
    const behind = stock.get(hanging).ask.take(undefined, { timeoutMs: 30_000 });
    hung.catch(() => {});
    const close = startCustomers('c', hanging);
    await world.simulation.advance(200);
    await settle(world.node('a').leave());
    await expect(settle(hung)).rejects.toMatchObject({ code: 'ACTOR_STOP_TIMEOUT', outcome: 'unknown' });
    expect(['b', 'c']).toContain(await settle(behind));
    const { answered, ...others } = await close();
    expect(others).toEqual({});
    expect(answered).toBeGreaterThan(50);
  });
});

test('with Raft, an entity in a leaving shard still gets replies from other entities of that shard', async () => {
  const nodes = await world.of('ab', {}, { a: world.withRaft('a'), b: world.withRaft('b') });
  const [a, b] = nodes as readonly [ClusterManager, ClusterManager];
  const relay = (node: ClusterManager) => {
    const { nodeId } = node.self();
    return actor(Relay, {
      on: {
        async pass(_, [next, ...others]) {
          await pause(50);
          return next === undefined ? nodeId : node.entities(Relay).get(next).ask.pass(others);
        },
      },
    });
  };
  a.entities(relay(a), { shards: 1 });
  await world.simulation.advance(3_000);
  b.entities(relay(b), { shards: 1 });
  await world.simulation.advance(1_000);
  const from = b.entities(Relay);
  const passing = from.get('1').ask.pass(['2', '3', '4']);
  await world.simulation.advance(10);
  const sinceMs = world.simulation.nowMs;
  await settle(a.leave());
  expect(world.simulation.nowMs - sinceMs).toBeLessThan(1_000);
  expect(await settle(passing)).toBe('a');
  expect(await settle(from.get('1').ask.pass([]))).toBe('b');
});

test('with Raft, no ask fails when a node leaves while shards are moving to it', async () => {
  await startShop('abc', modes['with Raft']);
  const close = startCustomers('c');
  hostEntities(await world.start('d', world.withRaft('d')));
  await world.simulation.advance(50);
  await settle(world.node('d').leave());
  await world.simulation.advance(500);
  const { answered, ...others } = await close();
  expect(others).toEqual({});
  expect(answered).toBeGreaterThan(50);
});
