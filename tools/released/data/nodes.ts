// Runs the nodes of a fixture in this process, on one kind of storage and at a chosen date.

import { join } from 'node:path';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { type Interceptor, type Runtime, silentLogger, systemRuntime } from '@actor/core';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica, lmdbStateStore, lmdbStorage } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';

/**
 * - `raft`: one node whose data is all in log entries.
 * - `raft-cluster`: three nodes that grew from one voter, with snapshots.
 * - `raft-disk`: one node with its replica on disk, and a log that no longer has the older entries.
 * - `lmdb`: one node with its log and its states in LMDB.
 * - `postgres`: one node with discovery, consensus and states in PostgreSQL.
 */
export const backends = ['raft', 'raft-cluster', 'raft-disk', 'lmdb', 'postgres'] as const;
export type Backend = (typeof backends)[number];

/** The date at which the fixtures were written, a Monday. Test clocks are relative to this date, not to the real one. */
export const writtenMs = Date.parse('2026-01-05T12:00:00Z');

export interface NodesOptions {
  readonly backend: Backend;
  /** The data directory, or the connection string for PostgreSQL. */
  readonly location: string;
  /** The date at which the clocks of the nodes start. */
  readonly startMs: number;
  /** The size of a Raft segment. Segments are preallocated, so the default of 64 MiB is too large for a fixture. */
  readonly segmentBytes: number;
  /** Starts the nodes in maintenance mode, which an import needs. */
  readonly maintenance?: boolean;
  readonly interceptors?: readonly Interceptor[] | undefined;
  readonly leaseMs?: number | undefined;
}

export class Nodes {
  readonly #options: NodesOptions;
  readonly #fabric = memoryFabric();
  readonly #clusters: ClusterManager[] = [];
  readonly #clockOffsetMs: number;

  constructor(options: NodesOptions) {
    this.#options = options;
    this.#clockOffsetMs = options.startMs - Date.now();
  }

  /** Calls `start` for each node of the backend, and returns the result for the first one. */
  async startEach<T>(start: (nodeName: string) => Promise<T>): Promise<T> {
    const others = this.#options.backend === 'raft-cluster' ? ['b', 'c'] : [];
    const [first] = await Promise.all([start('a'), ...others.map(start)]);
    return first;
  }

  async start(nodeName: string) {
    const { db, store, ...plugins } = this.#plugins(nodeName);
    const runtime: Runtime = {
      ...systemRuntime(),
      wallMs: () => Date.now() + this.#clockOffsetMs,
      machine: `machine-${nodeName}`,
    };
    const cluster = new ClusterManager({
      clusterName: 'bank',
      nodeName,
      host: nodeName,
      port: 1,
      joinAddresses: nodeName === 'a' ? [] : ['a:1'],
      transport: memory({ fabric: this.#fabric }),
      logger: silentLogger,
      runtime,
      maintenance: this.#options.maintenance,
      interceptors: this.#options.interceptors,
      // The nodes of a cluster share one event loop here, and Raft renews a lease only if its turns are short.
      leaseMs: this.#options.leaseMs ?? (this.#options.backend === 'raft-cluster' ? 8_000 : 2_000),
      // After this timeout, requests fail at once instead of waiting for a slow election.
      leaderTimeoutMs: 150_000,
      stallTimeoutMs: 150_000,
      ...plugins,
    });
    this.#clusters.push(cluster);
    await cluster.start();
    return { cluster, store, db };
  }

  async stop(): Promise<void> {
    await Promise.all(this.#clusters.splice(0).map((cluster) => cluster.stop({ deadlineMs: 2_000 })));
  }

  #plugins(nodeName: string) {
    const { backend, location, segmentBytes } = this.#options;
    if (backend === 'postgres') {
      // With the limit of the other stores, a workflow history is split into pages at the same size.
      const db = postgres({ connectionString: location, keepEvents: true, valueMaxBytes: 1_000_000 });
      return { db, store: db.state, consensus: db.consensus, discovery: db.discovery };
    }
    const dir = join(location, nodeName);
    if (backend === 'lmdb') {
      const storage = lmdbStorage({ dir: join(dir, 'log') });
      return { store: lmdbStateStore({ dir: join(dir, 'states') }), consensus: raft({ storage }) };
    }
    const snapshots = backend !== 'raft' && { snapshotAfterBytes: 4_096, keepEntries: 0 };
    const storage = fileStorage({ dir, segmentBytes });
    const replica = backend === 'raft-disk' ? { storage: lmdbReplica({ dir: `${dir}-states` }) } : {};
    return { store: replicatedState(replica), consensus: raft({ storage, ...snapshots }) };
  }
}
