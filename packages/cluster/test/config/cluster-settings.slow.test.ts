// Tests of `reconfigureCluster()`, which changes the settings that all nodes must share while the cluster
// runs.
import type { AgreedSettings } from '@actor/core';
import type { ConsensusFactory } from '@actor/core/plugin';
import { fileStorage, memoryStorage, raft } from '@actor/raft';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterConfig, ClusterManager, Lock } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const { settle, advance } = simulatedTime(() => world.simulation);

/** Starts three Raft nodes and returns them with the leader first. */
async function startCluster(
  config: Partial<ClusterConfig> = {},
): Promise<[ClusterManager, ClusterManager, ClusterManager]> {
  const nodes = await world.of(
    'abc',
    {},
    Object.fromEntries([...'abc'].map((name) => [name, { ...world.withRaft(name), ...config }])),
  );
  await world.simulation.runUntil(() =>
    nodes.every((node) => node.health().ready && node.leader() !== undefined),
  );
  await advance(3_000);
  return nodes.toSorted(
    (one, other) => Number(other.role() === 'leader') - Number(one.role() === 'leader'),
  ) as never;
}

const nodeIdOf = (node: ClusterManager): string => node.inspect().nodeId;

/**
 * Acquires the lock on `next`. Returns the time until the current holder lost the lock, and the time until
 * `next` acquired it.
 */
async function measureFailover(
  held: Lock,
  next: ClusterManager,
): Promise<{ heldMs: number; nextMs: number }> {
  const startMs = world.simulation.nowMs;
  let [heldMs, nextMs] = [Infinity, Infinity];
  held.signal.addEventListener('abort', () => (heldMs = world.simulation.nowMs - startMs));
  await settle(next.lock('nightly', { timeoutMs: Infinity }));
  nextMs = world.simulation.nowMs - startMs;
  return { heldMs, nextMs };
}

describe('reconfigureCluster()', () => {
  test.each([500, 8_000])(
    'changing the lease to %i ms revokes no lock, and the next failover uses the new lease',
    async (leaseMs) => {
      const [leader, holder, other] = await startCluster({ leaseMs: 4_000 });
      const held = await settle(holder.lock('nightly'));
      await advance(700);
      const { version, pending } = await settle(other.reconfigureCluster({ leaseMs }));
      expect(pending).toEqual([]);
      for (const node of [leader, holder, other])
        expect(node.inspect().settings).toEqual({ version, leaseMs, electionTimeoutMs: 1_000 });
      await advance(10_000);
      expect(held.isHeld).toBe(true);
      world.network.isolate(nodeIdOf(holder));
      const { heldMs, nextMs } = await measureFailover(held, leader);
      expect(heldMs).toBeGreaterThan(leaseMs * 0.7);
      expect(nextMs).toBeGreaterThan(heldMs);
      expect(nextMs).toBeLessThan(leaseMs * 1.5);
    },
  );

  test('shortening the lease does not cut short the lease of a lock holder that is cut off from the cluster', async () => {
    const [leader, holder] = await startCluster({ leaseMs: 10_000 });
    const held = await settle(holder.lock('nightly'));
    const heal = world.network.isolate(nodeIdOf(holder));
    const change = leader.reconfigureCluster({ leaseMs: 500 }, { timeoutMs: 3_000 });
    const { heldMs, nextMs } = await measureFailover(held, leader);
    expect(nextMs).toBeGreaterThan(heldMs);
    expect((await change).pending).toEqual([nodeIdOf(holder)]);
    heal();
    await world.simulation.runUntil(() => holder.inspect().settings?.leaseMs === 500);
  });

  test('after leaseMs is lowered from ten minutes to one second, the next failover already uses the short lease', async () => {
    const [leader, holder] = await startCluster({ leaseMs: 600_000 });
    const held = await settle(holder.lock('nightly'));
    await settle(leader.reconfigureCluster({ leaseMs: 1_000 }));
    world.network.isolate(nodeIdOf(holder));
    expect((await measureFailover(held, leader)).nextMs).toBeLessThan(3_000);
  });

  test('reconfigureCluster() rejects with an unknown outcome if its node stops while waiting for confirmations', async () => {
    const [, caller, isolated] = await startCluster();
    world.network.isolate(nodeIdOf(isolated));
    const failure = caller.reconfigureCluster({ leaseMs: 700 }).catch((error: unknown) => error);
    await advance(300);
    const version = caller.inspect().settings?.version;
    await settle(caller.stop());
    expect(await settle(failure)).toMatchObject({ outcome: 'unknown', details: { version } });
  });

  test('leaderTimeoutMs is validated against the cluster-wide election timeout, not the one in the node’s own config', async () => {
    const a = await world.start('a', { joinAddresses: [], ...world.withRaft('a') });
    await settle(a.reconfigureCluster({ electionTimeoutMs: 200 }));
    expect(() => a.reconfigure({ leaderTimeoutMs: 500 })).not.toThrow();
  });

  test('changing the election timeout keeps the current leader and applies to the next election', async () => {
    const [leader, second] = await startCluster();
    const terms = (): unknown => second.inspect().groups.map(({ term }) => term);
    const before = terms();
    for (const electionTimeoutMs of [200, 20_000, 200, 20_000]) {
      await settle(second.reconfigureCluster({ electionTimeoutMs }));
      await advance(5_000);
    }
    expect(terms()).toEqual(before);
    world.simulation.pause(nodeIdOf(leader), 60_000);
    await advance(15_000);
    expect(terms()).toEqual(before);
    await advance(60_000);
    expect(terms()).not.toEqual(before);
  });

  test.each([
    ['log', 2 ** 26],
    ['snapshot', 1],
  ])(
    'cluster-wide settings restored from the %s override the config of nodes that restart or join',
    async (_, snapshotAfterBytes) => {
      const consensus = raft({
        storage: fileStorage({ dir: 'data', segmentBytes: 65_536 }),
        snapshotAfterBytes,
        keepEntries: 0,
      });
      const [leader] = await startCluster({ consensus });
      await settle(leader.reconfigureCluster({ leaseMs: 700 }));
      const { version } = await settle(leader.reconfigureCluster({ electionTimeoutMs: 400 }));
      await settle((await settle(leader.lock('nightly'))).release());
      for (const name of 'abc') world.crash(name);
      const nodes = [...'abcd'].map((name) => world.make(name, { ...world.withRaft(name), consensus }));
      await settle(Promise.all(nodes.map((node) => node.start())));
      await settle(world.node('d').lock('nightly', { timeoutMs: Infinity }));
      await advance(1_000);
      for (const node of nodes)
        expect(node.inspect().settings).toEqual({ version, leaseMs: 700, electionTimeoutMs: 400 });
      expect(world.node('d').inspect().ownership?.leaseLeftMs).toBeLessThanOrEqual(700);
    },
  );
});

describe('reconfigureCluster() errors', () => {
  test('a cluster-wide change is rejected without a quorum', async () => {
    const [, isolated] = await startCluster();
    world.network.isolate(nodeIdOf(isolated));
    await advance(20_000);
    await expect(settle(isolated.reconfigureCluster({ leaseMs: 700 }))).rejects.toMatchObject({
      code: 'ACTOR_NO_QUORUM',
    });
  });

  const notReconfigurable: ConsensusFactory = (context) =>
    Object.assign(raft({ storage: memoryStorage() })(context), { prepareChange: undefined as never });

  test.each<[unknown, Partial<ClusterConfig>, string]>([
    [{}, {}, 'must contain leaseMs or electionTimeoutMs'],
    [{ electionTimeoutMs: 1 }, {}, 'from 100 to 600000'],
    [{ maxRetries: 1 }, {}, 'maxRetries is not a cluster-wide setting'],
    [{ leaseMs: 700 }, { consensus: undefined }, 'A consensus is required'],
    [{ leaseMs: 700 }, { consensus: notReconfigurable }, 'the plugin does not support reconfiguration'],
    [
      { electionTimeoutMs: 700 },
      { consensus: raft({ storage: memoryStorage(), lease: true }) },
      'raft({ lease: true })',
    ],
  ])(
    'the cluster-wide change %j is rejected with an error that explains why (%#)',
    async (changes, config, expectedMessage) => {
      const a = await world.start('a', { joinAddresses: [], ...world.withRaft('a'), ...config });
      await expect(settle(a.reconfigureCluster(changes as AgreedSettings))).rejects.toThrow(expectedMessage);
    },
  );
});
