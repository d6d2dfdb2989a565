// The pool that this package creates from a connection string. Its sockets are always closed, even if the
// server is unresponsive. Where possible it sets `statement_timeout`, so that the server cancels statements
// that the client has abandoned.

import { systemCode } from '@actor/core/plugin';
import pg from 'pg';

import { guardPool } from './connection-guard.ts';
import { statementTimeoutMs } from './database.ts';
import type { Connection, Pool } from './pool.ts';

export interface InternalPoolOptions {
  readonly connectionString: string | undefined;
  readonly max: number;
  /** The timeout for logging in and for each response. */
  readonly timeoutMs: number;
}

/**
 * A `pg` client that destroys its socket when the connection ends or fails. The standard client waits for the
 * server to close the socket, which a dead server never does.
 */
class HardClosingClient extends pg.Client {
  constructor(config?: pg.ClientConfig) {
    super(config);
    const { connection } = this;
    // Look up `connection.stream` on each call, because `pg` replaces the socket when it switches to TLS.
    const destroySocket = (): void => void connection.stream.destroy();
    connection.on('error', destroySocket);
    for (const event of ['connect', 'sslconnect'])
      connection.on(event, () => void connection.stream.once('finish', destroySocket));
  }
}

/** The SQLSTATEs with which servers and poolers reject an unknown startup parameter. PgBouncer uses 08P01. */
const unknownSettingSqlStates = new Set<unknown>(['08P01', '0A000', '42704']);

export class InternalPool implements Pool {
  readonly #pool: pg.Pool;

  constructor({ connectionString, max, timeoutMs }: InternalPoolOptions) {
    this.#pool = new pg.Pool({
      ...(connectionString !== undefined && { connectionString }),
      max,
      connectionTimeoutMillis: timeoutMs,
      keepAlive: true,
      Client: HardClosingClient,
      application_name: 'actor',
      statement_timeout: statementTimeoutMs(timeoutMs),
    });
    guardPool(this.#pool);
  }

  async connect(): Promise<Connection> {
    const { options } = this.#pool;
    const hasStatementTimeout = options.statement_timeout !== false;
    try {
      return await this.#pool.connect();
    } catch (error) {
      if (!hasStatementTimeout || !unknownSettingSqlStates.has(systemCode(error))) throw error;
      options.statement_timeout = false;
      return this.#pool.connect();
    }
  }

  /** Also forwards the other events of `pg.Pool`. */
  on(event: 'error', listener: (error: Error) => void): unknown {
    return this.#pool.on(event, listener);
  }

  end(): Promise<void> {
    return this.#pool.end();
  }
}
