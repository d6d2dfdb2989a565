import { ActorError } from '@actor/core';
import { storageFull } from '@actor/core/plugin';
import {
  stateIndexSuite,
  stateItemsSuite,
  stateQueueSuite,
  stateSnapshotSuite,
  virtualTime,
} from '@actor/core/testkit';
import { assert, describe, expect, test, vi } from 'vitest';
import { EntityStateMachine } from '../../src/entity-engine/replicated-store/state-machine.ts';
import { writeUnnamed } from '../older-formats.ts';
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
    const [first, second, third] = (await nodes.inOrder()).map((id) => nodes.store(id, limits));
    assert(first !== undefined && second !== undefined && third !== undefined);
    // The group needs a quorum, so every node joins it even if the test doesn't use its store.
    const groups = [...'abc'].map((id) => nodes.replicate(id, first.group, new EntityStateMachine()));
    const stores = [first, second, third].values();
    return {
      ...virtualTime(nodes.simulation),
      make: () => stores.next().value ?? first,
      totalMaxBytes: limits.totalMaxBytes,
      writeAsEarlier: async (key, bytes) => writeUnnamed(await groups[0]!, [{ key, kind: 'save', bytes }]),
      close: () => Promise.resolve(),
    };
  });
  const can: readonly (string | undefined)[] = [undefined, 'bounded', 'cluster', 'earlier'];
  for (const c of suite.filter(({ requires }) => can.includes(requires))) test(c.name, () => c.run());
});

test('the first saves in a new cluster are all indexed by name, even when nodes start concurrently', async () => {
  const nodes = await RaftNodes.running('abc');
  const stores = [...'abc'].map((id) => nodes.store(id));
  const saves = stores.map(async (store, at) => {
    await store.start();
    await store.load(`k/${at}`, 1);
    await store.save(`k/${at}`, Uint8Array.of(1), { epoch: 1, version: 1 });
  });
  await nodes.simulation.settle(Promise.all(saves));
  expect(await nodes.simulation.settle(stores[0]!.index.keys('k', { limit: 9 }))).toEqual([
    'k/0',
    'k/1',
    'k/2',
  ]);
});

test.each([
  ['a full disk', () => storageFull('no room'), 'ACTOR_STORAGE_FULL'],
  ['a lost leader', () => new ActorError('ACTOR_LEADERSHIP_LOST', 'x', { outcome: 'none' }), undefined],
])(
  'a group with older data that %s keeps from being enabled is enabled later, and loses nothing',
  async (_, error, code) => {
    const nodes = await RaftNodes.running('a');
    const store = nodes.store('a');
    const run = async (): Promise<void> => {
      const group = await nodes.replicate('a', store.group, new EntityStateMachine());
      await writeUnnamed(group, [{ key: 'k/old', kind: 'save', bytes: Uint8Array.of(7) }]);
      const propose = vi.spyOn(group, 'propose').mockRejectedValueOnce(error());
      expect(await store.start().catch((failure: ActorError) => failure.code)).toBe(code);
      await store.start();
      expect(propose).toHaveBeenCalledTimes(2);
      expect(await store.index.countUnnamed?.()).toBe(1);
      expect([...((await store.load('k/old', 2)).value ?? [])]).toEqual([7]);
      expect(await store.index.keys('k', { limit: 9 })).toEqual(['k/old']);
    };
    await nodes.simulation.settle(run());
  },
);

test('a value and reminders that are each within their limit are stored together', async () => {
  const nodes = await RaftNodes.running('a');
  const store = nodes.store('a');
  const wake = { shard: 0, dueMs: 1, setMs: 0, count: 1, failed: 0, notes: new Uint8Array(200_000) };
  await nodes.simulation.settle(store.start().then(() => store.load('k/1', 1)));
  const times = { revision: 1, wake };
  const saving = store.save('k/1', new Uint8Array(900_000), { epoch: 1, version: 1 }, { times });
  await nodes.simulation.settle(saving);
  const stored = await nodes.simulation.settle(store.load('k/1', 2));
  expect([stored.value?.length, stored.times?.wake?.notes.length]).toEqual([900_000, 200_000]);
});
