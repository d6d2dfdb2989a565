// Tests in simulated time what an export covers, and how long it holds its snapshot.

import { ClusterManager, replicatedState } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  memoryStateStore,
  protocol,
  reliable,
  silentLogger,
  type StateStore,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { memoryStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import { beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { exportText, importText } from './files.ts';

const Log = collection<string>('log');
const Counter = protocol('counter', {
  add: ask<void, number>(),
  close: ask<void, string>(),
  post: ask<string[]>(),
});
const counter = durable(Counter, {
  state: () => ({ count: 0 }),
  on: {
    add: ({ state }) => (state.count += 1),
    close: (ctx) => (ctx.delete(), `closed at ${ctx.state.count}`),
    post: (ctx, texts) => void texts.map((text) => ctx.collection(Log).append(text)),
  },
});
const invoice = durable(protocol('invoice', { issue: ask() }), {
  state: () => ({ issued: 0 }),
  on: { issue: ({ state }) => void (state.issued += 1) },
});
const Report = protocol('report', { run: ask<number, number>(), approve: tell() });
const report = workflow(Report, async (run, parts) => {
  let chars = 0;
  for (let part = 0; part < parts; part += 1)
    chars += (await run.step('part', () => 'x'.repeat(90_000))).length;
  if (parts > 0) await run.until('approve');
  return chars;
});

let simulation: Simulation;
let fabric: ReturnType<typeof memoryFabric>;
let openSnapshots: number;
beforeEach(() => {
  [simulation, fabric, openSnapshots] = [new Simulation({ seed: 1 }), memoryFabric(), 0];
});
const { settle } = simulatedTime(() => simulation);

/** Returns a store that all nodes share, that outlasts them, and that counts its open snapshots. */
function createStore(): StateStoreFactory {
  const store = memoryStateStore()();
  const { snapshot: open } = store;
  const snapshot: StateStore['snapshot'] = async () => {
    const opened = await open();
    openSnapshots += 1;
    return { ...opened, release: () => ((openSnapshots -= 1), opened.release()) };
  };
  Object.assign(store, { scope: 'cluster', snapshot, stop: () => Promise.resolve() });
  return () => store;
}

let nodes = 0;
async function start(
  store: StateStoreFactory,
  { maintenance = false, hostsInvoices = true, hasRaft = false, joins = '' } = {},
) {
  const name = `node-${(nodes += 1)}`;
  const runtime = simulation.runtime(name);
  const cluster = new ClusterManager({
    ...{ clusterName: 'shop', nodeName: name, host: name, port: 1, maintenance },
    joinAddresses: joins === '' ? [] : [{ host: joins, port: 1 }],
    transport: memory({ fabric }),
    runtime,
    logger: silentLogger,
    ...(hasRaft
      ? { consensus: raft({ storage: memoryStorage() }), bootstrapExpect: 1 }
      : { enableConsensus: false }),
  });
  const counters = cluster.entities(counter, { store, shards: 2 });
  if (hostsInvoices) cluster.entities(invoice, { store, shards: 3 });
  const reports = workflows(cluster, report, { store, shards: 2 });
  await settle(cluster.start());
  await simulation.advance(3_000);
  return { name, runtime, cluster, counters, reports, invoices: cluster.entities(invoice.protocol) };
}

async function startWithCounters(store = createStore()) {
  const node = await start(store);
  for (const id of ['a', 'b', 'c', 'd']) await settle(node.counters.get(id).ask.add());
  return { ...node, firstPage: () => settle(node.cluster.exportPage({ limit: 1 })) };
}

describe('the snapshot of an export', () => {
  test('is released after the last page, a failure of the command, an idle minute and a stop', async () => {
    const { cluster, firstPage } = await startWithCounters();
    expect(await settle(exportText(cluster))).toMatchObject({ records: 4, consistent: true, complete: true });
    const failing = exportText(cluster, {
      fetchPage: (request) => cluster.exportPage({ ...request, limit: 1 }),
      append: () => Promise.reject(new Error('disk full')),
    });
    await expect(settle(failing)).rejects.toThrow('disk full');
    expect(openSnapshots).toBe(0);

    const first = await firstPage();
    await simulation.advance(59_000);
    const { cursor } = await settle(cluster.exportPage({ cursor: first.cursor, limit: 1 }));
    await simulation.advance(59_000);
    expect(openSnapshots).toBe(1);
    await simulation.advance(2_000);
    expect(openSnapshots).toBe(0);
    await expect(settle(cluster.exportPage({ cursor }))).rejects.toThrow("This export can't be continued");

    await firstPage();
    await settle(cluster.stop());
    expect(openSnapshots).toBe(0);
  });

  test('is one of at most four, and a further export waits for a limited time', async () => {
    const { cluster, firstPage } = await startWithCounters();
    for (let count = 0; count < 4; count += 1) await firstPage();
    await expect(firstPage()).rejects.toThrow('already running 4 exports');
    expect(openSnapshots).toBe(4);
    const many = Array.from({ length: 30 }, () => cluster.exportPage({ type: 'counter', id: 'a' }));
    expect((await settle(Promise.all(many))).map(({ lines }) => lines.length)).toEqual(Array(30).fill(1));
    await simulation.advance(1_000);
    expect(openSnapshots).toBe(0);
  });

  test('is read through any node, and repeats a page whose response was lost', async () => {
    const store = createStore();
    const { name, counters, firstPage } = await startWithCounters(store);
    const { cluster } = await start(store, { joins: name });
    const { cursor } = await firstPage();
    await settle(counters.get('b').ask.add());
    const second = await settle(cluster.exportPage({ cursor, limit: 1 }));
    expect(second.lines).toEqual([expect.stringContaining('"id":"b","state":{"value":{"count":1}')]);
    expect(await settle(cluster.exportPage({ cursor, limit: 1 }))).toEqual(second);
    await expect(settle(cluster.exportPage({ cursor, type: 'counter' }))).rejects.toThrow('another type');
    await settle(cluster.exportPage({ cursor: second.cursor, limit: 1 }));
    for (const invalid of [cursor, '{"fingerprint":"of an earlier release","step":0}', 'null'])
      await expect(settle(cluster.exportPage({ cursor: invalid }))).rejects.toThrow('export again');
  });
});

test.each(['with', 'without'])(
  'an export %s a snapshot omits the items appended since the state was read',
  async (mode) => {
    const store = createStore();
    const { cluster, counters } = await start((context) =>
      Object.assign(store(context), mode === 'without' && { snapshot: undefined }),
    );
    await settle(counters.get('a').ask.post(Array.from({ length: 4 }, () => 'x'.repeat(100_000))));
    const { text, consistent } = await settle(
      exportText(cluster, {
        async fetchPage(request) {
          if (request.cursor !== undefined) await counters.get('a').ask.post(['newer']);
          return cluster.exportPage({ ...request, limit: 1 });
        },
      }),
    );
    expect([text.match(/"record":"item"/g)?.length, consistent]).toEqual([4, mode === 'with']);
  },
);

test('an export of one type is incomplete if its entities may have parts in other types', async () => {
  const { cluster } = await start(createStore(), { hostsInvoices: false });
  const parts = { list: (_: unknown, id: string) => [{ type: 'counter', id }] };
  await settle(cluster.entities(invoice, { store: createStore(), parts }).get('1').ask.issue());
  const summaries = ['invoice', 'counter', 'report'].map((type) => exportText(cluster, { type }));
  expect((await settle(Promise.all(summaries))).map(({ complete }) => complete)).toEqual([false, true, true]);
});

test('an active entity finds the replies that an import brings without its record', async () => {
  const close = ({ counters }: Awaited<ReturnType<typeof start>>, key: string) =>
    settle(reliable(counters.get('a')).ask.close(undefined, { key }));
  const source = await startWithCounters();
  // The file's reply belongs to a later window than the one that the active entity knows.
  source.runtime.jump(4 * 86_400_000);
  await close(source, 'last');
  const { text } = await settle(exportText(source.cluster, { type: 'counter', id: 'a' }));
  const target = await start(createStore());
  await settle(reliable(target.counters.get('a')).ask.add(undefined, { key: 'other' }));
  await settle(importText(target.cluster, text));
  expect(await close(target, 'last')).toBe('closed at 1');
  expect(await settle(target.counters.get('a').ask.add())).toBe(2);
});

test.each([8, 9])('the replies of cluster version 9 move to a cluster at version %d', async (version) => {
  const open = async (isUpgraded: boolean) => {
    const node = await start(createStore(), { hasRaft: true });
    if (isUpgraded) await settle(node.cluster.upgrade());
    const call = (id: string, name: 'add' | 'close', key: string) =>
      settle<unknown>(reliable(node.counters.get(id)).ask[name](undefined, { key }));
    return { ...node, call };
  };
  const source = await open(true);
  for (const id of ['kept', 'closed']) await source.call(id, 'add', 'first');
  await source.call('closed', 'close', 'last');
  const all = await settle(exportText(source.cluster));
  const exportOne = (id: string) => settle(exportText(source.cluster, { type: 'counter', id }));
  const ones = [await exportOne('kept'), await exportOne('closed')];
  expect([all, ...ones].map(({ text }) => text.match(/"record":"reply"/g)?.length)).toEqual([3, 1, 2]);

  const { cluster, call } = await open(version === 9);
  await settle(importText(cluster, all.text, { type: 'counter', id: 'kept' }));
  await settle(importText(cluster, ones[1]!.text));
  expect(await call('closed', 'close', 'last')).toBe('closed at 1');
  await expect(call('closed', 'add', 'first')).rejects.toMatchObject({ code: 'ACTOR_REPLY_EXPIRED' });
  for (let round = 0; round < 2; round += 1) {
    expect([await call('kept', 'add', 'first'), await call('kept', 'add', 'second')]).toEqual([1, 2]);
    await settle(importText(cluster, ones[0]!.text, { type: 'counter', id: 'kept', replace: true }));
  }
  expect((await settle(exportText(cluster))).text.match(/"record":"reply"/g)).toHaveLength(3);
});

test('stored replies move with their entities, also deleted ones, and --replace removes newer replies', async () => {
  const call = (
    { counters }: Awaited<ReturnType<typeof start>>,
    id: string,
    name: 'add' | 'close',
    key: string,
  ) => settle<unknown>(reliable(counters.get(id)).ask[name](undefined, { key }));
  const source = await start(createStore());
  for (const id of ['kept', 'closed']) await call(source, id, 'add', 'first');
  await call(source, 'closed', 'close', 'last');
  // The scan for replies must pass more items than it reads at once.
  await settle(source.counters.get('kept').ask.post(Array.from({ length: 300 }, String)));
  const all = await settle(exportText(source.cluster));
  const one = await settle(exportText(source.cluster, { type: 'counter', id: 'kept' }));
  expect([all, one].map(({ text }) => text.match(/"record":"reply"/g)?.length)).toEqual([3, 1]);

  const store = createStore();
  const { cluster } = await start(store, { maintenance: true });
  await settle(importText(cluster, all.text));
  await settle(cluster.stop());
  const target = await start(store);
  expect(await call(target, 'closed', 'close', 'last')).toBe('closed at 1');
  for (const { text } of [all, one]) {
    expect([await call(target, 'kept', 'add', 'first'), await call(target, 'kept', 'add', 'second')]).toEqual(
      [1, 2],
    );
    expect(await settle(target.counters.get('kept').ask.add())).toBe(3);
    await settle(importText(target.cluster, text, { type: 'counter', id: 'kept', replace: true }));
  }
  expect(await call(target, 'kept', 'add', 'first')).toBe(1);

  target.runtime.jump(11 * 86_400_000);
  await simulation.advance(20_000);
  const { items } = await settle(
    store(undefined as never).items!.range(
      { from: Uint8Array.of(0), to: new Uint8Array(9).fill(255) },
      { limit: 1_000, maxBytes: 1e6 },
    ),
  );
  expect(items).toHaveLength(300);
});

test.each([
  ['old keys', 1_200, (text: string) => text],
  ['no archive of keys', 2, (text: string) => text.replace(/,"keys":\[.*?\]/, '')],
])('a restored entity with %s repeats no ask before its replies have arrived', async (_, length, edit) => {
  const { cluster, counters } = await start(replicatedState(), { hasRaft: true });
  const add = (key: number) => reliable(counters.get('a')).ask.add(undefined, { key: `${key}` });
  for (let from = 0; from < length; from += 50)
    await settle(Promise.all(Array.from({ length: Math.min(length, 50) }, (_, at) => add(from + at))));
  const { text, records } = await settle(exportText(cluster, { type: 'counter', id: 'a' }));
  // These are enough lookups for the activation to complete its filters.
  const keys = Array.from({ length: Math.min(length, 60) }, (_, key) => key);
  const sendBatch: ClusterManager['importBatch'] = async (request) => {
    const lines = request.lines.filter((line) => request.isCheck || !line.text.includes('"record":"reply"'));
    const result = await cluster.importBatch({ ...request, lines });
    if (lines.length < request.lines.length) throw new Error('interrupted');
    return result;
  };
  const restore = (options = {}) =>
    settle(importText(cluster, edit(text), { replace: true, batchLinesMax: 400, ...options }));
  await expect(restore({ sendBatch })).rejects.toThrow('interrupted');
  await simulation.advance(20_000);
  for (const key of keys)
    await expect(settle(add(key))).rejects.toMatchObject({ code: 'ACTOR_REPLY_EXPIRED' });

  const retryAfterBatch: ClusterManager['importBatch'] = async (request) => {
    const result = await cluster.importBatch(request);
    await Promise.allSettled(keys.map(add));
    return result;
  };
  expect(await restore({ sendBatch: retryAfterBatch })).toMatchObject({ imported: records });
  for (const key of keys) expect(await settle(add(key))).toBe(key + 1);
  expect(await settle(add(length))).toBe(length + 1);
});

describe('a workflow run', () => {
  async function expectToFinish({ reports }: Awaited<ReturnType<typeof start>>, id: string): Promise<void> {
    await settle(Promise.resolve(reports.get(id).tell.approve()));
    expect(await settle(reports.get(id).result())).toBe(9 * 90_000);
  }

  test('is restored with its pages, from its own export or from one of all data, even days later', async () => {
    const source = await start(createStore());
    for (const id of ['q3', 'other']) await settle(source.reports.get(id).start(9));
    await simulation.advance(1_000);
    const selection = { type: 'report', id: 'q3' };
    const [one, all] = [
      await settle(exportText(source.cluster, selection)),
      await settle(exportText(source.cluster)),
    ];
    expect(all.records).toBe(2 * one.records);
    await settle(source.cluster.stop());
    for (const [text, options] of [
      [one.text, {}],
      [all.text, selection],
    ] as const) {
      const target = await start(createStore());
      target.runtime.jump(3 * 86_400_000);
      // The overdue check of each page runs before the run is written.
      const sendBatch: ClusterManager['importBatch'] = async (request) => {
        await new Promise<void>((resolve) => simulation.after(request.isCheck ? 0 : 5_000, resolve));
        return target.cluster.importBatch(request);
      };
      expect(await settle(importText(target.cluster, text, { ...options, sendBatch }))).toMatchObject({
        imported: one.records,
      });
      await expectToFinish(target, 'q3');
    }
  });

  test('that has expired takes its remembered id along', async () => {
    const source = await start(createStore());
    await settle(source.reports.get('q3').run(0));
    source.runtime.jump(2 * 86_400_000);
    await simulation.advance(20_000);
    expect(await settle(source.cluster.entities(Report).count())).toBe(0);
    const { text } = await settle(exportText(source.cluster));
    await settle(source.cluster.stop());
    const store = createStore();
    const importer = await start(store, { maintenance: true });
    await settle(importText(importer.cluster, text));
    await settle(importer.cluster.stop());
    const target = await start(store);
    expect(await settle(target.reports.get('q3').start(0))).toMatchObject({ started: false, state: 'done' });
    expect(await settle(target.reports.count())).toBe(0);
  });

  test('of startAll is exported with its batch, which an export of the run alone names', async () => {
    const source = await start(createStore());
    const [short = '', long = ''] = await settle(source.reports.startAll([0, 9], { key: 'night' }));
    await simulation.advance(1_000);
    await expect(settle(exportText(source.cluster, { type: 'report', id: short }))).rejects.toThrow(
      'stored in report/night/batch-0',
    );
    const { text } = await settle(exportText(source.cluster, { type: 'report', id: 'night/batch-0' }));
    const target = await start(createStore());
    await settle(importText(target.cluster, text));
    expect(await settle(target.reports.get(short).result())).toBe(0);
    await expectToFinish(target, long);
  });
});

describe('an entity type that no node hosts', () => {
  test('is named by the import of a file that lacks it', async () => {
    const store = createStore();
    const first = await start(store);
    await settle(first.invoices.get('1').ask.issue());
    await settle(first.cluster.stop());
    const { cluster } = await start(store, { hostsInvoices: false });
    const { text } = await settle(exportText(cluster, { fetchPage: () => cluster.exportPage({}) }));
    const target = await start(createStore(), { maintenance: true });
    const { warnings } = await settle(importText(target.cluster, text));
    expect(warnings).toEqual([expect.stringMatching(/was incomplete.*"invoice"/)]);
  });

  test('is exported, and is imported if the target hosts it, and counted otherwise', async () => {
    const store = createStore();
    const first = await start(store);
    await settle(first.invoices.get('1').ask.issue());
    await settle(first.cluster.stop());
    const { cluster } = await start(store, { hostsInvoices: false });
    expect((await settle(cluster.exportPage({}))).warnings).toEqual([expect.stringContaining('"invoice"')]);
    const { text, ...summary } = await settle(exportText(cluster));
    expect(summary).toMatchObject({ records: 1, complete: true, unhosted: ['invoice'] });

    const without = await start(createStore(), { maintenance: true, hostsInvoices: false });
    expect(Object.entries((await settle(importText(without.cluster, text))).omitted)).toEqual([
      [expect.stringContaining('"invoice"'), 1],
    ]);
    const target = await start(createStore(), { maintenance: true });
    expect(await settle(importText(target.cluster, text))).toMatchObject({ imported: 1 });
  });

  test('is exported from a replicated store after its last host has left', async () => {
    const first = await start(replicatedState(), { hasRaft: true, hostsInvoices: false });
    const host = await start(replicatedState(), { hasRaft: true, joins: first.name });
    await settle(host.invoices.get('1').ask.issue());
    await settle(host.cluster.leave());
    await simulation.advance(30_000);
    expect(await settle(exportText(first.cluster))).toMatchObject({ records: 1, complete: true });
  });
});

describe('runs in the compact forms of version 9', () => {
  test.each([true, false])(
    'are exported with their field names and tombstones, and are imported (target has version 9: %s)',
    async (hasRaft) => {
      const source = await start(createStore(), { hasRaft: true });
      await settle(source.cluster.upgrade());
      await settle(source.reports.get('open').start(1));
      await settle(source.reports.get('deleted').run(0));
      await settle(source.reports.get('deleted').delete());
      await simulation.advance(1_000);
      const { text } = await settle(exportText(source.cluster));
      expect(text).toMatch(/"id":"deleted".*"tombstones":.*"message":"\$delete"/);
      expect(text).toMatch(/"id":"open".*"summary":/);

      const store = createStore();
      const importer = await start(store, { hasRaft, maintenance: true });
      if (hasRaft) await settle(importer.cluster.upgrade());
      await settle(importText(importer.cluster, text));
      const { value } = await store({} as never).read('report/deleted');
      expect(Buffer.from(value!).includes('tombstones')).toBe(!hasRaft);
      await settle(importer.cluster.stop());
      const { reports } = await start(store, { hasRaft });
      await settle(reports.get('open').tell.approve());
      expect(await settle(reports.get('open').result())).toBe(90_000);
      expect((await settle(reports.find())).items).toMatchObject([{ id: 'open', state: 'done' }]);
    },
  );
});
