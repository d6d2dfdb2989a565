// Creates the pool for a connection string. Nothing else in the packages creates one, so every string is checked at the
// start, and means the same everywhere.

import { systemCode } from '@actor/core/plugin';
import pg from 'pg';

import { guardPool } from './connection-guard.ts';
import { readConnectionString } from './connection-string.ts';
import type { Pool } from './pool.ts';
import { channelBindingError, PoolClient, type PoolClientConfig } from './pool-client.ts';

/** The options of {@link createPool}. */
export interface PoolOptions {
  /** As for `postgres()`. */
  readonly connectionString: string | undefined;
  /** The maximum number of connections. */
  readonly max: number;
  /** The longest wait for a connection, in milliseconds. */
  readonly connectTimeoutMs: number;
  /** The time after which the server cancels a statement, in milliseconds. Behind a pooler, it has no effect. */
  readonly statementTimeoutMs: number;
  /** The longest wait for a response, in milliseconds. By default, there is no limit. */
  readonly responseTimeoutMs?: number | undefined;
}

/** A `pg.Pool`. This type doesn't need the types of `pg`. */
export interface ClosablePool extends Pool {
  end(): Promise<void>;
}

/** Skips a pooler such as PgBouncer, which reports a made-up process id and shares its sessions with other clients. */
const setTimeoutSql = "select set_config('statement_timeout', $1, false) where pg_backend_pid() = $2";
const insufficientPrivilege = '42501';

/**
 * Creates a pool that connects as `postgres({ connectionString })` does. It opens no connection yet.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the string, a PG* variable or a certificate file can't be used.
 * @experimental
 */
export function createPool(options: PoolOptions): ClosablePool {
  const { connectionString, max, connectTimeoutMs, statementTimeoutMs, responseTimeoutMs } = options;
  const settings = readConnectionString(connectionString);
  const finishLogin = async (client: PoolClient): Promise<void> => {
    if (client.lacksChannelBinding) throw channelBindingError();
    if (settings.hasStatementTimeout) return;
    const values = [statementTimeoutMs, client.processID];
    // The pool's own timeout has ended with the login.
    const query = { text: setTimeoutSql, values, query_timeout: connectTimeoutMs };
    await client.query(query).catch((error: unknown) => {
      // A database may hide `pg_backend_pid`. The client's own timeout still ends the wait.
      if (systemCode(error) !== insufficientPrivilege) throw error;
    });
  };
  const config: pg.PoolConfig & PoolClientConfig = {
    ...settings.config,
    settings,
    Client: PoolClient,
    max,
    connectionTimeoutMillis: connectTimeoutMs,
    query_timeout: responseTimeoutMs,
    keepAlive: true,
    fallback_application_name: 'actor',
    // oxlint-disable-next-line typescript/no-misused-promises -- the pool awaits this hook, although its type says void
    onConnect: (client) => finishLogin(client as PoolClient),
  };
  const pool = new pg.Pool(config);
  guardPool(pool);
  return pool;
}
