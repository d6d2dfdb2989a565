// Finds out whether a connection is inside a transaction. An application can return a connection to its pool
// without ending the transaction. A write on that connection would succeed without being committed, and a
// COMMIT would store the half of a transaction that the application has abandoned.

import { ActorError, type Logger } from '@actor/core';

import { checkOutConnection } from './connection-guard.ts';
import { isTransactionAborted } from './database-error.ts';
import type { Connection, Pool } from './pool.ts';

export type TransactionStatus = 'idle' | 'open' | 'failed';

export interface IdleConnectionOptions {
  readonly logger: Logger | undefined;
  /** Adds a timeout to the wait for the server's response. */
  readonly withTimeout: <T>(response: Promise<T>) => Promise<T>;
}

const statusByProtocolCode: Readonly<Record<string, TransactionStatus>> = {
  I: 'idle',
  T: 'open',
  E: 'failed',
};

/**
 * The server takes a timestamp when a query arrives, and a transaction copies that of its first query. Only in
 * the simple query protocol are the two equal outside a transaction.
 */
const probeSql = `select pg_catalog.transaction_timestamp() = pg_catalog.statement_timestamp() as is_idle,
  extract(epoch from pg_catalog.transaction_timestamp())::text as started`;

/** The maximum number of connections that one check-out tries. */
const checkOutAttemptsMax = 16;

/**
 * Returns the status that a connection has once all statements sent so far have finished. It asks the server,
 * unless the driver reports the status and has no statement in flight.
 */
export async function readTransactionStatus(connection: Connection): Promise<TransactionStatus> {
  const isReady = 'readyForQuery' in connection && connection.readyForQuery === true;
  const reported = isReady ? statusByProtocolCode[connection.getTransactionStatus?.() ?? ''] : undefined;
  if (reported !== undefined) return reported;
  try {
    const [first] = (await connection.query(probeSql)).rows;
    if (first?.['is_idle'] === true) return 'idle';
    // A wrapper may prepare every query. Two queries are in one transaction if they report the same start.
    const [second] = (await connection.query(probeSql)).rows;
    return second?.['started'] === first?.['started'] ? 'open' : 'idle';
  } catch (error) {
    if (isTransactionAborted(error)) return 'failed';
    throw error;
  }
}

/**
 * Takes a connection that is outside any transaction. Other connections are closed, which rolls back their
 * transactions.
 * @throws the driver's error; {@link ActorError} ACTOR_STORAGE_UNAVAILABLE if the pool offers no such connection.
 */
export async function checkOutIdleConnection(
  pool: Pool,
  { logger, withTimeout }: IdleConnectionOptions,
): Promise<Connection> {
  for (let attempt = 0; attempt < checkOutAttemptsMax; attempt += 1) {
    const connection = await checkOutConnection(pool);
    const status = await withTimeout(readTransactionStatus(connection)).catch((error: unknown) => {
      connection.release(error as Error);
      throw error;
    });
    if (status === 'idle') return connection;
    connection.release(new Error('The connection was returned to the pool inside a transaction.'));
    const warning =
      'closed a PostgreSQL connection that was returned to the pool inside a transaction; run COMMIT or ROLLBACK before release()';
    logger?.warn({ status }, warning);
  }
  const message = `The pool returned ${checkOutAttemptsMax} connections in a row that were inside a transaction. Run COMMIT or ROLLBACK before release().`;
  throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', message, { outcome: 'none' });
}
