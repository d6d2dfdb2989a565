// Runs the tutorial's shop on three nodes in this process, with TCP and real files, and measures one operation.
import { ClusterManager } from '@actor/cluster';
import { type App, createApp } from 'example-tickets/dist/app.js';
import { freePorts } from '../free-ports.ts';
import { pollUntil } from '../poll.ts';
import { Database } from '../postgres/database.ts';
import { descendantsProcessorMs } from '../process-tree.ts';
import { loadPlugins, type PluginOptions } from '../request/plugins.ts';
import { type Assignment, inParallel, type PreparedWorkload } from '../workload.ts';
import { operations } from './operations.ts';

const callers = 16;

async function startNode(options: PluginOptions, onWalWrite: (bytes: number) => void) {
  const { config, store } = await loadPlugins(options, onWalWrite);
  const cluster = new ClusterManager({
    clusterName: 'cost',
    nodeName: String(options.self),
    logLevel: 'error',
    // The nodes share one event loop, whose delays must not make shards move.
    leaseMs: 30_000,
    askTimeoutMs: 30_000,
    rebalanceMinLoad: Infinity,
    ...config,
  });
  const app = createApp(cluster, { store });
  await cluster.start();
  const hasFairShare = (): boolean =>
    cluster.inspect().shards.every(({ owned, total = Infinity }) => owned >= Math.floor(total / 3));
  await pollUntil('the shards to be spread', () => cluster.health().ready && hasFairShare());
  return { cluster, app };
}

function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000 + (descendantsProcessorMs() ?? 0);
}

export async function startNodes(
  { contender, workload }: Assignment,
  dir: string,
): Promise<PreparedWorkload> {
  const operation = operations[contender];
  if (operation === undefined) throw new Error(`Unknown contender "${contender}".`);
  const kind = workload.endsWith('postgres') ? 'postgres' : 'raft';
  const database = kind === 'postgres' ? await Database.start(dir) : undefined;
  const options = {
    kind,
    dir,
    clusterPorts: await freePorts(3),
    connectionString: database?.connectionString,
  } as const;
  let logBytes = 0;
  const nodes = await Promise.all(
    options.clusterPorts.map((_, self) => startNode({ ...options, self }, (bytes) => (logBytes += bytes))),
  );
  const usage = async () => ({ ms: processorMs(), walBytes: (await database?.walBytes()) ?? logBytes });
  const counts: number[] = [];
  return {
    async round(roundMs) {
      const [before, endMs] = [await usage(), performance.now() + roundMs];
      let started = 0;
      await inParallel(callers, async (caller) => {
        do {
          const number = (counts[caller] = (counts[caller] ?? -1) + 1);
          if (!(await operation(nodes[started++ % nodes.length]?.app as App, `user-${caller}`, number)))
            throw new Error(`Operation ${number} of caller ${caller} returned the wrong result.`);
        } while (performance.now() < endMs);
      });
      const after = await usage();
      return {
        perSecond: (started / roundMs) * 1_000,
        processorMs: (after.ms - before.ms) / started,
        walBytes: (after.walBytes - before.walBytes) / started,
      };
    },
    async stop() {
      await Promise.all(nodes.map(({ cluster }) => cluster.stop()));
      await database?.stop();
    },
  };
}
