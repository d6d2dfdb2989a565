// The snapshots of the PostgreSQL state store. Each is a transaction that holds a connection, so together they get at
// most half of the pool.

import { ActorError, type Runtime } from '@actor/core';
import type { StateSnapshot } from '@actor/core/plugin';

import type { Database } from '../connection/database.ts';
import type { Pool } from '../connection/pool.ts';
import { ReadTransaction } from '../connection/read-transaction.ts';

/** The connections of one pool that snapshots may hold. All stores that use the pool share this object. */
export interface SnapshotConnections {
  readonly max: number;
  used: number;
}

export const halfOf = (connections: number): SnapshotConnections => ({
  max: Math.floor(connections / 2),
  used: 0,
});

const connectionsByPool = new WeakMap<Pool, SnapshotConnections>();

/** The consensus may reserve one connection of an application's pool. A pool of unknown size has none to spare. */
export function snapshotConnectionsOf(pool: Pool): SnapshotConnections {
  const connections = connectionsByPool.get(pool) ?? halfOf(Math.max(0, (pool.options?.max ?? 0) - 1));
  connectionsByPool.set(pool, connections);
  return connections;
}

export class EntitySnapshots {
  readonly #connections: SnapshotConnections;
  readonly #runtime: Runtime;
  readonly #releases = new Set<() => Promise<void>>();

  constructor(connections: SnapshotConnections, runtime: Runtime) {
    this.#connections = connections;
    this.#runtime = runtime;
  }

  /** Implements `StateStore.snapshot`. */
  async open(
    database: Database,
    createReads: (transaction: ReadTransaction) => Omit<StateSnapshot, 'release'>,
  ): Promise<StateSnapshot | undefined> {
    const connections = this.#connections;
    if (connections.max === 0) return undefined;
    if (connections.used >= connections.max) {
      const why = `Snapshots already hold ${connections.used} of the pool's connections, and the others are reserved for entities.`;
      throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { outcome: 'none' });
    }
    connections.used += 1;
    const beginning = ReadTransaction.begin(database, this.#runtime);
    const release = async (): Promise<void> => {
      await beginning.then(
        (transaction) => transaction.end(),
        () => {},
      );
      if (this.#releases.delete(release)) connections.used -= 1;
    };
    this.#releases.add(release);
    try {
      return { ...createReads(await beginning), release };
    } catch (error) {
      await release();
      throw error;
    }
  }

  async releaseAll(): Promise<void> {
    await Promise.all(Array.from(this.#releases, (release) => release()));
  }
}
