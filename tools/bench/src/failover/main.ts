// The entry point of a contender's process in the failover benchmark.
import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { Server } from '../postgres/server.ts';
import { Cluster } from './cluster.ts';

/** The role of the node that each workload of section.ts kills. */
const killedRoles: Readonly<Record<string, 'leader' | 'follower'>> = {
  follower: 'follower',
  leader: 'leader',
  fastFollower: 'follower',
  fastLeader: 'leader',
};

serveBenchmark(({ contender, workload }) => {
  const role = killedRoles[workload];
  if (role === undefined) throw new Error(`Unknown workload: ${workload}.`);
  return withDataDir(async (dir) => {
    let started = 0;
    const server = contender === 'raft' ? undefined : await Server.start(dir);
    return {
      async round() {
        started += 1;
        const database = server && {
          connectionString: server.connectionString,
          schema: `round_${started}`,
          fastFailover: contender === 'postgres-fast',
        };
        const cluster = await Cluster.start({ database, dir: `${dir}/${started}` });
        try {
          // Let the cluster settle, and kill the node at a random point between two lease renewals.
          await pause(randomInt(3_000, 5_000));
          return await cluster.failOver(role);
        } finally {
          await cluster.stop();
        }
      },
      stop: async () => server?.stop(),
    };
  });
});
