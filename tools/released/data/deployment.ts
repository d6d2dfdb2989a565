// Runs the application of the fixtures in this process, on one kind of storage and at a chosen date.

import { join } from 'node:path';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { isActorError, type Runtime, silentLogger, type StateStoreFactory, systemRuntime } from '@actor/core';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica, lmdbStateStore, lmdbStorage } from '@actor/storage-lmdb';
import { memory, memoryFabric } from '@actor/transport-memory';
import { type Call, type Environment, install, journal } from './application.ts';
import { installBookings } from './bookings.ts';
import { installMeters } from './meters.ts';
import { installOrders } from './orders.ts';
import { installPurchases } from './purchases.ts';
import { installTrips } from './trips.ts';
import { installWallets } from './wallets.ts';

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

export interface DeploymentOptions {
  readonly backend: Backend;
  /** The data directory, or the connection string for PostgreSQL. */
  readonly location: string;
  readonly version: Environment['version'];
  /** The date at which the clocks of the nodes start. */
  readonly startMs: number;
  /** Whether the nodes also host wallets and orders, which the data of release 7561df54 lacks. */
  readonly hasShop: boolean;
  /** Whether the nodes also host tills and purchases, which the data before release e2d6e482 lacks. */
  readonly hasPurchases: boolean;
  /** Whether the nodes also host meters and trips, which the data before release 0b41224a lacks. */
  readonly hasTravel: boolean;
  /** Whether the nodes also host halls, bookings and mails, which the data before release a5a7a689 lacks. */
  readonly hasTheater: boolean;
  /** Replaces the backend's store of entity states. */
  readonly store?: StateStoreFactory | undefined;
}

export type AppNode = Awaited<ReturnType<Deployment['start']>>;
export type ShopNode = AppNode & NonNullable<AppNode['shop']>;

export function withShop(node: AppNode): ShopNode {
  if (node.shop === undefined) throw new Error('The deployment was started without `hasShop`.');
  return { ...node, ...node.shop };
}

export type PurchasesNode = AppNode & NonNullable<AppNode['checkout']>;

export function withPurchases(node: AppNode): PurchasesNode {
  if (node.checkout === undefined) throw new Error('The deployment was started without `hasPurchases`.');
  return { ...node, ...node.checkout };
}

export type TravelNode = AppNode & NonNullable<AppNode['travel']>;

export function withTravel(node: AppNode): TravelNode {
  if (node.travel === undefined) throw new Error('The deployment was started without `hasTravel`.');
  return { ...node, ...node.travel };
}

export type TheaterNode = AppNode & NonNullable<AppNode['theater']>;

export function withTheater(node: AppNode): TheaterNode {
  if (node.theater === undefined) throw new Error('The deployment was started without `hasTheater`.');
  return { ...node, ...node.theater };
}

export class Deployment {
  readonly calls: Call[] = [];
  readonly #options: DeploymentOptions;
  readonly #fabric = memoryFabric();
  readonly #clusters: ClusterManager[] = [];
  readonly #clockOffsetMs: number;

  constructor(options: DeploymentOptions) {
    this.#options = options;
    this.#clockOffsetMs = options.startMs - Date.now();
  }

  /** Starts all nodes of the backend, and returns the first one. */
  async startAll(): Promise<AppNode> {
    const others = this.#options.backend === 'raft-cluster' ? ['b', 'c'] : [];
    const [first] = await Promise.all([this.start('a'), ...others.map((name) => this.start(name))]);
    return first;
  }

  async start(nodeName: string) {
    const { db, store: ownStore, ...plugins } = this.#plugins(nodeName);
    const store = this.#options.store ?? ownStore;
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
      // The nodes of a cluster share one event loop here, and Raft renews a lease only if its turns are short.
      leaseMs: this.#options.backend === 'raft-cluster' ? 8_000 : 2_000,
      // After this timeout, requests fail at once instead of waiting for a slow election.
      leaderTimeoutMs: 150_000,
      stallTimeoutMs: 150_000,
      ...plugins,
    });
    this.#clusters.push(cluster);
    await cluster.start();
    const environment = { version: this.#options.version, calls: this.calls };
    const application = install(cluster, store, environment);
    // The console's name for a store that is local to one node includes that node.
    const storeName = (type: string): string =>
      this.#options.backend === 'lmdb' ? `${type}@${cluster.inspect().nodeId}` : type;
    const shop = this.#options.hasShop
      ? {
          ...installWallets(cluster, store, environment),
          ...installOrders(cluster, store, environment),
          walletStore: storeName('wallet'),
        }
      : undefined;
    const checkout = this.#options.hasPurchases ? installPurchases(cluster, store, environment) : undefined;
    const travel = this.#options.hasTravel
      ? { ...installMeters(cluster, store, environment), ...installTrips(cluster, store, environment) }
      : undefined;
    return {
      ...application,
      shop,
      checkout,
      travel,
      theater: this.#options.hasTheater ? installBookings(cluster, store, environment) : undefined,
      storeName,
      cluster,
      db,
      journal: await replicateJournal(cluster),
    };
  }

  async stop(): Promise<void> {
    await Promise.all(this.#clusters.splice(0).map((cluster) => cluster.stop({ deadlineMs: 2_000 })));
  }

  #plugins(nodeName: string) {
    const { backend, location } = this.#options;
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
    // Segments are preallocated, and the default size is 64 MiB. The state of the paged order must fit in a quarter of one.
    const storage = fileStorage({ dir, segmentBytes: this.#options.hasShop ? 3_145_728 : 262_144 });
    const replica = backend === 'raft-disk' ? { storage: lmdbReplica({ dir: `${dir}-states` }) } : {};
    return { store: replicatedState(replica), consensus: raft({ storage, ...snapshots }) };
  }
}

/** A restored PostgreSQL database pauses its log until all leases have expired, which can outlast one call. */
async function replicateJournal(
  cluster: ClusterManager,
  attemptsLeft = 30,
): ReturnType<ClusterManager['replicate']> {
  try {
    return await cluster.replicate('journal', journal());
  } catch (error) {
    if (attemptsLeft === 1 || !isActorError(error, 'ACTOR_NO_QUORUM')) throw error;
    return replicateJournal(cluster, attemptsLeft - 1);
  }
}
