// Tests of `cluster.upgrade()`, the last step of a deploy. The tests with real nodes of earlier releases are
// in tools/released.
import { ask, durable, memoryStateStore, protocol, type StateStoreFactory } from '@actor/core';
import { PeerFeatures } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterManager, type ReplicatedState, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const { settle } = simulatedTime(() => world.simulation);
const Note = protocol('note', { keep: ask<void, void>(), read: ask<void, void>() });
const note = durable(Note, {
  state: () => ({ count: 0 }),
  on: { keep: (ctx) => void (ctx.state.count += 1), read() {} },
});

async function startCluster(
  storeOf: (name: string) => StateStoreFactory,
  hasRaft = true,
): Promise<ClusterManager> {
  const nodes = [...'abc'].map((name) => {
    const node = world.make(name, hasRaft ? world.withRaft(name) : {});
    node.entities(note, { shards: 4, store: storeOf(name), stateLoss: 'accepted', passivateAfterMs: 5_000 });
    return node;
  });
  await settle(Promise.all(nodes.map((node) => node.start())));
  await world.agree('abc');
  for (const [at, node] of nodes.entries()) await settle(node.entities(Note).get(`${at}`).ask.keep());
  return world.node('a');
}

/** Makes a node appear to run an earlier release until the mock is restored. */
function mockEarlierRelease(name: string, missing = ['state-rows', 'state-queue']): { mockRestore(): void } {
  // oxlint-disable-next-line typescript/unbound-method -- the method is called with its receiver below
  const { isKnownBy } = PeerFeatures.prototype;
  return vi.spyOn(PeerFeatures.prototype, 'isKnownBy').mockImplementation(function (
    this: PeerFeatures,
    ...all
  ) {
    return (all[0] !== name || !missing.includes(all[1])) && isKnownBy.apply(this, all);
  });
}

const nodesNeedingUpgrade = (): readonly string[] =>
  [...'abc'].filter((name) => world.node(name).inspect().entities[0]?.needsUpgrade);

/**
 * Returns a store that appears to have been written by an earlier release, and calls `upgrade` to upgrade
 * itself.
 */
function storeWithUpgrade(upgrade: () => Promise<{ unnamed: number }>): StateStoreFactory {
  return () => {
    const store = memoryStateStore()();
    return Object.assign(store, {
      index: { ...store.index, isUpgraded: () => Promise.resolve(false), upgrade },
    });
  };
}

test('a new cluster needs no upgrade', async () => {
  const a = await startCluster(() => replicatedState());
  expect(nodesNeedingUpgrade()).toEqual([]);
  expect(await settle(a.upgrade())).toEqual({
    stores: [{ kinds: ['note'], group: 'entity-state', unnamed: 0 }],
    unnamed: 0,
  });
});

test('upgrade() is rejected until every member runs the current release', async () => {
  const earlier = mockEarlierRelease('c');
  // A node of an earlier release never decides to exclude earlier releases.
  const a = await startCluster(
    (name) => (context) =>
      replicatedState()(name === 'c' ? { ...context, excludeEarlier: undefined } : context),
  );
  await expect(settle(a.upgrade())).rejects.toMatchObject({
    code: 'ACTOR_PROTOCOL_MISMATCH',
    outcome: 'none',
    details: { nodes: ['c'] },
  });
  expect(nodesNeedingUpgrade()).toEqual(['a', 'b', 'c']);
  earlier.mockRestore();
  // One entity stays active during the upgrade, so no later message would activate it again.
  await world.simulation.advance(15_000);
  await settle(a.entities(Note).get('0').ask.read());
  expect(await settle(a.upgrade())).toMatchObject({ unnamed: 2 });
  expect((await settle(a.entities(Note).find({ allowIncomplete: true }))).items).toEqual([{ id: '0' }]);
  expect(nodesNeedingUpgrade()).toEqual([]);
  await settle(a.entities(Note).get('1').ask.read());
  expect(await settle(world.node('b').upgrade())).toMatchObject({ unnamed: 1 });
});

test('a cluster that starts with a member too old for the outbox enables the outbox only on upgrade()', async () => {
  const earlier = mockEarlierRelease('c', ['state-queue']);
  const stores: ReplicatedState[] = [];
  const a = await startCluster((name) => (context) => {
    const store = replicatedState()(
      name === 'c' ? { ...context, excludeNodesWithoutQueue: undefined } : context,
    );
    stores.push(store);
    return store;
  });
  const areEnabled = () => settle(Promise.all(stores.map(({ queue }) => queue.isEnabled())));
  expect([nodesNeedingUpgrade(), await areEnabled()]).toEqual([[], [false, false, false]]);
  earlier.mockRestore();
  await settle(a.upgrade());
  expect(await areEnabled()).toEqual([true, true, true]);
});

test.each([true, false])(
  'upgrade() enables the outbox in every store, but only after all members support the outbox (consensus: %s)',
  async (hasRaft) => {
    const earlier = mockEarlierRelease('c', ['state-queue']);
    const enabled: string[] = [];
    const storeOf = (name: string) => () => {
      const store = memoryStateStore()();
      const queue = { ...store.queue, enable: async () => void enabled.push(name) };
      return Object.assign(store, { queue, index: name === 'b' ? undefined : store.index });
    };
    const a = await startCluster(storeOf, hasRaft);
    expect([(await settle(a.upgrade())).blockedBy, enabled]).toEqual([['c'], []]);
    earlier.mockRestore();
    expect(await settle(a.upgrade())).not.toHaveProperty('blockedBy');
    expect(new Set(enabled)).toEqual(new Set('abc'));
  },
);

/** Starts a cluster with a replicated store, and returns a function that asks each node whether it may write patches. */
async function startWithPatchGates(): Promise<() => Promise<readonly unknown[]>> {
  const gates = new Map<string, (() => boolean) | undefined>();
  await startCluster((name) => (context) => {
    gates.set(name, context.mayWritePatches);
    return replicatedState()(context);
  });
  return async () => {
    await world.simulation.advance(1_000);
    // A node of an earlier release has no gate, so "c" is never asked.
    return [...'ab'].map((name) => gates.get(name)?.());
  };
}

test('a new cluster allows patches soon after a store first wants to write one', async () => {
  const askNodes = await startWithPatchGates();
  expect(await askNodes()).toEqual([false, false]);
  expect(await askNodes()).toEqual([true, true]);
});

test('a cluster with a member too old for patches allows them only after it is replaced and upgrade() is called', async () => {
  const earlier = mockEarlierRelease('c', ['state-patches']);
  const askNodes = await startWithPatchGates();
  await askNodes();
  expect((await settle(world.node('a').upgrade())).blockedBy).toEqual(['c']);
  earlier.mockRestore();
  expect(await askNodes()).toEqual([false, false]);
  expect(await settle(world.node('a').upgrade())).not.toHaveProperty('blockedBy');
  expect(await askNodes()).toEqual([true, true]);
});

test('a member too old for patches does not block the upgrade of a cluster without a replicated store', async () => {
  mockEarlierRelease('c', ['state-patches']);
  const a = await startCluster(() => memoryStateStore());
  expect(await settle(a.upgrade())).not.toHaveProperty('blockedBy');
});

test('upgrade() is rejected while a node of the consensus is down', async () => {
  const a = await startCluster(() => memoryStateStore());
  world.crash('c');
  await world.waitForEvent('a', 'dead c');
  await expect(settle(a.upgrade({ timeoutMs: 1_000 }))).rejects.toMatchObject({
    code: 'ACTOR_NO_ROUTE',
    outcome: 'none',
    details: { nodes: ['c'] },
  });
});

test('upgrade() upgrades the store of each node, even without a consensus', async () => {
  const a = await startCluster(() => storeWithUpgrade(() => Promise.resolve({ unnamed: 2 })), false);
  expect(nodesNeedingUpgrade()).toEqual(['a', 'b', 'c']);
  expect(await settle(a.upgrade())).toEqual({
    stores: [...'abc'].map((nodeId) => ({ kinds: ['note'], nodeId, unnamed: 2 })),
    unnamed: 6,
  });
  expect(nodesNeedingUpgrade()).toEqual([]);
});

test('upgrade() names the node whose store fails or times out, and can be retried', async () => {
  const upgrade = vi.fn(() => Promise.resolve({ unnamed: 0 }));
  const a = await startCluster(
    (name) => (name === 'b' ? storeWithUpgrade(upgrade) : memoryStateStore()),
    false,
  );
  upgrade.mockRejectedValueOnce(new Error('the disk is full'));
  await expect(settle(a.upgrade())).rejects.toThrow(
    /stores on b may not have been upgraded \(the disk is full\)/,
  );
  upgrade.mockReturnValueOnce(new Promise(() => {}));
  await expect(settle(a.upgrade({ timeoutMs: 1_000 }))).rejects.toMatchObject({
    code: 'ACTOR_NO_ROUTE',
    outcome: 'unknown',
    details: { nodes: ['b'] },
  });
  await world.simulation.advance(10_000);
  expect((await settle(a.upgrade())).stores).toHaveLength(3);
});

test('upgrade() applies the same timeout and errors to the local store as to remote ones', async () => {
  const upgrade = vi.fn(() => Promise.resolve({ unnamed: 0 }));
  const a = await startCluster(
    (name) => (name === 'a' ? storeWithUpgrade(upgrade) : memoryStateStore()),
    false,
  );
  upgrade.mockRejectedValueOnce(new Error('the disk is full'));
  await expect(settle(a.upgrade())).rejects.toThrow(
    /stores on a may not have been upgraded \(the disk is full\)/,
  );
  upgrade.mockReturnValueOnce(new Promise(() => {}));
  await expect(settle(a.upgrade({ timeoutMs: 1_000 }))).rejects.toMatchObject({
    code: 'ACTOR_NO_ROUTE',
    outcome: 'unknown',
    details: { nodes: ['a'] },
  });
});
