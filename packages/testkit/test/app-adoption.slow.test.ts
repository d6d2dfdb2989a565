// Tests a cluster that adopts `defineApp` in a rolling deploy, and rolls back.

import { type ClusterManager, defineApp } from '@actor/cluster';
import type { StateStoreFactory } from '@actor/core';
import { expect, test } from 'vitest';
import { testCluster } from '../src/index.ts';
import { addOnce, probe, type ProbeRef, repeat } from './app-probe.ts';

function hostProbes(cluster: ClusterManager, options: { readonly store?: StateStoreFactory }) {
  const probes = cluster.entities(probe, { ...options, shards: 6 });
  const refs: ProbeRef[] = ['a', 'b', 'c', 'd', 'e', 'f'].map((id) => probes.get(id));
  return [...refs, cluster.singleton(probe, { ...options, name: 'one' })];
}

const plain = (cluster: ClusterManager, store: StateStoreFactory) => hostProbes(cluster, { store });
const app = defineApp((cluster) => hostProbes(cluster, {}));

test('states and keys survive the adoption and the rollback', () =>
  testCluster({ host: plain }, async (t) => {
    const expectOfAll = async (call: (ref: ProbeRef) => Promise<unknown>, expected: unknown) =>
      expect(await Promise.all(t.app.map(call))).toEqual(t.app.map(() => expected));
    const keys: string[] = [];
    const addKey = async (key: string) => {
      await expectOfAll((ref) => addOnce(ref, key), keys.push(key));
      for (const [at, earlier] of keys.entries())
        await expectOfAll((ref) => repeat(ref, earlier, at + 1), 'gets its reply');
    };

    await addKey('before');
    await t.deploy(app, { nodes: ['node-1'], appVersion: '2' });
    await addKey('during the adoption');
    await t.deploy(app, { nodes: ['node-2', 'node-3'], appVersion: '2' });
    await addKey('adopted');
    await t.deploy(plain, { nodes: ['node-1'], appVersion: '3' });
    await addKey('during the rollback');
    await t.deploy(plain, { nodes: ['node-2', 'node-3'], appVersion: '3' });
    await addKey('after');

    await t.skip(11 * 86_400_000);
    await expectOfAll((ref) => ref.ask.add(), 6);
    for (const [at, key] of keys.entries())
      await expectOfAll((ref) => repeat(ref, key, at + 1), 'ACTOR_REPLY_EXPIRED');
  }));
