// Fixes what the common operations cost on three simulated nodes with Raft. CPU time follows these counts, so a change
// that raises one needs a reason, and a change that lowers one lowers its budget.

import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { scheduler } from 'node:timers/promises';
import { promiseHooks } from 'node:v8';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { ask, protocol, reliable, silentLogger, type StateStoreFactory, withHeaders } from '@actor/core';
import type { RowOptions } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { MemoryStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { app } from '../../../examples/tickets/src/app.ts';

const nothing = {
  /** The saves, appends and deletions of entities. */
  writes: 0,
  /** The loads of entities, and the reads of their queues and collections. */
  reads: 0,
  /** The sort keys in the index rows that are written. */
  indexEntries: 0,
  /** The writes that also change an entity's reminders. */
  reminderChanges: 0,
  /** The size of the entries in the logs of all three nodes. */
  logBytes: 0,
};
let cost = { ...nothing };

const noWork = { hashes: 0, timers: 0, promises: 0 };
let work = { ...noWork };

/** Calls `observe` before each call of a method. */
function spy<T extends object>(
  target: T | undefined,
  name: keyof T,
  observe: (...given: never[]) => void,
): void {
  const original = target?.[name] as (...given: never[]) => unknown;
  const wrapper = (...given: never[]): unknown => {
    observe(...given);
    return original.apply(target, given);
  };
  Object.assign(target ?? {}, { [name]: wrapper });
}

/** A shard's own records have a colon in their keys. They are loaded once, and not for each operation. */
const isEntity = (key: string): boolean => !key.includes(':');

function countWrite(key: string, { row, times }: RowOptions = {}): void {
  if (!isEntity(key)) return;
  cost.writes += 1;
  if (typeof row === 'object') cost.indexEntries += Object.keys(row.places).length;
  if (times !== undefined) cost.reminderChanges += 1;
}

function countingStore(): StateStoreFactory {
  const create = replicatedState();
  return (context) => {
    const store = create(context);
    for (const name of ['save', 'append'] as const)
      spy(store, name, (key: string, _value, _fence, options?: RowOptions) => countWrite(key, options));
    spy(store, 'delete', (key: string, _fence, options?: RowOptions) => countWrite(key, options));
    spy(store, 'load', (key: string) => (cost.reads += Number(isEntity(key))));
    spy(store.queue, 'read', () => (cost.reads += 1));
    for (const name of ['get', 'range'] as const) spy(store.items, name, () => (cost.reads += 1));
    return store;
  };
}

class CountingLog extends MemoryStorage {
  override append(writes: Parameters<MemoryStorage['append']>[0]): Promise<void> {
    for (const { data } of writes.flatMap(({ entries = [] }) => entries)) cost.logBytes += data.length;
    return super.append(writes);
  }
}

const Job = protocol('job', { run: ask<number, number>() });
const job = workflow(Job, (run, input) => run.step('work', () => input), { batched: true });

const simulation = new Simulation();
const fabric = memoryFabric();
const ports = [7_001, 7_002, 7_003] as const;

function createNode(port: number) {
  const runtime = simulation.runtime(`node-${port}`);
  spy(runtime, 'after', () => (work.timers += 1));
  const cluster = new ClusterManager({
    clusterName: 'budgets',
    nodeName: `node-${port}`,
    port,
    joinAddresses: ports.map((one) => `127.0.0.1:${one}`),
    transport: memory({ fabric }),
    consensus: raft({ storage: () => new CountingLog(), bootstrapExpect: ports.length }),
    runtime,
    logger: silentLogger,
  });
  const storage = { store: countingStore(), stateLoss: 'accepted' } as const;
  return { cluster, ...app(cluster, storage), jobs: workflows(cluster, job) };
}

const nodes = [createNode(ports[0]), ...ports.slice(1).map(createNode)] as const;
let [{ shows, wallets, purchases, jobs }] = nodes;

beforeAll(() => {
  const { hash, createHash } = crypto;
  for (const name of ['hash', 'createHash'] as const) spy(crypto, name, () => (work.hashes += 1));
  syncBuiltinESMExports();
  // The simulation itself takes two promises for each step.
  spy(scheduler, 'yield', () => (work.promises -= 2));
  return () => {
    Reflect.deleteProperty(scheduler, 'yield');
    Object.assign(crypto, { hash, createHash });
    syncBuiltinESMExports();
  };
});

beforeAll(async () => {
  await simulation.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
  await simulation.advance(5_000);
  // A cluster whose log is in memory starts with the formats of the previous release.
  await simulation.settle(nodes[0].cluster.upgrade());
  // A call from another node takes more timers and promises, so the budgets hold for the owner of the active wallet.
  const owner = await simulation.settle(nodes[0].cluster.locate(wallets.get('bob')));
  ({ shows, wallets, purchases, jobs } =
    nodes.find(({ cluster }) => cluster.inspect().nodeId === owner) ?? expect.unreachable());
  for (const user of ['ada', 'bob']) await simulation.settle(wallets.get(user).ask.topUp(100_000));
});

const subject = 'ada';

const budgets = {
  "the tutorial's hold and purchase": {
    operate: async (nth) => {
      const holdId = await withHeaders(shows.get('gala'), { subject }).ask.hold([nth]);
      expect(await purchases.get(`order-${nth}`).run({ showId: 'gala', holdId }, { subject })).toBe('sold');
    },
    writes: 6,
    reads: 7,
    indexEntries: 3,
    reminderChanges: 3,
    logBytes: 12_600,
  },
  'a job with its own id': {
    operate: (nth) => jobs.get(`job-${nth}`).start(nth),
    writes: 2,
    reads: 1,
    indexEntries: 4,
    reminderChanges: 2,
    logBytes: 2_600,
  },
  '32 jobs that are enqueued concurrently': {
    operate: () => Promise.all(Array.from({ length: 32 }, (_, at) => jobs.enqueue(at))),
    writes: 2,
    reads: 1,
    indexEntries: 4,
    reminderChanges: 2,
    logBytes: 12_200,
  },
  'a transfer through the outbox': {
    operate: () => wallets.get('ada').ask.give({ to: 'bob', cents: 1 }),
    writes: 2,
    reads: 1,
    indexEntries: 0,
    reminderChanges: 0,
    logBytes: 1_550,
  },
  'a keyed ask to a new entity': {
    operate: (nth) => reliable(wallets.get(`user-${nth}`)).ask.topUp(1, { key: `key-${nth}` }),
    writes: 1,
    // The state, and the key in both layouts of replies.
    reads: 3,
    indexEntries: 0,
    reminderChanges: 0,
    logBytes: 830,
  },
  'a keyed ask to an active entity': {
    operate: (nth) => reliable(wallets.get('bob')).ask.topUp(1, { key: `key-${nth}` }),
    writes: 1,
    reads: 0,
    indexEntries: 0,
    reminderChanges: 0,
    logBytes: 810,
  },
} satisfies Record<string, typeof nothing & { operate: (nth: number) => Promise<unknown> }>;

test.each(Object.entries(budgets))(
  '%s costs what its budget says',
  async (_, { operate, logBytes, ...counts }) => {
    // The first operations also load the entities that stay, and fill their filters of keys.
    for (const nth of [0, 1, 2]) {
      cost = { ...nothing };
      await simulation.settle<unknown>(operate(nth));
      await simulation.advance(200);
    }
    expect(cost).toMatchObject(counts);
    expect(cost.logBytes).toBeLessThanOrEqual(logBytes);
    expect(cost.logBytes).toBeGreaterThan(0.9 * logBytes);
  },
);

test.each([
  ["the tutorial's hold and purchase", { hashes: 17, timers: 17, promises: 975 }],
  ['a keyed ask to a new entity', { hashes: 5, timers: 6, promises: 250 }],
  ['a keyed ask to an active entity', { hashes: 3, timers: 2, promises: 91 }],
] as const)('%s takes %o', async (name, { hashes, timers, promises }) => {
  const stopCounting = promiseHooks.onInit(() => (work.promises += 1));
  onTestFinished(() => void stopCounting());
  // Periodic work can coincide with an operation, so the lowest of several counts is the operation's own.
  const runs: (typeof work)[] = [];
  for (let nth = 3; nth < 9; nth += 1) {
    work = { ...noWork };
    await simulation.settle<unknown>(budgets[name].operate(nth));
    await simulation.advance(0.1);
    runs.push({ ...work });
    await simulation.advance(20);
  }
  const lowest = (count: keyof typeof work): number => Math.min(...runs.map((run) => run[count]));
  expect({ hashes: lowest('hashes'), timers: lowest('timers') }).toEqual({ hashes, timers });
  // The number of promises depends slightly on the version of Node.js.
  expect(lowest('promises')).toBeLessThanOrEqual(promises);
  expect(lowest('promises')).toBeGreaterThan(0.9 * promises);
});
