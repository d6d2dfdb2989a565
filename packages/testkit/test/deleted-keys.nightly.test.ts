// Tests that the deduplication keys of deleted entities leave the store, whichever process or node has stored them.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, reliable, type StateStoreFactory } from '@actor/core';
import { expect, test } from 'vitest';
import { type TestCluster, testCluster } from '../src/index.ts';

const Device = protocol('device', { register: ask() });
const device = durable(Device, {
  state: () => ({ isRegistered: false }),
  on: { register: ({ state }) => void (state.isRegistered = true) },
});
const shards = 8;

function createApplication() {
  const observed = { lists: new Set<string>(), calls: [] as string[], isReadFailing: false };
  const host = (cluster: ClusterManager, create: StateStoreFactory) => {
    const store: StateStoreFactory = (context) => {
      const inner = create(context);
      const spy = (name: 'load' | 'read' | 'save' | 'append' | 'delete') => ({
        async [name](key: string, ...rest: unknown[]) {
          const isList = key.endsWith(':deleted');
          if (isList) observed.calls.push(name);
          if (isList && name === 'read' && observed.isReadFailing) throw new Error('The store is down.');
          const result: unknown = await Reflect.apply(inner[name], inner, [key, ...rest]);
          if (isList && (name === 'save' || name === 'append')) observed.lists.add(key);
          if (name === 'delete') observed.lists.delete(key);
          return result;
        },
      });
      return { ...inner, ...spy('load'), ...spy('read'), ...spy('save'), ...spy('append'), ...spy('delete') };
    };
    return cluster.entities(device, { store, shards });
  };
  return { observed, host };
}

type Host = ReturnType<typeof createApplication>['host'];
type Test = TestCluster<ReturnType<Host>>;

async function deleteDevices({ app }: Test): Promise<void> {
  for (const id of 'abcdefghijkl') {
    await reliable(app.get(id)).ask.register(undefined, { key: 'k' });
    await app.delete(id);
  }
}

test.each<[string, boolean, (t: Test, host: Host) => unknown]>([
  ['the same process', true, () => {}],
  ['a restarted process', true, (t) => t.crash()],
  ['the next owner of their shard', false, (t, host) => t.deploy(host)],
])('expired keys are swept by %s after a skip()', async (_, standalone, change) => {
  const { observed, host } = createApplication();
  await testCluster({ host, standalone }, async (t) => {
    await deleteDevices(t);
    await change(t, host);
    expect(observed.lists.size).toBeGreaterThan(0);
    await t.skip(3_600_000);
    expect([...observed.lists]).toEqual([]);
  });
});

test('a sweep that fails is repeated', async () => {
  const { observed, host } = createApplication();
  await testCluster({ host, standalone: true }, async (t) => {
    await deleteDevices(t);
    await t.crash();
    observed.isReadFailing = true;
    await t.sleep(660_000);
    expect(observed.lists.size).toBeGreaterThan(0);
    observed.isReadFailing = false;
    await t.sleep(660_000);
    expect([...observed.lists]).toEqual([]);
  });
});

test('a shard without keys costs one read, ten minutes after the start', async () => {
  const { observed, host } = createApplication();
  await testCluster({ host, standalone: true }, async (t) => {
    await t.sleep(540_000);
    expect(observed.calls).toEqual([]);
    await t.sleep(1_800_000);
    expect(observed.calls).toEqual(Array.from({ length: shards }, () => 'read'));
  });
});
