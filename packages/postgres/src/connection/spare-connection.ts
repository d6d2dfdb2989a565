// The connection on which a store's pings run. No statement of an entity or of the application ever uses it.
//
// A node has one such connection to spare. While a consensus is open, that is the consensus's own, and pings take turns
// with its statements. Otherwise, this class holds the connection.

import type { Runtime } from '@actor/core';

import { createPool } from './create-pool.ts';
import { Database, type Statement, statementTimeoutMs } from './database.ts';
import type { Pool, QueryResult } from './pool.ts';
import { shareOf } from './pool-share.ts';
import { ReservedConnection } from './reserved-connection.ts';

/** An open consensus, which shares its connection. */
export interface ConnectionOwner {
  /** Runs a statement. A lease renewal that is waiting goes first. */
  query(operation: string, statement: Statement): Promise<QueryResult>;
}

/** A pool of one connection. */
type SinglePool = Pool & { end(): Promise<void> | void };

/** The time after which an unresponsive connection is replaced. */
const timeoutMs = 3_000;
const connectionsByPool = new WeakMap<Pool, SpareConnection>();

/** Returns the spare connection of a node that opens its connections itself. */
export function createSpareConnection(
  connectionString: string | undefined,
  connectionsMax: number,
): SpareConnection {
  const timeouts = { connectTimeoutMs: timeoutMs, statementTimeoutMs: statementTimeoutMs(timeoutMs) };
  const open = (): SinglePool => createPool({ connectionString, max: 1, ...timeouts });
  return new SpareConnection(connectionsMax > 1 ? open : undefined);
}

/** Returns the spare connection of an application's pool, which all its stores share. A pool of unknown size has none. */
export function spareConnectionOf(pool: Pool): SpareConnection {
  const share = shareOf(pool);
  const open = (): SinglePool => new ReservedConnection(share.unlimited, share.reserve());
  const connection =
    connectionsByPool.get(pool) ?? new SpareConnection((pool.options?.max ?? 0) > 1 ? open : undefined);
  connectionsByPool.set(pool, connection);
  return connection;
}

export class SpareConnection {
  readonly #createPool: (() => SinglePool) | undefined;
  readonly #owners = new Set<ConnectionOwner>();
  #pool: SinglePool | undefined;
  #storeCount = 0;

  /** @param open - undefined if only a consensus may hold a connection */
  constructor(open: (() => SinglePool) | undefined) {
    this.#createPool = open;
  }

  /** True if this class holds the connection, or will on the next query. */
  get isHeldHere(): boolean {
    return this.#owners.size === 0 && this.#createPool !== undefined && this.#storeCount > 0;
  }

  addStore(): void {
    this.#storeCount += 1;
  }

  async removeStore(): Promise<void> {
    this.#storeCount -= 1;
    if (this.#storeCount === 0) await this.#release();
  }

  /** Leaves the connection to a consensus that is about to open. */
  async addOwner(owner: ConnectionOwner): Promise<void> {
    this.#owners.add(owner);
    await this.#release();
  }

  removeOwner(owner: ConnectionOwner): void {
    this.#owners.delete(owner);
  }

  /** Runs a statement, or returns undefined if there is no connection to spare. */
  query(runtime: Runtime, operation: string, statement: Statement): Promise<QueryResult> | undefined {
    const [owner] = this.#owners;
    if (!this.isHeldHere) return owner?.query(operation, statement);
    const pool = (this.#pool ??= this.#createPool?.());
    return pool && new Database({ pool, runtime, timeoutMs }).query(operation, statement);
  }

  async #release(): Promise<void> {
    const pool = this.#pool;
    this.#pool = undefined;
    await pool?.end();
  }
}
