// The entry point of a contender's process in the cluster benchmark.
import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { Server } from '../postgres/server.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';
import type { Mode } from './node.ts';
import type { Sample } from '../workload.ts';

interface ClusterWorkload extends Pick<ClusterOptions, 'preset' | 'size'> {
  readonly round: (cluster: Cluster, roundMs: number) => Promise<Sample>;
  /** True if all rounds share one warm cluster. Otherwise each round starts a new cluster. */
  readonly reusesCluster?: boolean;
}

const idleEntityCount = 100_000;

/** Lets the cluster settle, and then kills a node at a random point between two lease renewals. */
const settledFailover = (role: 'leader' | 'follower'): ClusterWorkload => ({
  preset: 'default',
  size: 3,
  round: (cluster) => pause(randomInt(3_000, 5_000)).then(() => cluster.failOver(role)),
});

/** The workloads, keyed by their names in section.ts. */
const workloads: Readonly<Record<string, ClusterWorkload>> = {
  failover: { preset: 'default', size: 3, round: (cluster) => cluster.failOver('follower') },
  failoverOfLeader: { preset: 'default', size: 3, round: (cluster) => cluster.failOver('leader') },
  failoverFast: { preset: 'fast', size: 3, round: (cluster) => cluster.failOver('follower') },
  failoverOfLeaderFast: { preset: 'fast', size: 3, round: (cluster) => cluster.failOver('leader') },
  follower: settledFailover('follower'),
  leader: settledFailover('leader'),
  fastFollower: settledFailover('follower'),
  fastLeader: settledFailover('leader'),
  leave: { preset: 'default', size: 3, round: (cluster) => cluster.leave() },
  activate: {
    preset: 'default',
    size: 1,
    reusesCluster: true,
    round: (cluster, roundMs) => cluster.measure({ kind: 'activate', roundMs }),
  },
  idle: {
    preset: 'default',
    size: 1,
    round: (cluster) => cluster.measure({ kind: 'idle', count: idleEntityCount }),
  },
  compare: {
    preset: 'default',
    size: 2,
    reusesCluster: true,
    round: (cluster, roundMs) => cluster.compare(roundMs),
  },
};

serveBenchmark(({ contender, workload }) => {
  const chosen = workloads[workload];
  if (chosen === undefined) throw new Error(`Unknown workload: ${workload}.`);
  const { preset, size, round, reusesCluster = false } = chosen;
  return withDataDir(async (dir) => {
    let started = 0;
    const fastFailover = contender === 'postgres-fast';
    const mode = fastFailover ? 'postgres' : (contender as Mode);
    const server = mode === 'postgres' ? await Server.start(dir) : undefined;
    const start = (): Promise<Cluster> => {
      started += 1;
      const database = server && {
        connectionString: server.connectionString,
        schema: `round_${started}`,
        fastFailover,
      };
      return Cluster.start({ mode, preset, size, database, dir: `${dir}/${started}` });
    };
    const sharedCluster = reusesCluster ? await start() : undefined;
    return {
      async round(roundMs) {
        const cluster = sharedCluster ?? (await start());
        try {
          return await round(cluster, roundMs);
        } finally {
          if (cluster !== sharedCluster) await cluster.stop();
        }
      },
      async stop() {
        await sharedCluster?.stop();
        await server?.stop();
      },
    };
  });
});
