// Tests that a node reports the usage of its capacity limits, and warns before they are reached.

import {
  actor,
  ask,
  bounded,
  durable,
  type Labels,
  memoryStateStore,
  message,
  type Metrics,
  protocol,
  silentLogger,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { gossip, GossipConsensus } from '@actor/gossip';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterConfig, type ClusterManager, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);
const startAlone = (changes: Partial<ClusterConfig> = {}): Promise<ClusterManager> =>
  world.start('a', { joinAddresses: [], ...changes });
const warningsOf = (node: ClusterManager): readonly string[] => node.health().warnings ?? [];

const Note = protocol('note', {
  write: ask<number, void>(),
  ring: tell<string>(),
});
const note = durable(Note, {
  state: () => ({ text: '' }),
  on: {
    write: (ctx, length) => void (ctx.state.text = 'x'.repeat(length)),
    ring() {},
  },
});
const notesOf = (node: ClusterManager, store: StateStoreFactory) =>
  node.entities(note, { store, stateLoss: 'accepted', shards: 1 });

/** Wraps a store so that it exposes only the required methods. */
const minimalStore =
  (factory: StateStoreFactory): StateStoreFactory =>
  (context) => {
    const store = factory(context);
    return {
      scope: store.scope,
      valueMaxBytes: store.valueMaxBytes,
      start: () => store.start(),
      stop: () => store.stop(),
      [Symbol.asyncDispose]: () => store.stop(),
      load: store.load.bind(store),
      read: store.read?.bind(store),
      save: store.save.bind(store),
      append: store.append.bind(store),
      delete: store.delete.bind(store),
    };
  };

test.each([
  ['replicatedState()', 'entity-state', replicatedState({ totalMaxBytes: 10_000 })],
  ['a wrapped replicatedState()', 'entity-state', minimalStore(replicatedState({ totalMaxBytes: 10_000 }))],
  ['memoryStateStore()', 'memory', memoryStateStore({ totalMaxBytes: 10_000 })],
])('%s reports its usage as a gauge, and warns while it is 80 percent full', async (_, scope, store) => {
  const values = new Map<string, number>();
  const updates: (() => void)[] = [];
  const metrics: Metrics = {
    counter: () => ({ add: () => {} }),
    histogram: () => ({ record: () => {} }),
    gauge: (name) => ({
      set: (value, labels?: Labels) =>
        void values.set([name, ...Object.values(labels ?? {})].join(' '), value),
    }),
    beforeRead: (update) => (updates.push(update), () => {}),
  };
  const node = await startAlone({ ...world.withRaft('a'), metrics });
  const notes = notesOf(node, store);
  await settle(notes.get('1').ask.write(7_000));
  expect(warningsOf(node)).toEqual([]);
  await settle(notes.get('2').ask.write(1_000));
  expect(node.health().ready).toBe(true);
  expect(warningsOf(node)).toEqual([
    expect.stringMatching(`^store.totalMaxBytes of "${scope}" is 8. % used`),
  ]);
  for (const update of updates) update();
  expect(values.get(`actor_capacity_used store.totalMaxBytes ${scope}`)).toBeGreaterThan(8_000);
  expect(values.get(`actor_capacity_max store.totalMaxBytes ${scope}`)).toBe(10_000);
  await settle(notes.get('1').ask.write(0));
  expect(warningsOf(node)).toEqual([]);
});

test('a capacity warning names the entity type of a state that approaches valueMaxBytes, until the state shrinks', async () => {
  const node = await startAlone();
  const one = notesOf(node, memoryStateStore({ valueMaxBytes: 10_000 })).get('1');
  await settle(one.ask.write(8_500));
  expect(warningsOf(node)).toEqual([expect.stringContaining('store.valueMaxBytes of "note" is 85 % used')]);
  await settle(one.ask.write(5_000));
  expect(warningsOf(node)).toEqual([]);
});

test('health() warns before the size limit is reached by the reminders of an entity', async () => {
  const node = await startAlone();
  const notes = notesOf(node, memoryStateStore({ valueMaxBytes: 16_000 }));
  const warnings = () => warningsOf(node);
  for (let count = 0; warnings().length === 0; count += 1)
    await settle(notes.remind('1', `${count}`, { afterMs: 1e9 }, message('ring', 'x'.repeat(700))));
  expect(warnings()).toEqual([expect.stringContaining('reminders.bytes of "note"')]);
});

test('the disk usage of the Raft log is measured in the background, and its warning is logged once', async () => {
  const logged: unknown[] = [];
  const logger = {
    ...silentLogger,
    warn: (fields: unknown) => void logged.push(fields),
    child: () => logger,
  };
  const config = world.withRaft('a');
  let usedBytes = 10;
  const files = { ...config.files!, space: async () => ({ usedBytes, freeBytes: 100 - usedBytes }) };
  const node = await startAlone({ ...config, files, logger });
  expect(warningsOf(node)).toEqual([]);
  usedBytes = 80;
  await world.simulation.advance(45_000);
  expect(logged).toEqual([{ limit: 'disk.bytes', scope: 'data/snapshots', used: 80, max: 100 }]);
  expect(warningsOf(node)).toEqual([expect.stringContaining('disk.bytes of "data/snapshots" is 80 % used')]);
});

test('shared maps that approach entriesMax cause a warning', async () => {
  const node = await startAlone({ gossip: gossip({ entriesMax: 10 }) });
  const prices = node.plugin(GossipConsensus).map('prices');
  for (let key = 0; key < 8; key += 1) prices.set(`${key}`, key);
  expect(warningsOf(node)).toEqual([expect.stringContaining('gossip.entriesMax is 80 % used')]);
});

test('a mailbox that fills up causes a warning, unless it is meant to drop messages', async () => {
  const node = await startAlone();
  for (const overflow of ['reject', 'drop-oldest'] as const) {
    const Job = protocol(overflow, { run: tell() });
    const ref = node.system.spawn(actor(Job, { mailbox: bounded(10, overflow), on: { run() {} } }));
    for (let count = 0; count < 9; count += 1) ref.tell.run();
  }
  expect(warningsOf(node)).toEqual([expect.stringContaining('mailbox.capacity of "reject" is 90 % used')]);
});

test('the capacity of a mailbox is reported before any message has been queued', async () => {
  const node = await startAlone();
  node.system.spawn(actor(protocol('job', { run: tell() }), { mailbox: bounded(10), on: { run() {} } }));
  const usage = { limit: 'mailbox.capacity', scope: 'job', used: 0, max: 10 };
  expect(node.inspect().capacity).toContainEqual(usage);
});

test('inspect() lists the capacity limits of the node, including the limit on held and requested locks', async () => {
  const own = { a: world.withRaft('a'), b: world.withRaft('b') };
  await world.of('ab', {}, own);
  const node = world.node('a');
  await settle(node.lock('nightly', { timeoutMs: 60_000 }));
  const { capacity = [] } = node.inspect();
  expect(capacity).toContainEqual({ limit: 'locks.claims', used: 1, max: 10_000 });
  expect(capacity.map(({ limit }) => limit).toSorted()).toEqual([
    ...['consensus.pendingMaxBytes', 'entities.waitingForOwner', 'locks.claims'],
    ...[
      'log.groupsMax',
      'log.pendingMaxBytes',
      'mailbox.capacity',
      'membership.membersMax',
      'membership.metadataMaxBytes',
    ],
    ...['remoting.requestsMax', 'remoting.watchesMax', 'remoting.windowMaxBytes', 'services.registrations'],
  ]);
});

test('a component’s capacity warning is reported even if another component’s capacity() fails', async () => {
  const node = await startAlone();
  const part = { start: async () => {}, stop: async () => {} };
  const broken = (): never => {
    throw new Error('broken');
  };
  await node.open({ ...part, name: 'broken', capacity: broken });
  await node.open({ ...part, name: 'late', capacity: () => Promise.reject(new Error('late')) as never });
  await node.open({ ...part, name: 'pool', capacity: () => [{ limit: 'pool.size', used: 4, max: 5 }] });
  expect(warningsOf(node)).toEqual([
    'pool.size is 80 % used (4 of 5). Reduce the usage, or raise the limit if it has an option.',
  ]);
});
