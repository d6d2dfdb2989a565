// The scalability benchmarks: one row for each thing that a node has more of as a system grows. The largest
// size measured is ten times the typical size.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { ClusterManager, type ClusterConfig, replicatedState } from '@actor/cluster';
import { actor, ActorSystem, ask, durable, protocol, reliable, silentLogger, tell } from '@actor/core';
import { gossip } from '@actor/gossip';
import { raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { type Cost, measureCpuAndStalls, measureWithMemory, measureCpu } from './meter.ts';
import { unequalNodes } from './unequal.ts';

export interface Row {
  /** A description of the items and of the operation on each. */
  readonly title: string;
  readonly usual: number;
  readonly measure: (count: number) => Promise<Cost>;
}

const One = protocol('one', {
  hit: ask<void, number>(),
  set: ask<string, void>(),
  hold: ask<number, void>(),
  size: ask<Readonly<Record<string, number>>, number>(),
  add: tell<string>(),
});
const one = actor(One, {
  state: () => ({ text: '' }),
  on: {
    hit: () => 1,
    async set(ctx, text) {
      ctx.state.text = text;
      await ctx.save();
    },
    hold: (_, ms) => pause(ms),
    size: (_, value) => Object.keys(value).length,
    add: () => {},
  },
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

const consensus = (): Partial<ClusterConfig> => ({ consensus: raft() });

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
const saving = actor(Text, {
  state: () => ({ text: '' }),
  on: {
    async set(ctx, text) {
      ctx.state.text = text;
      await ctx.save();
    },
  },
});
const transactional = durable(Text, {
  state: () => ({ text: '' }),
  on: { set: (ctx, text) => void (ctx.state.text = text) },
});

/** Measures entities that stay loaded after a save. LMDB holds the stored states outside the heap. */
async function loadedEntities(
  count: number,
  definition: typeof saving | typeof transactional,
  key?: string,
): Promise<Cost> {
  const dir = await mkdtemp(`${tmpdir()}/growth-`);
  try {
    const [node] = await startNodes(1);
    const entities = node.entities(definition as typeof saving, {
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
      const entities = node.entities(one);
      await entities.get('first').ask.hit();
      return measureWithMemory(count, () =>
        runConcurrently(count, (at) => entities.get(`e${at}`).ask.hit(undefined, longTimeout)),
      );
    },
  },
  stored: {
    title: 'loaded entities, each saved once to LMDB',
    usual: 3_000,
    measure: (count) => loadedEntities(count, saving),
  },
  durable: {
    title: 'loaded durable() entities, each saved once to LMDB',
    usual: 3_000,
    measure: (count) => loadedEntities(count, transactional),
  },
  keyed: {
    title: 'loaded durable() entities, each saved to LMDB by one call with a key',
    usual: 3_000,
    measure: (count) => loadedEntities(count, transactional, crypto.randomUUID()),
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
  leaving: {
    title: 'entities of a node that leaves, with Raft',
    usual: 10_000,
    async measure(count) {
      const [stays, leaves] = await startNodes(2, consensus);
      if (leaves === undefined) throw new Error('Expected two nodes.');
      leaves.entities(one);
      const entities = stays.entities(One);
      await runConcurrently(count, (at) => entities.get(`e${at}`).ask.hit(undefined, longTimeout));
      stays.entities(one);
      return measureCpuAndStalls(count, () => leaves.leave({ deadlineMs: 30_000 }));
    },
  },
  states: {
    title: `states of ${stateBytes} bytes, each saved once, with Raft snapshots`,
    usual: 10_000,
    async measure(count) {
      const snapshotAfterBytes = (count * stateBytes) / 2;
      const [node] = await startNodes(1, () => ({ consensus: raft({ snapshotAfterBytes, keepEntries: 0 }) }));
      const entities = node.entities(one, { store: replicatedState(), passivateAfterMs: 1_000 });
      const text = 'x'.repeat(stateBytes);
      await entities.get('first').ask.set(text, longTimeout);
      return measureWithMemory(count, async () => {
        await runConcurrently(count, (at) => entities.get(`e${at}`).ask.set(text, longTimeout));
        // Wait until the entities are passivated and the last snapshot is written.
        await pause(3_000);
      });
    },
  },
  waiting: {
    title: 'asks that wait for an owner',
    usual: 990,
    async measure(count) {
      const [node] = await startNodes(1);
      const entities = node.entities(One);
      return measureCpuAndStalls(count, async () => {
        const all = times(count, (at) => entities.get(`e${at}`).ask.hit(undefined, longTimeout));
        node.entities(one);
        await Promise.all(all);
      });
    },
  },
  expired: {
    title: 'asks that expire behind a busy handler',
    usual: 1_000,
    async measure(count) {
      const ref = new ActorSystem().spawn(one);
      void ref.ask.hold(2_000, longTimeout);
      return measureCpuAndStalls(count, async () => {
        await Promise.allSettled(times(count, () => ref.ask.hit(undefined, { timeoutMs: 500 })));
        await ref.ask.hit(undefined, longTimeout);
      });
    },
  },
  signals: {
    title: 'asks that share one AbortSignal',
    usual: 3_000,
    async measure(count) {
      const system = new ActorSystem();
      const refs = times(count, () => system.spawn(one));
      const { signal } = new AbortController();
      return measureCpuAndStalls(count, () =>
        Promise.all(refs.map((ref) => ref.ask.hit(undefined, { signal, ...longTimeout }))),
      );
    },
  },
  watches: {
    title: 'actors that one actor watches',
    usual: 3_000,
    async measure(count) {
      const Watcher = protocol('watcher', { watch: ask(), unwatch: ask() });
      const system = new ActorSystem();
      const refs = times(count, () => system.spawn(one));
      const watcher = system.spawn(
        actor(Watcher, {
          on: {
            watch: (ctx) => refs.forEach((ref) => ctx.watch(ref)),
            unwatch: (ctx) => refs.forEach((ref) => ctx.unwatch(ref)),
          },
        }),
      );
      const { bytesEach = 0 } = await measureWithMemory(count, () =>
        watcher.ask.watch(undefined, longTimeout),
      );
      return {
        ...(await measureCpuAndStalls(count, () => watcher.ask.unwatch(undefined, longTimeout))),
        bytesEach,
      };
    },
  },
  services: {
    title: 'actors registered sequentially with an active watcher',
    usual: 1_000,
    async measure(count) {
      const [node] = await startNodes(1);
      const refs = times(count, (at) => node.registerActor(one, { name: `a${at}` }));
      const watch = node.receptionist.watch('ones', One);
      const seen = (async () => {
        for await (const found of watch) if (found.length === count) return;
      })();
      return measureWithMemory(count, async () => {
        for (const ref of refs) node.receptionist.register('ones', ref);
        await seen;
      });
    },
  },
  router: {
    title: 'actors behind a router; 1,000 tells by consistent hash',
    usual: 1_000,
    async measure(count) {
      const [node] = await startNodes(1);
      for (const ref of times(count, (at) => node.registerActor(one, { name: `a${at}` })))
        node.receptionist.register('ones', ref);
      const key = ({ payload }: { readonly payload: unknown }): string => String(payload);
      const router = node.router(One, { service: 'ones', policy: 'consistent-hash', key });
      router.tell.add('first');
      return measureCpuAndStalls(1_000, async () =>
        times(1_000, (at) => router.tell.add(`user-${at % 100}`)),
      );
    },
  },
  keys: {
    title: 'keys in an object sent to another node',
    usual: 10_000,
    async measure(count) {
      const [here, there] = await startNodes(2);
      there?.registerActor(one, { name: 'one' });
      const ref = here.ref(One, `${there?.address}/one`);
      await ref.ask.hit();
      const value = Object.fromEntries(times(count, (at) => [`user-${at}`, at]));
      return measureCpuAndStalls(count, () => ref.ask.size(value, longTimeout));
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
