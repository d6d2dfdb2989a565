// The node of `pnpm bench entities`, which also makes the calls.
import { ClusterManager, defineApp, replicatedState } from '@actor/cluster';
import { ask, durable, type Metrics, protocol, reliable } from '@actor/core';
import { noMetrics } from '@actor/core/plugin';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica } from '@actor/storage-lmdb';
import { memory } from '@actor/transport-memory';

const [dir = '', countText, leaseText] = process.argv.slice(2);
const count = Number(countText);
const callerCount = 64;
const reportEvery = Math.ceil(count / 10);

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
const cluster = new ClusterManager({
  clusterName: 'entities',
  nodeName: 'a',
  transport: memory(),
  consensus: raft({ storage: fileStorage({ dir: `${dir}/raft` }) }),
  bootstrapExpect: 1,
  leaseMs: Number(leaseText),
  logLevel: 'warn',
  metrics,
});
const store = replicatedState({ storage: lmdbReplica({ dir: `${dir}/states` }) });
const counters = defineApp({ edition: 2027 }, (node) => node.entities(counter))(cluster, store);
await cluster.start();
await counters.get('first').ask.add(1, { timeoutMs: 60_000 });

let [startedCount, endedCount, failedCount] = [0, 0, 0];
const startMs = performance.now();

function report(): void {
  const loaded = cluster.inspect().entities?.find(({ kind }) => kind === 'counter')?.count;
  const heapMb = Math.round(process.memoryUsage().heapUsed / 2 ** 20);
  const rate = Math.round(endedCount / ((performance.now() - startMs) / 1_000));
  console.log(`${endedCount} calls, ${rate} per second; ${loaded} entities loaded; heap ${heapMb} MiB`);
}

async function call(): Promise<void> {
  while (startedCount < count) {
    const id = `${(startedCount += 1)}`;
    const result = await reliable(counters.get(id))
      .ask.add(1)
      .catch((error: unknown) => error);
    if (result !== 1 && (failedCount += 1) === 1)
      console.error(`The call to entity ${id} has failed:`, result);
    if ((endedCount += 1) % reportEvery === 0) report();
  }
}

await Promise.all(Array.from({ length: callerCount }, call));
console.log(`Failed calls: ${failedCount}. Lost leases: ${lostLeaseCount}.`);
process.exitCode = failedCount + lostLeaseCount === 0 ? 0 : 1;
await cluster.stop();
