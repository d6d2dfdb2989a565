// Tests which shards an older application version gets while a newer one runs.

import type { ClusterManager } from '@actor/cluster';
import { ask, collection, durable, protocol, type StateStoreFactory, tell } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';

const shards = 6;

/** Each type but `plain` stores one format in the given version. */
const hostOf = (version: number) => (cluster: ClusterManager, store: StateStoreFactory) => {
  const versioned = version === 1 ? { version } : { version, migrate: (old: number) => old };
  const hostType = (name: string, add = tell<number>(), Lines = collection<number>('lines')) =>
    cluster.entities(
      durable(protocol(name, { add, put: ask<number>() }), {
        state: () => ({}),
        on: { add() {}, put: (ctx, line) => ctx.collection(Lines).put('last', line) },
      }),
      { store, shards },
    );
  hostType('plain');
  hostType('messages', tell<number>(versioned));
  const runs = workflow(protocol('runs', { run: ask() }), async () => {}, { version });
  workflows(cluster, runs, { store, shards });
  return { cluster, items: hostType('items', undefined, collection<number>('lines', versioned)) };
};

const shardsOf = (cluster: ClusterManager) =>
  Object.fromEntries(cluster.inspect().shards.map(({ kind, owned }) => [kind, owned]));

test('a node that is rolled back gets its share of the types that it can read, and none of the others', () =>
  testCluster({ host: hostOf(2) }, async (t) => {
    for (let id = 0; id < 20; id += 1) await t.app.items.get(`${id}`).ask.put(1);
    const old = await t.deploy(hostOf(1), { appVersion: '0', nodes: ['node-3'] });
    await t.sleep(10_000);
    expect(shardsOf(old.app.cluster)).toMatchObject({ plain: 2, messages: 0, items: 0, runs: 0 });
  }));

test('a node that is rolled back gets messages whose versions it has too, but no runs', () =>
  testCluster({ host: hostOf(2) }, async (t) => {
    const old = await t.deploy(hostOf(2), { appVersion: '0', nodes: ['node-3'] });
    await t.sleep(10_000);
    expect(shardsOf(old.app.cluster)).toMatchObject({ messages: 2, runs: 0 });
  }));

test.each([1, 2])(
  'a canary with version %i takes the shards of a node that leaves, and later shares all but the runs',
  (version) =>
    testCluster({ host: hostOf(1) }, async (t) => {
      const canary = await t.deploy(hostOf(version), { nodes: ['node-3'] });
      await t.sleep(10_000);
      await t.app.cluster.stop();
      await t.sleep(10_000);
      expect(shardsOf(canary.app.cluster)).toMatchObject({ plain: 4, runs: 4 });
      await t.sleep(120_000);
      expect(shardsOf(canary.app.cluster)).toMatchObject({ plain: 3, runs: 4 });
    }),
);

test('an old node that restarts in a paused deploy shares the runs of its own version', () =>
  testCluster({ host: hostOf(1) }, async (t) => {
    const newer = await t.deploy(hostOf(1), { appVersion: '5', nodes: ['node-3'] });
    await t.sleep(10_000);
    const restarted = await t.deploy(hostOf(1), { appVersion: '1', nodes: ['node-2'] });
    await t.sleep(10_000);
    const runs = [t, restarted, newer].map(({ app }) => shardsOf(app.cluster)['runs']);
    expect(runs).toEqual([1, 1, 4]);
  }));

test.each(['node-1', 'node-2', 'node-3'])(
  'items stay on newer code if one node has used them, and %s is rolled back',
  (node) =>
    testCluster({ host: hostOf(2) }, async (t) => {
      await t.app.items.get('only').ask.put(1);
      await t.sleep(1_000);
      const old = await t.deploy(hostOf(1), { appVersion: '0', nodes: [node] });
      await t.sleep(10_000);
      expect(shardsOf(old.app.cluster)).toMatchObject({ plain: 2, items: 0 });
    }),
);
