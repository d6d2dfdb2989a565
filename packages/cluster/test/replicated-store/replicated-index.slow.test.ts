import {
  stateIndexSuite,
  stateItemsSuite,
  stateQueueSuite,
  stateSnapshotSuite,
  virtualTime,
} from '@actor/core/testkit';
import { assert, describe, expect, test } from 'vitest';
import type { ReplicatedState } from '../../src/index.ts';
import { RaftNodes } from './raft-nodes.ts';

const limits = { valueMaxBytes: 100_000, totalMaxBytes: 1_000_000 };

describe.each([
  ['index', stateIndexSuite],
  ['queue', stateQueueSuite],
  ['items', stateItemsSuite],
  ['snapshot', stateSnapshotSuite],
] as const)('state %s conformance, replicated', (_, suiteOf) => {
  const suite = suiteOf(async () => {
    const nodes = await RaftNodes.running('abc');
    let isNew = true;
    const [first, second, third] = (await nodes.inOrder()).map((id) => nodes.store(id, limits, () => isNew));
    assert(first !== undefined && second !== undefined && third !== undefined);
    // The group needs a quorum, so start the other stores even if the test doesn't use them.
    for (const other of [second, third]) void other.start();
    const stores = [first, second, third].values();
    return {
      ...virtualTime(nodes.simulation),
      make: () => stores.next().value ?? first,
      totalMaxBytes: limits.totalMaxBytes,
      async writeAsEarlier(key, value) {
        isNew = false;
        await third.start();
        await third.load(key, 1);
        await third.save(key, value, { epoch: 1, version: 1 });
      },
      close: () => Promise.resolve(),
    };
  });
  const can: readonly (string | undefined)[] = [undefined, 'bounded', 'cluster', 'earlier'];
  for (const c of suite.filter(({ requires }) => can.includes(requires))) test(c.name, () => c.run());
});

describe('the upgrade gate of the replicated state store', () => {
  const value = Uint8Array.of(1);
  const fence = { epoch: 1, version: 1 };
  const row = { fields: { at: 1 }, places: { by: value } };

  /**
   * Runs `body` with two of three started stores. @param areNew - For each of them, whether its node
   * considers the cluster new.
   */
  async function withStores(
    areNew: readonly boolean[],
    body: (one: ReplicatedState, other: ReplicatedState) => Promise<void>,
  ): Promise<void> {
    const nodes = await RaftNodes.running('abc');
    const stores = [...'abc'].map((id, at) => nodes.store(id, limits, () => areNew[at] === true));
    const [one, other] = stores;
    assert(one !== undefined && other !== undefined);
    await nodes.simulation.settle(Promise.all(stores.map((store) => store.start())));
    await nodes.simulation.settle(body(one, other));
  }

  test('the first saves in a new cluster are all indexed by name, even when nodes start concurrently', () =>
    withStores([true, true], async (...stores) => {
      const begin = async (store: ReplicatedState, at: number): Promise<void> => {
        await store.load(`k/${at}`, 1);
        await store.save(`k/${at}`, value, fence);
      };
      await Promise.all(stores.map(begin));
      expect(await stores[0].index.keys('k', { limit: 9 })).toEqual(['k/0', 'k/1']);
    }));

  test('if another node enables the index between a load and a save, the save still stores the key name and index row', () =>
    withStores([false, false], async (one, other) => {
      await one.load('k/1', 1);
      expect(await other.index.upgrade()).toEqual({ unnamed: 0 });
      await one.save('k/1', value, fence, { row });
      expect(await other.index.keys('k', { limit: 9 })).toEqual(['k/1']);
      expect((await other.read('k/1')).row).toEqual(row);
    }));

  test('after another node has enabled the index, a load adds the key name to a state that was stored only under its hash', () =>
    withStores([false, false], async (one, other) => {
      await one.load('k/1', 1);
      await one.save('k/1', value, fence);
      expect(await other.index.upgrade()).toEqual({ unnamed: 1 });
      await one.load('k/1', 1);
      expect(await other.index.countKeys('k')).toBe(1);
    }));

  test('the state index is not enabled automatically in a new cluster once a state has been saved without its key name', () =>
    withStores([false, true], async (one, other) => {
      await one.load('k/1', 1);
      await one.save('k/1', value, fence);
      expect(await other.index.isUpgraded()).toBe(false);
      await expect(other.index.countKeys('k')).rejects.toThrow('CLI command "upgrade"');
    }));
});

test('a value and reminders that are each within their limit are stored together', async () => {
  const nodes = await RaftNodes.running('a');
  const store = nodes.store('a', {}, () => true);
  const wake = { shard: 0, dueMs: 1, setMs: 0, count: 1, failed: 0, notes: new Uint8Array(200_000) };
  await nodes.simulation.settle(store.start().then(() => store.load('k/1', 1)));
  const times = { revision: 1, wake };
  const saving = store.save('k/1', new Uint8Array(900_000), { epoch: 1, version: 1 }, { times });
  await nodes.simulation.settle(saving);
  const stored = await nodes.simulation.settle(store.load('k/1', 2));
  expect([stored.value?.length, stored.times?.wake?.notes.length]).toEqual([900_000, 200_000]);
});
