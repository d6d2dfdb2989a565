// The node of `pnpm bench entities`, which also makes the calls.
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterManager, defineApp, replicatedState } from '@actor/cluster';
import { ask, durable, type Metrics, protocol, reliable } from '@actor/core';
import { noMetrics } from '@actor/core/plugin';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica } from '@actor/storage-lmdb';
import { memory } from '@actor/transport-memory';

export interface MemberOptions {
  readonly dir: string;
  readonly store: 'disk' | 'memory' | 'postgres';
  readonly connectionString: string | undefined;
  readonly entityCount: number;
  readonly callCount: number;
  /** The time between the starts of two calls, or 0 for no pause. */
  readonly callIntervalMs: number;
}

const options = JSON.parse(process.argv[2] ?? '') as MemberOptions;
const { dir, entityCount, callCount, callIntervalMs } = options;
const callerCount = 64;
const reportEvery = Math.ceil(callCount / 10);

function createBackend() {
  if (options.store === 'postgres') return postgres({ connectionString: options.connectionString });
  const storage = options.store === 'disk' ? lmdbReplica({ dir: `${dir}/states` }) : undefined;
  return {
    consensus: raft({ storage: fileStorage({ dir: `${dir}/raft` }), bootstrapExpect: 1 }),
    state: replicatedState({ storage }),
  };
}

let lostLeaseCount = 0;
const metrics: Metrics = {
  ...noMetrics,
  counter: (name) => ({
    add: (added = 1) => void (name === 'actor_leases_lost_total' && (lostLeaseCount += added)),
  }),
};
const counter = durable(protocol('counter', { add: ask<number, number>() }), {
  state: () => ({ total: 0 }),
  on: { add: (ctx, amount) => (ctx.state.total += amount) },
});
const { consensus, state } = createBackend();
const cluster = new ClusterManager({
  clusterName: 'entities',
  nodeName: 'a',
  transport: memory(),
  consensus,
  logLevel: 'warn',
  metrics,
});
const counters = defineApp((node) => node.entities(counter))(cluster, state);
await cluster.start();
await counters.get('first').ask.add(1, { timeoutMs: 60_000 });

let [startedCount, endedCount, failedCount] = [0, 0, 0];
const startMs = performance.now();

function report(): void {
  const { entities, capacity } = cluster.inspect();
  const loaded = entities?.find(({ kind }) => kind === 'counter')?.count;
  const heapMb = Math.round(process.memoryUsage().heapUsed / 2 ** 20);
  const rate = Math.round(endedCount / ((performance.now() - startMs) / 1_000));
  const used = capacity?.find(({ limit }) => limit === 'store.totalMaxBytes')?.used;
  const stored = used === undefined ? '' : `; store ${Math.round(used / 2 ** 20)} MiB`;
  console.log(
    `${endedCount} calls, ${rate} per second; ${loaded} entities loaded; heap ${heapMb} MiB${stored}`,
  );
}

async function call(): Promise<void> {
  while (startedCount < callCount) {
    const number = startedCount++;
    const earlyMs = startMs + number * callIntervalMs - performance.now();
    if (earlyMs > 0) await sleep(earlyMs);
    const id = `${number % entityCount}`;
    const result = await reliable(counters.get(id))
      .ask.add(1)
      .catch((error: unknown) => error);
    if (result !== Math.floor(number / entityCount) + 1 && (failedCount += 1) === 1)
      console.error(`The call to entity ${id} has failed:`, result);
    if ((endedCount += 1) % reportEvery === 0) report();
  }
}

await Promise.all(Array.from({ length: callerCount }, call));
console.log(`Failed calls: ${failedCount}. Lost leases: ${lostLeaseCount}.`);
process.exitCode = failedCount + lostLeaseCount === 0 ? 0 : 1;
await cluster.stop();
