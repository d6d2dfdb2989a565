// A reference-counted connection pool shared by components of this package. The first user opens it and the
// last one closes it.

import type { Logger, Runtime } from '@actor/core';

import { type ClosablePool, createPool } from './create-pool.ts';
import { Database, statementTimeoutMs } from './database.ts';
import { ReservedConnection } from './reserved-connection.ts';
import type { Pool } from './pool.ts';
import { shareOf } from './pool-share.ts';
import type { SchemaMigrator } from '../schema/schema-migrator.ts';

export interface SharedPoolOptions {
  readonly connectionString: string | undefined;
  /** The application's own pool, which the application must close. */
  readonly pool: Pool | undefined;
  /**
   * Whether to keep one connection of the application's pool checked out, so that statements never wait for a
   * free connection.
   */
  readonly reservesConnection: boolean;
  readonly max: number;
  readonly migrator: SchemaMigrator;
}

/** The minimum timeout for logging in and for checking the schema, which take longer than a statement. */
const setupTimeoutMinMs = 3_000;

export class SharedPool {
  readonly #options: SharedPoolOptions;
  #internalPool: ClosablePool | undefined;
  #endReservation: (() => void) | undefined;
  #reservedConnection: ReservedConnection | undefined;
  #refCount = 0;
  /** The database handle of the most recently opened component. All handles share one pool. */
  #database: Database | undefined;

  constructor(options: SharedPoolOptions) {
    this.#options = options;
  }

  get database(): Database | undefined {
    return this.#database;
  }

  /**
   * Opens the pool and migrates the schema. Releases the pool again if that fails.
   * @param timeoutMs - The time after which an unresponsive connection is abandoned.
   */
  async open(runtime: Runtime, logger: Logger, timeoutMs: number): Promise<Database> {
    const { pool: given, connectionString, max, migrator } = this.#options;
    const setupTimeoutMs = Math.max(timeoutMs, setupTimeoutMinMs);
    const timeouts = {
      connectTimeoutMs: setupTimeoutMs,
      statementTimeoutMs: statementTimeoutMs(setupTimeoutMs),
    };
    const applicationPool =
      given ?? (this.#internalPool ??= createPool({ connectionString, max, ...timeouts }));
    const share = shareOf(applicationPool);
    this.#refCount += 1;
    this.#endReservation ??= share.reserve();
    const pool = given === undefined ? share.unlimited : this.#wrapApplicationPool(share.unlimited);
    const setup = new Database({ pool, runtime, logger, timeoutMs: setupTimeoutMs });
    const database = new Database({ pool, applicationPool, runtime, logger, timeoutMs });
    try {
      await migrator.open(setup, runtime, logger);
      database.serverDefaults = setup.serverDefaults;
      this.#database = database;
      return database;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#refCount -= 1;
    if (this.#refCount > 0) return;
    const own = this.#internalPool;
    this.#internalPool = undefined;
    this.#reservedConnection?.end();
    this.#reservedConnection = undefined;
    this.#endReservation?.();
    this.#endReservation = undefined;
    await own?.end();
  }

  /**
   * Returns the pool on which to run statements. If `reservesConnection` is set and the application's pool
   * allows more than one connection, this is a wrapper that keeps one connection checked out. Otherwise it is
   * the application's pool itself.
   */
  #wrapApplicationPool(pool: Pool): Pool {
    if (!this.#options.reservesConnection || pool.options?.max === 1) return pool;
    return (this.#reservedConnection ??= new ReservedConnection(pool));
  }
}
