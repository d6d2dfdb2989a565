// The scalability benchmarks: one row for each thing that a node has more of as a system grows. The largest
// size measured is ten times the typical size.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { ClusterManager, type ClusterConfig, replicatedState } from '@actor/cluster';
import { actor, ask, durable, protocol, reliable, silentLogger } from '@actor/core';
import { gossip } from '@actor/gossip';
import { memoryStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { type Cost, measureWithMemory, measureCpu } from './meter.ts';
import { unequalNodes } from './unequal.ts';

export interface Row {
  /** A description of the items and of the operation on each. */
  readonly title: string;
  readonly usual: number;
  readonly measure: (count: number) => Promise<Cost>;
}

const inMemory = actor(protocol('one', { hit: ask<void, number>() }), {
  state: () => ({ text: '' }),
  on: { hit: () => 1 },
});

const longTimeout = { timeoutMs: 60_000 };
const stateBytes = 512;

const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

/** Runs the work for each index with the concurrency of a busy node. */
async function runConcurrently(count: number, work: (at: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(times(Math.min(count, 200), worker));
}

type Nodes = readonly [ClusterManager, ...ClusterManager[]];

/**
 * Starts nodes in this process with the memory transport. `pnpm bench remote` measures the network's cost.
 */
async function startNodes(count: number, config: () => Partial<ClusterConfig> = () => ({})): Promise<Nodes> {
  const transport = memory({ fabric: memoryFabric() });
  const make = (at: number, joinAddresses: readonly string[]): ClusterManager =>
    new ClusterManager({
      clusterName: 'growth',
      nodeName: `n${at}`,
      transport,
      logger: silentLogger,
      joinAddresses,
      ...config(),
    });
  const first = make(0, []);
  await first.start();
  const others = times(count - 1, (at) => make(at + 1, [first.address]));
  await Promise.all(others.map((node) => node.start()));
  return [first, ...others];
}

const consensus = (): Partial<ClusterConfig> => ({ consensus: raft({ storage: memoryStorage() }) });

/** Measures the CPU time that one node spends on membership per second. */
async function membership(count: number, config?: () => Partial<ClusterConfig>): Promise<Cost> {
  const all = await startNodes(count, config);
  while (all.some((node) => node.members().length < count)) await pause(50);
  // Wait until the updates about the last joins have spread.
  await pause(5_000);
  const seconds = 5;
  return measureCpu(count * seconds, () => pause(seconds * 1_000));
}

const Text = protocol('text', { set: ask<string, void>() });
const stored = durable(Text, {
  state: () => ({ text: '' }),
  on: { set: (ctx, text) => void (ctx.state.text = text) },
});

/** Measures entities that stay loaded after a save. LMDB holds the stored states outside the heap. */
async function loadedEntities(count: number, key?: string): Promise<Cost> {
  const dir = await mkdtemp(`${tmpdir()}/growth-`);
  try {
    const [node] = await startNodes(1);
    const entities = node.entities(stored, {
      store: lmdbStateStore({ dir }),
      stateLoss: 'accepted',
    });
    const set = (id: string): Promise<void> =>
      key === undefined
        ? entities.get(id).ask.set('x', longTimeout)
        : reliable(entities.get(id)).ask.set('x', { ...longTimeout, key });
    await set('first');
    return await measureWithMemory(count, () => runConcurrently(count, (at) => set(`e${at}`)));
  } finally {
    await rm(dir, { recursive: true });
  }
}

export const rows: Readonly<Record<string, Row>> = {
  entities: {
    title: 'entities, each activated by an ask',
    usual: 10_000,
    async measure(count) {
      const [node] = await startNodes(1);
      const entities = node.entities(inMemory);
      await entities.get('first').ask.hit();
      return measureWithMemory(count, () =>
        runConcurrently(count, (at) => entities.get(`e${at}`).ask.hit(undefined, longTimeout)),
      );
    },
  },
  durable: {
    title: 'loaded durable() entities, each saved once to LMDB',
    usual: 3_000,
    measure: (count) => loadedEntities(count),
  },
  keyed: {
    title: 'loaded durable() entities, each saved to LMDB by one call with a key',
    usual: 3_000,
    measure: (count) => loadedEntities(count, crypto.randomUUID()),
  },
  kinds: {
    title: 'entity types, registered and asked sequentially, with Raft',
    usual: 30,
    async measure(count) {
      const [node] = await startNodes(1, consensus);
      const activateType = (name: string): Promise<number> => {
        const kind = actor(protocol(name, { hit: ask<void, number>() }), { on: { hit: () => 1 } });
        return node.entities(kind).get('first').ask.hit(undefined, longTimeout);
      };
      await activateType('first');
      return measureWithMemory(count, async () => {
        for (let at = 0; at < count; at += 1) await activateType(`kind-${at}`);
      });
    },
  },
  states: {
    title: `states of ${stateBytes} bytes, each saved once, with Raft snapshots`,
    usual: 10_000,
    async measure(count) {
      const snapshotAfterBytes = (count * stateBytes) / 2;
      const [node] = await startNodes(1, () => ({
        consensus: raft({ storage: memoryStorage(), snapshotAfterBytes, keepEntries: 0 }),
      }));
      const entities = node.entities(stored, { store: replicatedState(), passivateAfterMs: 1_000 });
      const text = 'x'.repeat(stateBytes);
      await entities.get('first').ask.set(text, longTimeout);
      return measureWithMemory(count, async () => {
        await runConcurrently(count, (at) => entities.get(`e${at}`).ask.set(text, longTimeout));
        // Wait until the entities are passivated and the last snapshot is written.
        await pause(3_000);
      });
    },
  },
  unequal: {
    title: 'simulated nodes of unequal speed under load, per node and second',
    usual: 2,
    measure: unequalNodes,
  },
  heartbeats: {
    title: 'members with heartbeats, per node and second',
    usual: 5,
    measure: (count) => membership(count),
  },
  gossip: {
    title: 'members with gossip, per node and second',
    usual: 5,
    measure: (count) => membership(count, () => ({ gossip: gossip() })),
  },
};
