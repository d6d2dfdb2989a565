// Implements `StateStore.ping`. Its statement runs on the spare connection, so it waits behind no work.
//
// That connection may be older than a fault which affects only new ones, such as a changed password or a role that was
// made read-only. So each ping also sends the statement through the pool. If the pool has no connection in use, the ping
// waits until it has one. Any other wait or timeout there is load and counts for nothing. Only after the server has
// refused that statement does the next ping wait for its result.

import { ActorError, type Runtime, type Timer } from '@actor/core';

import { isAccessRefused } from '../connection/database-error.ts';
import { type Database, readOnlyColumnsSql, type Statement } from '../connection/database.ts';
import type { QueryResult } from '../connection/pool.ts';
import { type PoolUsage, usageOf } from '../connection/pool-usage.ts';
import type { SpareConnection } from '../connection/spare-connection.ts';
import { quoteIdentifier } from '../schema/schema.ts';

export interface StorePingOptions {
  readonly database: Pick<Database, 'query' | 'pool'>;
  readonly spareConnection: SpareConnection;
  /** Whether to take the spare connection before the first ping, because the application's pool may be full by then. */
  readonly connectsEarly: boolean;
  readonly runtime: Runtime;
  readonly schema: string;
}

const operation = 'checking that this node can write';
/** How often a connection from the application's pool is used, so that a lost one is replaced before the pool fills up. */
const keepAliveIntervalMs = 5_000;

export class StorePing {
  readonly #options: StorePingOptions;
  readonly #statement: Statement;
  readonly #poolUsage: PoolUsage;
  /** The checks in flight. Concurrent pings share them, so that they don't pile up while the server hangs. */
  #spareCheck: Promise<void> | undefined;
  #poolCheck: Promise<void> | undefined;
  #wasPoolRefused = false;
  #timer: Timer | undefined;

  constructor(options: StorePingOptions) {
    this.#options = options;
    this.#poolUsage = usageOf(options.database.pool);
    this.#statement = {
      text: `select ${readOnlyColumnsSql}, has_table_privilege($1::text, 'update') as may_write`,
      values: [`${quoteIdentifier(options.schema)}.entity`],
    };
  }

  start(): void {
    this.#options.spareConnection.addStore();
    if (this.#options.connectsEarly) this.#keepAlive();
  }

  stop(): Promise<void> {
    this.#timer?.cancel();
    return this.#options.spareConnection.removeStore();
  }

  async ping(): Promise<void> {
    const waitsForPool = this.#wasPoolRefused;
    this.#wasPoolRefused = false;
    const poolCheck = this.#checkPool();
    const isPoolRefused = poolCheck.then(() => false, isAccessRefused);
    await Promise.all([this.#checkSpareConnection() ?? poolCheck, this.#poolUsage.waitUntilUsed(poolCheck)]);
    if (waitsForPool && (await isPoolRefused)) await poolCheck;
  }

  #checkSpareConnection(): Promise<void> | undefined {
    const { spareConnection, runtime } = this.#options;
    return (this.#spareCheck ??= spareConnection
      .query(runtime, operation, this.#statement)
      ?.then((result) => this.#assertMayWrite(result))
      .finally(() => (this.#spareCheck = undefined)));
  }

  #checkPool(): Promise<void> {
    this.#poolCheck ??= this.#runPoolCheck().finally(() => (this.#poolCheck = undefined));
    return this.#poolCheck;
  }

  async #runPoolCheck(): Promise<void> {
    try {
      this.#assertMayWrite(await this.#options.database.query(operation, this.#statement));
    } catch (error) {
      this.#wasPoolRefused = isAccessRefused(error);
      throw error;
    }
  }

  #assertMayWrite({ rows }: QueryResult): void {
    if (rows[0]?.['may_write'] === true) return;
    const why = `This node's PostgreSQL role may not update the table "entity" in the schema "${this.#options.schema}". Grant it that privilege.`;
    throw new ActorError('ACTOR_UNAUTHENTICATED', why, { outcome: 'none' });
  }

  #keepAlive(): void {
    const { spareConnection, runtime } = this.#options;
    if (spareConnection.isHeldHere) this.#checkSpareConnection()?.catch(() => {});
    this.#timer = runtime.after(keepAliveIntervalMs, () => this.#keepAlive());
  }
}
