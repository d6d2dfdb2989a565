// Tests that lock tokens and epochs keep increasing when the cluster's log is recreated, and that raising an
// epoch interrupts no handler.
import { actor, ask, durable, memoryStateStore, protocol, type StateStore } from '@actor/core';
import { type ConsensusFactory } from '@actor/core/plugin';
import { fileStorage, memoryStorage, raft, RaftConsensus, recover } from '@actor/raft';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const { settle } = simulatedTime(() => world.simulation);

const Probe = protocol('probe', { epoch: ask<void, number>() });
const probe = actor(Probe, { on: { epoch: (ctx) => ctx.epoch ?? 0 } });

/** Returns the epochs of entities without a store, whose epochs are therefore not persisted anywhere. */
function epochsOn(node: ClusterManager): Promise<number[]> {
  const probes = node.entities(Probe);
  return settle(
    Promise.all([...'12345678'].map((id) => probes.get(id).ask.epoch(undefined, { timeoutMs: 20_000 }))),
  );
}

async function acquireToken(node: ClusterManager): Promise<number> {
  const lock = await settle(node.lock('report', { timeoutMs: 20_000 }));
  await settle(lock.release());
  return lock.token;
}

/** Appends more log entries than the number of milliseconds that the simulation has run. */
async function growLog(node: ClusterManager): Promise<void> {
  const consensus = node.plugin(RaftConsensus);
  await settle(Promise.all(Array.from({ length: 3_000 }, () => consensus.propose(new Uint8Array()))));
}

/** Returns a function that lists the `surpass` commands proposed since this call. */
function watchSurpasses(): () => readonly string[] {
  const { mock } = vi.spyOn(RaftConsensus.prototype, 'propose');
  return () =>
    mock.calls.map(([entry]) => Buffer.from(entry).toString()).filter((text) => text.includes('"surpass"'));
}

describe('after the log is lost', () => {
  test('lock fencing tokens keep increasing after a fast-growing consensus log is lost', async () => {
    const before = await world.start('a', {
      joinAddresses: [],
      consensus: raft({ storage: memoryStorage() }),
    });
    await growLog(before);
    const last = await acquireToken(before);
    world.crash('a');
    const token = await acquireToken(
      await world.start('a', { joinAddresses: [], consensus: raft({ storage: memoryStorage() }) }),
    );
    expect(token).toBeGreaterThan(last);
    expect(Number.isSafeInteger(token)).toBe(true);
  });

  test('after the consensus log is lost, every shard gets a higher epoch than any issued before', async () => {
    const surpasses = watchSurpasses();
    let last = 0;
    for (let run = 1; run <= 2; run += 1) {
      const nodes = await world.of('abc', { consensus: raft({ storage: memoryStorage() }) });
      for (const node of nodes) node.entities(probe, { shards: 16 });
      const epochs = await epochsOn(world.node('a'));
      expect(Math.min(...epochs)).toBeGreaterThan(last);
      last = Math.max(...(await epochsOn(world.node('b'))));
      // The leader and the owner of the first shard may both propose it.
      expect(surpasses().length).toBeLessThanOrEqual(2 * run);
      for (const name of 'abc') world.crash(name);
    }
  });

  test.each([0, -86_400_000])(
    'tokens and epochs increase after recover(), with a clock offset of %i ms',
    async (offsetMs) => {
      const start = async (name: string): Promise<ClusterManager> => {
        const node = await world.start(name, { ...world.withRaft(name), bootstrapExpect: 3 });
        node.entities(probe, { shards: 4 });
        return node;
      };
      await world.of('abc', {}, { a: world.withRaft('a'), b: world.withRaft('b'), c: world.withRaft('c') });
      await acquireToken(world.node('a'));
      world.crash('a');
      world.node('b').entities(probe, { shards: 4 });
      const [epochs, token] = [await epochsOn(world.node('b')), await acquireToken(world.node('b'))];
      for (const name of 'bc') world.crash(name);

      const runtime = world.simulation.runtime('tool');
      runtime.jump(offsetMs);
      const storage = fileStorage({ dir: 'data', segmentBytes: 65_536 });
      const files = world.disks.get('a')?.of(runtime);
      await settle(recover({ storage, clusterName: 'test', runtime, files, acceptLoss: true }));
      const node = await start('a');
      expect(Math.min(...(await epochsOn(node)))).toBeGreaterThan(Math.max(...epochs));
      expect(await acquireToken(node)).toBeGreaterThan(token);
    },
  );
});

describe('when a store has seen a higher epoch', () => {
  const Account = protocol('account', { add: ask<number, number>() });
  /** A consensus whose epochs count from 1, like the PostgreSQL consensus. */
  const consensus: ConsensusFactory = (context) =>
    Object.defineProperty(raft({ storage: memoryStorage() })(context), 'foundedUs', { value: undefined });

  async function hostAccounts(
    node: ClusterManager,
  ): Promise<(id: string, workMs: number) => Promise<number>> {
    const store: StateStore = memoryStateStore()();
    await store.start();
    await store.load('account/rare', 900);
    const { runtime } = world.seat('a');
    const account = durable(Account, {
      state: () => ({ count: 0 }),
      on: {
        async add(ctx, workMs) {
          await new Promise<void>((resolve) => runtime.after(workMs, resolve));
          ctx.state.count += 1;
          return ctx.state.count;
        },
      },
    });
    const accounts = node.entities(account, { shards: 1, store: () => store, stateLoss: 'accepted' });
    return (id, workMs) => accounts.get(id).ask.add(workMs, { timeoutMs: 10_000 });
  }

  test('a running handler of the same shard finishes before the epoch is raised', async () => {
    const add = await hostAccounts(await world.start('a', { joinAddresses: [], consensus }));
    await settle(add('busy', 0));
    const running = add('busy', 3_000);
    await world.simulation.advance(100);
    expect(await settle(Promise.all([running, add('rare', 0), add('busy', 0)]))).toEqual([2, 1, 3]);
  });
});
