// The node of a process that `Processes` has started, on the latest release or on the current packages.

import { ClusterManager, replicatedState } from '@actor/cluster';
import { type Logger, silentLogger, systemRuntime } from '@actor/core';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';

export interface NodeConfig {
  readonly nodeName: string;
  readonly port: number;
  readonly ports: readonly number[];
  readonly consensus: 'raft' | 'postgres';
  /** The data directory of this node, or the connection string. */
  readonly location: string;
  readonly clockOffsetMs: number;
}

const { nodeName, port, ports, consensus, location, clockOffsetMs } = JSON.parse(
  process.argv[2] ?? '',
) as NodeConfig;

const logger: Logger = {
  ...silentLogger,
  error: (fields: object | string, text?: string) => console.error(nodeName, text, JSON.stringify(fields)),
  child: () => logger,
};
let skippedMs = 0;
const db = consensus === 'postgres' ? postgres({ connectionString: location, connectionsMax: 4 }) : undefined;
export const cluster = new ClusterManager({
  clusterName: 'bank',
  nodeName,
  host: '127.0.0.1',
  port,
  logger,
  transport: tcp({ insecure: true }),
  runtime: {
    ...systemRuntime(),
    wallMs: () => Date.now() + clockOffsetMs + skippedMs,
    machine: `machine-${nodeName}`,
  },
  // A slow node must not be taken for a failed one.
  leaseMs: 20_000,
  leaderTimeoutMs: 60_000,
  stallTimeoutMs: 60_000,
  ...(db === undefined
    ? {
        joinAddresses: ports.map((other) => `127.0.0.1:${other}`),
        bootstrapExpect: ports.length,
        consensus: raft({
          storage: fileStorage({ dir: location, segmentBytes: 4_194_304 }),
          snapshotAfterBytes: 100_000,
          keepEntries: 10,
        }),
      }
    : { consensus: db.consensus, discovery: db.discovery }),
});

export const store = db?.state ?? replicatedState();

const timeout = { timeoutMs: 60_000 };
const nodeHandlers = {
  upgrade: () => cluster.upgrade(timeout),
  health: async () => cluster.health(),
  shards: async () => cluster.inspect().shards.reduce((sum, { owned }) => sum + owned, 0),
  stop: () => cluster.stop({ deadlineMs: 60_000 }),
  skip: async (ms: number) => (skippedMs += ms),
};

function respond(id: number, result: Promise<unknown>): void {
  result.then(
    (value) => process.send?.({ id, value }),
    (error: unknown) => process.send?.({ id, error: String(error) }),
  );
}

/** Starts the node, and answers the requests of the parent process. */
export function serveRequests(
  appHandlers: Readonly<Record<string, (about: never) => Promise<unknown>>>,
): void {
  const handlers: typeof appHandlers = { ...nodeHandlers, ...appHandlers };
  process.on('disconnect', () => process.exit());
  process.on('message', ({ id, what, about }: { id: number; what: string; about: never }) =>
    respond(id, handlers[what]?.(about) ?? Promise.reject(new Error(`Unknown request ${what}.`))),
  );
  respond(-1, Promise.resolve());
  respond(
    0,
    cluster.start().then(() => process.pid),
  );
}
