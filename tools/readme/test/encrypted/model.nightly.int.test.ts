// Tests the manual's encrypting wrapper against the contract of a store, and against a model of an application.
import { type ClusterManager, defineApp } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  memoryStateStore,
  message,
  protocol,
  reliable,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import {
  Simulation,
  stateIndexSuite,
  stateItemsSuite,
  stateQueueSuite,
  stateStoreSuite,
  virtualTime,
} from '@actor/core/testkit';
import { testCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { seeds } from '../../../../packages/testkit/test/seeds.ts';
import { encrypted, secret } from './wrapper.int.ts';

/** These cases count exact bytes, and the inner store also counts each nonce and tag. The test of small limits covers them. */
const countsBytes =
  /^a value of valueMaxBytes|share one size limit|before it exceeds maxBytes|towards neither limit/;

for (const suiteOf of [stateStoreSuite, stateIndexSuite, stateQueueSuite, stateItemsSuite]) {
  const suite = suiteOf(async () => ({
    ...virtualTime(new Simulation()),
    make: () => encrypted(memoryStateStore(), secret)({} as never),
    close: async () => {},
  }));
  const cases = suite.filter(({ name, requires }) => requires === undefined && !countsBytes.test(name));
  for (const one of cases) test(one.name, () => one.run());
}

test('a missing secret is rejected', () => {
  expect(() => encrypted(memoryStateStore(), new Uint8Array())).toThrow('32 random bytes');
});

const Items = collection<unknown>('items');
const Log = protocol('log', {
  add: ask<unknown>(),
  forward: ask<unknown>(),
  remind: ask<unknown>(),
  receive: tell<unknown>(),
  all: ask<void, { events: unknown[]; items: unknown[] }>(),
});
const log = durable(Log, {
  state: (): unknown[] => [],
  apply: (state, value: unknown) => void state.push(value),
  on: {
    add: (ctx, value) => (ctx.collection(Items).append(value), ctx.record(value)),
    receive: (ctx, value) => (ctx.collection(Items).append(value), ctx.record(value)),
    forward: (ctx, value) => ctx.outbox(Log, ctx.entityId).tell.receive(value),
    remind: (ctx, value) => ctx.remind('later', { afterMs: 1_000 }, message('receive', value)),
    async all(ctx) {
      const { items } = await ctx.collection(Items).range({ limit: 1_000 });
      return { events: ctx.state, items: items.map(({ value }) => value) };
    },
  },
});
const copy = workflow(
  protocol('copy', { run: ask<{ to: string; value: unknown }>() }),
  async (run, { to, value }) => {
    // These results don't fit into the run's own record.
    for (let page = 0; page < 8; page += 1) await run.step('large', () => 'x'.repeat(90_000));
    await run.sleep('later', 1_000);
    await run.entities(Log).get(to).ask.add(value);
  },
);
const app = defineApp((cluster) => ({
  logs: cluster.entities(log),
  copies: workflows(cluster, copy),
}));

test.each(seeds({ first: 1, count: 20 }))(
  'data from before and after the wrapper was added survives crashes and deploys (seed %i)',
  async (seed) => {
    let isEncrypted = false;
    const host = (cluster: ClusterManager, store: StateStoreFactory) =>
      app(cluster, isEncrypted ? encrypted(store, secret) : store);
    const values = [0, '', null, 'text'.repeat(500), { at: new Date(1) }, [1], -1];
    const model: unknown[] = [];
    await testCluster({ host, seed, nodes: 2 }, async (first) => {
      let cluster = first;
      for (let round = 0; round < 5; round += 1) {
        const value = values[(seed + round) % values.length];
        model.push(value);
        await cluster.app.copies.get(`${round}`).start({ to: 'run', value });
        for (const way of ['add', 'remind', 'forward'] as const)
          await reliable(cluster.app.logs.get(way)).ask[way](value);
        isEncrypted = true;
        if (round % 2 === 0) await cluster.crash();
        else cluster = await cluster.deploy(host);
        await cluster.sleep(60_000);
        for (const id of ['add', 'remind', 'forward', 'run'])
          expect(await cluster.app.logs.get(id).ask.all()).toEqual({ events: model, items: model });
        expect(await cluster.app.copies.count({ where: { state: 'done' } })).toBe(model.length);
      }
    });
  },
);

/** Hosts the application on one node, whose store outlasts a crash and has the serializer's binary format. */
function hostOnMemory(valueMaxBytes: number, isEncrypted = () => true) {
  const store = Object.assign(memoryStateStore({ valueMaxBytes })(), {
    scope: 'cluster',
    stop: async () => {},
  });
  return (cluster: ClusterManager) =>
    app(cluster, isEncrypted() ? encrypted(() => store, secret) : () => store);
}

test('plain data in the binary format is not mistaken for encrypted data', async () => {
  let isEncrypted = false;
  const values = [0, 1, 2, 'x'.repeat(50), new Uint8Array(50).fill(1), { n: 1 }];
  await testCluster(
    { host: hostOnMemory(1_000_000, () => isEncrypted), standalone: true },
    async (cluster) => {
      for (const value of values) await cluster.app.logs.get('old').ask.add(value);
      isEncrypted = true;
      await cluster.crash();
      expect(await cluster.app.logs.get('old').ask.all()).toEqual({ events: values, items: values });
    },
  );
});

test('with small limits, all events, messages and items are stored although each has grown', async () => {
  const values = ['x'.repeat(15_000), ...Array.from({ length: 600 }, (_, at) => at)];
  await testCluster({ host: hostOnMemory(20_000), standalone: true }, async (cluster) => {
    for (const value of values) await cluster.app.logs.get('direct').ask.add(value);
    await Promise.all(values.map((value) => cluster.app.logs.get('queued').ask.forward(value)));
    await cluster.crash();
    await cluster.sleep(60_000);
    for (const id of ['direct', 'queued'])
      expect(await cluster.app.logs.get(id).ask.all()).toEqual({ events: values, items: values });
  });
});
