// Runs the application on one node with its gateway, and measures what a piece of work costs there.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { ClusterManager } from '@actor/cluster';
import { gateway } from '@actor/gateway';
import { untilQuiet } from '../poll.ts';
import type { Database } from '../postgres/database.ts';
import { sent } from '../postgres/statements.ts';
import { startSingleNode } from '../single-node.ts';
import { startCostMeter } from '../workflow/costs.ts';
import { inParallel } from '../workload.ts';
import { app, Box, loadedCount, loadedId } from './app.ts';

export interface Cost {
  /** The CPU time of the node, its clients and the database. */
  readonly cpuMs: number;
  /** All statements that were sent to PostgreSQL, or the writes to the Raft log. */
  readonly writes: number;
  /** The growth of PostgreSQL's write-ahead log, or of the Raft log. */
  readonly bytes: number;
}

export interface Rig extends ReturnType<typeof app>, AsyncDisposable {
  readonly cluster: ClusterManager;
  readonly database: Database;
  /** The gateway is below `/actors`. Any other path replies without calling the application. */
  readonly url: string;
  /** Runs `work`, and returns its cost for each of `units`. */
  measure(units: number, work: () => Promise<unknown>): Promise<Cost>;
  /** Waits for the writes that follow the visible end of some work, such as a run's completion. */
  settle(): Promise<void>;
}

export async function startRig(store: 'postgres' | 'raft', database: Database, dir: string): Promise<Rig> {
  const log = { writes: 0, bytes: 0 };
  const node = await startSingleNode(app, {
    store,
    dir,
    connectionString: database.connectionString,
    onRaftWrite(bytes) {
      log.writes += 1;
      log.bytes += bytes;
    },
  });
  const { cluster, handles } = node;
  const web = gateway({ authenticate: ({ token }) => token !== undefined && { subject: token } });
  web.expose(Box, { messages: ['add'], to: ({ key }) => handles.boxes.get(key) });
  const server = createServer((request, response) => request.resume().on('end', () => response.end('1')));
  web.attach(server);
  await cluster.open(web);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await inParallel(loadedCount, (at) => handles.boxes.get(loadedId(at)).ask.add(1));

  const writes = (): number => (store === 'raft' ? log.writes : sent.statements);
  // A node reads the records of its shards after it is ready.
  await untilQuiet(writes, 1_000, 30);
  return {
    ...handles,
    cluster,
    database,
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async measure(units, work) {
      const costsPer = await startCostMeter(
        store === 'raft' ? { walBytes: async () => log.bytes } : database,
      );
      const before = writes();
      await work();
      const written = writes() - before;
      const { ownMs = NaN, processorMs = ownMs, walBytes = NaN } = await costsPer(units);
      return { cpuMs: processorMs, writes: written / units, bytes: walBytes };
    },
    settle: () => untilQuiet(writes, 100, 1),
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      server.close();
      await node[Symbol.asyncDispose]();
    },
  };
}
