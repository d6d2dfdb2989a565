// Starts all nodes of a cluster at once, and counts their work while they are idle and while one makes keyed calls.
import { type ClusterConfig, ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, reliable, type StateStoreFactory } from '@actor/core';
import type { TransportFactory } from '@actor/core/plugin';
import { gossip } from '@actor/gossip';

type Counts = Partial<
  Record<'statements' | 'rows' | 'frames' | 'bytes' | 'tcpBytes' | 'leaderFrames', number>
>;

/** The database, the network and the clock of a cluster, which are real or simulated. */
export interface World extends AsyncDisposable {
  nodeOf(name: string): {
    readonly config: Partial<ClusterConfig> & { readonly transport: TransportFactory };
    readonly store: StateStoreFactory;
  };
  /** Returns the totals so far, except those of the transport. */
  counts(): Counts;
  countConnections(): Promise<number | undefined>;
  nowMs(): number;
  wait(ms: number): Promise<void>;
  settle<T>(work: Promise<T>): Promise<T>;
}

export interface Result {
  /** The time until every node was ready and knew all members. */
  readonly startMs: number;
  /** The counts for one node and one second. */
  readonly idle: Counts;
  /** The counts of all nodes for one call, without their idle work. */
  readonly call: Counts;
  readonly idleConnections: number | undefined;
  readonly busyConnections: number | undefined;
}

const startTimeoutMs = 120_000;
const callCount = 100;

const counter = durable(protocol('counter', { add: ask<number, number>() }), {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});

const mapCounts = (counts: Counts, map: (count: number, key: keyof Counts) => number): Counts =>
  Object.fromEntries(Object.entries(counts).map(([key, count]) => [key, map(count, key as keyof Counts)]));

/** @param idleMs - How long the idle nodes are left to settle, and then measured. */
export async function measure(world: World, nodeCount: number, idleMs: number): Promise<Result> {
  const received = { frames: 0, bytes: 0, leaderFrames: 0 };
  const nodes = Array.from({ length: nodeCount }, (_, at) => {
    const nodeName = `n${at}`;
    const { config, store } = world.nodeOf(nodeName);
    const transport: TransportFactory = (context) => {
      const made = config.transport(context);
      made.receive((_from, frame) => {
        received.frames += 1;
        received.bytes += frame.length;
        if (cluster.leader() === nodeName) received.leaderFrames += 1;
      });
      return made;
    };
    const common = { clusterName: 'nodes', nodeName, gossip: gossip(), logLevel: 'error' } as const;
    const cluster: ClusterManager = new ClusterManager({ ...common, ...config, transport });
    return { cluster, counters: cluster.entities(counter, { store }) };
  });

  async function countDuring(work: () => Promise<void>): Promise<[Counts, seconds: number]> {
    const [before, sinceMs] = [{ ...received, ...world.counts() }, world.nowMs()];
    await work();
    const added = mapCounts({ ...received, ...world.counts() }, (count, key) => count - (before[key] ?? 0));
    return [added, (world.nowMs() - sinceMs) / 1_000];
  }

  async function callNewEntities(prefix: string, concurrency: number): Promise<void> {
    const call = (id: string) => nodes[0] && reliable(nodes[0].counters.get(id)).ask.add(1, { key: 'only' });
    for (let round = 0; round < callCount; round += 1)
      await world.settle(
        Promise.all(Array.from({ length: concurrency }, async (_, at) => call(`${prefix}-${round}-${at}`))),
      );
  }

  const perNode = (count: number | undefined): number | undefined => count && count / nodeCount;
  try {
    const sinceMs = world.nowMs();
    await world.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
    while (nodes.some(({ cluster }) => !cluster.health().ready || cluster.members().length < nodeCount)) {
      if (world.nowMs() - sinceMs > startTimeoutMs)
        throw new Error(`${nodeCount} nodes did not form a cluster.`);
      await world.wait(100);
    }
    const startMs = world.nowMs() - sinceMs;
    // The warm-up waits for the shards to load, and starts a session with each node.
    await callNewEntities('warm-up', 5);
    await world.wait(idleMs);
    const [idle, idleSeconds] = await countDuring(() => world.wait(idleMs));
    const idleConnections = perNode(await world.countConnections());
    const [busy, busySeconds] = await countDuring(() => callNewEntities('measured', 1));
    return {
      startMs,
      idle: mapCounts(idle, (count, key) => count / idleSeconds / (key === 'leaderFrames' ? 1 : nodeCount)),
      call: mapCounts(
        busy,
        (count, key) => (count - ((idle[key] ?? 0) * busySeconds) / idleSeconds) / callCount,
      ),
      idleConnections,
      busyConnections: perNode(await world.countConnections()),
    };
  } finally {
    await world.settle(Promise.all(nodes.map(({ cluster }) => cluster.stop())));
  }
}
