import { randomUUID } from 'node:crypto';
import { type ClusterManager, defineApp } from '@actor/cluster';
import { ask, durable, protocol, reliable, tell } from '@actor/core';
import { afterEach, expect, test, vi } from 'vitest';
import { fakePostgres, testCluster, type TestCluster } from '../src/index.ts';

afterEach(() => void vi.unstubAllEnvs());

const Stock = protocol('stock', { left: ask<void, number>(), take: ask(), takeIfLeft: ask() });
const stock = durable(Stock, {
  state: () => ({ left: 1 }),
  on: {
    left: ({ state }) => state.left,
    take: ({ state }) => void (state.left -= 1),
    takeIfLeft: ({ state }) => void (state.left = Math.max(0, state.left - 1)),
  },
});
const host = defineApp((cluster) => ({ cluster, stocks: cluster.entities(stock) }));
type Shop = TestCluster<ReturnType<typeof host>>;

/** Two buyers want the last item, 5 ms apart. `take` is the planted bug: it trusts the buyer's earlier check. */
const buyTwice = (how: 'take' | 'takeIfLeft') => async (shop: Shop) => {
  const lamp = shop.app.stocks.get('lamp');
  const buy = async () => (await lamp.ask.left()) > 0 && lamp.ask[how]();
  await lamp.ask.left();
  await Promise.all([buy(), shop.sleep(5).then(buy)]);
  expect(await lamp.ask.left()).toBe(0);
};

test('seeds find a race between two senders that one run misses, and the failure can be repeated', async () => {
  const failureOf = (options: { seed?: number; seeds: number }) =>
    testCluster({ host, ...options }, buyTwice('take')).then(String, String);
  await testCluster({ host }, buyTwice('take'));

  const failure = await failureOf({ seeds: 20 });
  const seed = Number(/ACTOR_TEST_SEED=(\d+)/.exec(failure)?.[1]);
  expect(failure).toMatch(new RegExp(`With seed ${seed}, .*expected -1 to be`));
  expect(await failureOf({ seed, seeds: 1 })).toBe(failure);
  vi.stubEnv('ACTOR_TEST_SEED', `${seed}`);
  expect(await failureOf({ seed: 100, seeds: 20 })).toBe(failure);
  await testCluster({ host, seeds: 20 }, buyTwice('takeIfLeft'));
});

test('the random ids and numbers of handlers and of the test follow the seed, and no others do', async () => {
  const draw = () => [crypto.randomUUID(), randomUUID(), String(Math.random())];
  const dice = durable(protocol('dice', { roll: ask<void, string[]>() }), {
    on: { roll: async () => await Promise.resolve().then(draw) },
  });
  const app = defineApp((cluster) => cluster.entities(dice));
  const drawAll = async (seed: number): Promise<string[]> => {
    const drawn: string[] = [];
    await testCluster({ host: app, standalone: true, seed, seeds: 1 }, async (cluster) => {
      drawn.push(...(await cluster.app.get('one').ask.roll()), ...draw());
      await cluster.crash();
      drawn.push(...(await cluster.app.get('one').ask.roll()), ...draw());
    });
    return drawn;
  };
  const readGlobals = () => [Reflect.get(crypto, 'randomUUID'), randomUUID, Math.random];
  const originals = readGlobals();
  const running = Promise.all([drawAll(1), drawAll(1), drawAll(2)]);
  const outside = draw();
  const [first, repeated, other] = await running;
  expect(repeated).toEqual(first);
  expect(new Set([...first, ...other, ...outside]).size).toBe(27);
  expect(first[0]).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
  expect(readGlobals()).toEqual(originals);
});

test.each([
  [undefined, '3', 1],
  [2, '', 2],
  [2, '3', 3],
  [2, '1', 2],
])('with seeds: %s and ACTOR_TEST_SEEDS="%s", the test runs %i time(s)', async (seeds, variable, runs) => {
  vi.stubEnv('ACTOR_TEST_SEEDS', variable);
  const body = vi.fn<() => void>();
  await testCluster({ host, standalone: true, seeds }, body);
  expect(body).toHaveBeenCalledTimes(runs);
});

test.each(['ACTOR_TEST_SEED', 'ACTOR_TEST_SEEDS'])('an invalid %s is named', async (variable) => {
  vi.stubEnv(variable, 'all');
  await expect(testCluster({ host, seeds: 1 }, () => {})).rejects.toThrow(variable);
});

test('two entities share a node under some seeds, and not under others', async () => {
  const outcomes = new Set<boolean>();
  await testCluster({ host, seeds: 6 }, async ({ app: { cluster, stocks } }) => {
    const refs = [stocks.get('a'), stocks.get('b')];
    for (const ref of refs) await ref.ask.left();
    const [a, b] = await Promise.all(refs.map((ref) => cluster.locate(ref)));
    outcomes.add(a === b);
  });
  expect(outcomes.size).toBe(2);
});

test.each(['the given store', 'fakePostgres()'])('with seeds, writes to %s take time', async (name) => {
  const durationOf = async (seeds?: number): Promise<number> => {
    const own = name === 'fakePostgres()' ? fakePostgres().state : undefined;
    let durationMs = 0;
    await testCluster(
      { host: (cluster, store) => host(cluster, own ?? store), standalone: true, seeds },
      async (t) => {
        const startMs = t.now();
        for (let count = 0; count < 100; count++) await t.app.stocks.get('a').ask.take();
        durationMs = t.now() - startMs;
      },
    );
    return durationMs;
  };
  expect(await durationOf(1)).toBeGreaterThan((await durationOf()) + 20);
});

test('a crash during delayed writes keeps each state together with its statements', async () => {
  let db = fakePostgres();
  const order = durable(protocol('order', { pay: ask(), paid: ask<void, number>() }), {
    state: () => ({ paid: 0 }),
    on: {
      pay(ctx) {
        db.onCommit(ctx, (tx) => tx.query('insert into invoice default values'));
        ctx.state.paid += 1;
      },
      paid: ({ state }) => state.paid,
    },
  });
  const hostOrders = (cluster: ClusterManager) => cluster.entities(order, { store: db.state });
  const beforeEach = () => (db = fakePostgres());
  await testCluster({ host: hostOrders, beforeEach, standalone: true, seeds: 3 }, async (t) => {
    const orders = () => Array.from({ length: 20 }, (_, id) => t.app.get(`${id}`));
    await Promise.race(orders().map((one) => one.ask.pay()));
    await t.crash();
    const paid = await Promise.all(orders().map((one) => one.ask.paid()));
    expect(paid).toContain(0);
    expect(db.committed).toHaveLength(paid.filter(Boolean).length);
  });
});

test('a fakePostgres() that two seeds share is refused', async () => {
  const { state } = fakePostgres();
  const run = testCluster({ host: (cluster) => host(cluster, state), standalone: true, seeds: 2 }, () => {});
  await expect(run).rejects.toThrow(/With seed 2, .*beforeEach/);
});

test('a message that stays undelivered in fakePostgres() fails the test', async () => {
  const Unhosted = protocol('mail', { send: tell() });
  const user = durable(protocol('user', { signUp: ask() }), {
    on: { signUp: (ctx) => ctx.outbox(Unhosted, 'ada').tell.send() },
  });
  const { state: store } = fakePostgres();
  const run = testCluster(
    { host: (cluster) => cluster.entities(user, { store }), standalone: true, seeds: 1 },
    ({ app }) => app.get('ada').ask.signUp(),
  );
  await expect(run).rejects.toThrow('mail/ada: an outbox message is undelivered');
});

test('a correct application passes crashes and a deploy under each seed', () =>
  testCluster({ host, seeds: 2 }, async (t) => {
    for (const step of [() => t.crash('node-1'), () => t.deploy(host), () => t.crash(), () => t.skip(1e7)]) {
      await reliable(t.app.stocks.get('a')).ask.take();
      await step();
      await t.app.stocks.get('a').ask.take();
    }
    expect(await t.app.stocks.get('a').ask.left()).toBe(-7);
  }));
