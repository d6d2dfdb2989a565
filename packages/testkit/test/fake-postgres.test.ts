import { ClusterManager } from '@actor/cluster';
import { ask, collection, durable, protocol, silentLogger, tell } from '@actor/core';
import { Simulation, stateItemsSuite, stateQueueSuite, virtualTime } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { describe, expect, test } from 'vitest';
import { type FakeConnection, type FakePostgres, fakePostgres, testCluster } from '../src/index.ts';

const Order = protocol('order', { pay: ask(), payments: ask<void, number>() });
type Body = (tx: FakeConnection) => Promise<unknown>;
const order = durable(Order, {
  state: (_: { db: FakePostgres; body: Body }) => ({ payments: 0 }),
  on: {
    pay(ctx) {
      ctx.state.payments += 1;
      ctx.deleteAt(ctx.now() + 1_000);
      ctx.args.db.onCommit(ctx, ctx.args.body);
    },
    payments: (ctx) => ctx.state.payments,
  },
});

async function start(db: FakePostgres, body: Body, store = db.state) {
  const simulation = new Simulation({ seed: 1 });
  const cluster = new ClusterManager({
    enableConsensus: false,
    clusterName: 'test',
    nodeName: 'one',
    logger: silentLogger,
    runtime: simulation.runtime('one'),
    transport: memory({ fabric: memoryFabric() }),
  });
  const { ask } = cluster.entities(order, { store, args: () => ({ db, body }) }).get('7');
  await simulation.settle(cluster.start());
  return {
    pay: () => simulation.settle(ask.pay()),
    payments: () => simulation.settle(ask.payments()),
    advance: (ms: number) => simulation.advance(ms),
    stop: () => simulation.settle(cluster.stop()),
  };
}

const insert: Body = (tx) => tx.query('insert', [7]);

test('db.onCommit commits the state with its statements, and a restarted node loads that state', async () => {
  const db = fakePostgres({ answer: ({ values }) => [{ number: values[0] }] });
  let result: unknown;
  const first = await start(db, async (tx) => (result = await insert(tx)));
  await first.pay();
  expect(result).toEqual({ rows: [{ number: 7 }], rowCount: 1 });
  expect(db.committed).toEqual([{ text: 'insert', values: [7] }]);
  await first.stop();

  const next = await start(db, insert);
  await next.pay();
  expect(await next.payments()).toBe(2);
});

test.each<[string, Body, string]>([
  ['the body throws', () => Promise.reject(new Error('no money')), 'no money'],
  ['a statement fails', (tx) => tx.query('bad'), 'no such table'],
  [
    'the body catches the error of a failed statement',
    (tx) => tx.query('bad').catch(() => {}),
    'rolled back',
  ],
  ['the body does not await a statement that fails', async (tx) => void tx.query('bad'), 'rolled back'],
])('db.onCommit commits neither the state nor the statements when %s', async (_, rest, message) => {
  const db = fakePostgres({
    answer({ text }) {
      if (text === 'bad') throw new Error('no such table');
    },
  });
  const { pay, payments } = await start(db, (tx) => insert(tx).then(() => rest(tx)));
  await expect(pay()).rejects.toThrow(message);
  expect([await payments(), db.committed]).toEqual([0, []]);
});

test('a statement is rejected after its transaction has ended', async () => {
  let kept!: FakeConnection;
  const { pay } = await start(fakePostgres(), async (tx) => void (kept = tx));
  await pay();
  await expect(kept.query('late')).rejects.toMatchObject({ code: 'ACTOR_TERMINATED' });
});

test('db.onCommit rejects for an entity whose state is in another database', async () => {
  const db = fakePostgres();
  const { pay } = await start(db, insert, fakePostgres().state);
  await expect(pay()).rejects.toThrow('stores its state in a different database');
  expect(db.committed).toEqual([]);
});

test('db.onCommit stores the expiry with the state', async () => {
  const { pay, payments, advance } = await start(fakePostgres(), insert);
  await pay();
  await advance(10_000);
  expect(await payments()).toBe(0);
});

test('db.once commits once for each key, even for concurrent calls, and returns a copy of the result to each', async () => {
  const db = fakePostgres();
  const book = (key: string) => db.once(key, (tx) => insert(tx).then(() => ({ at: new Date(7) })));
  const [first, second] = await Promise.all([book('a'), book('a'), book('b')]);
  expect([first, second, db.committed.length]).toEqual([{ at: new Date(7) }, { at: new Date(7) }, 2]);
  expect(first).not.toBe(second);
});

test.each<[string, Body, string]>([
  ['throws', () => Promise.reject(new Error('no money')), 'no money'],
  ['returns a function', async () => () => {}, 'not serializable'],
])('db.once releases the key for the next call when the body %s', async (_, rest, message) => {
  const db = fakePostgres();
  const failing = db.once('a', (tx) => insert(tx).then(() => rest(tx)));
  const next = db.once('a', async () => 'next');
  await expect(failing).rejects.toThrow(message);
  expect([await next, db.committed]).toEqual(['next', []]);
});

test('db.onCommit commits the messages and items of its write', async () => {
  const db = fakePostgres();
  const Receipts = collection<number>('receipts');
  const Till = protocol('till', { pay: ask(), paid: tell(), read: ask<void, unknown[]>() });
  const till = durable(Till, {
    state: () => ({ notices: 0 }),
    on: {
      pay(ctx) {
        ctx.collection(Receipts).put('last', 7);
        ctx.outbox(Till, ctx.entityId).tell.paid();
        db.onCommit(ctx, insert);
      },
      paid: (ctx) => void (ctx.state.notices += 1),
      read: async (ctx) => [ctx.state.notices, await ctx.collection(Receipts).get('last')],
    },
  });
  const host = (cluster: ClusterManager) => cluster.entities(till, { store: db.state }).get('a');
  await testCluster({ host, standalone: true }, async (t) => {
    await t.app.ask.pay();
    await t.crash();
    await t.drainOutbox();
    expect([await t.app.ask.read(), db.committed.length]).toEqual([[1, 7], 1]);
  });
});

describe.each([
  ['queue', stateQueueSuite],
  ['items', stateItemsSuite],
] as const)('state %s conformance, fakePostgres', (_, suiteOf) => {
  const suite = suiteOf(async () => {
    const db = fakePostgres();
    return { ...virtualTime(new Simulation()), make: () => db.state({} as never), close: async () => {} };
  });
  // All nodes of a test share the fake's one store, so it ignores `stop()`.
  const cases = suite
    .filter(({ requires }) => [undefined, 'durable', 'cluster'].includes(requires))
    .filter(({ name }) => !name.includes('after stop'));
  for (const c of cases) test(c.name, () => c.run());
});

test('db.once has the rules of a real key, and forgets it after thirty days or keepMs', async () => {
  const [db, dayMs] = [fakePostgres(), 86_400_000];
  let count = 0;
  const next = () => Promise.resolve((count += 1));
  await expect(db.once('', next)).rejects.toThrow('1 to 500 characters');
  await expect(db.once('a', next, { keepMs: Infinity })).rejects.toThrow('keepMs');
  await testCluster({ host: () => {}, standalone: true }, async (t) => {
    const both = async () => [await db.once('a', next), await db.once('b', next, { keepMs: dayMs })];
    expect(await both()).toEqual([1, 2]);
    await t.skip(29 * dayMs);
    expect(await both()).toEqual([1, 3]);
    await t.skip(2 * dayMs);
    expect(await both()).toEqual([4, 5]);
  });
});
