// Keeps an error listener on every connection at all times, because an unhandled `error` event crashes the
// process.
//
// A `pg.Pool` listens only while a connection is idle, and removes its listener just before it resolves
// `connect()`. If the server shuts down right after the login, the error can be emitted before the caller of
// `connect()` has a chance to add a listener. The pool emits `acquire` before it removes its own listener, so
// this file adds a listener on that event.

import type { Connection, Pool } from './pool.ts';

interface AcquireEventEmitter {
  on?(event: 'acquire', listener: (connection: Connection) => void): unknown;
}

const guardedPools = new WeakSet<object>();
/** The first error of each guarded connection, or undefined while it has had none. */
const firstErrorByConnection = new WeakMap<Connection, Error | undefined>();

/**
 * Ensures that a lost connection of this pool never crashes the process, even while the application is using
 * it.
 */
export function guardPool(pool: Pick<Pool, 'on'>): void {
  if (guardedPools.has(pool)) return;
  guardedPools.add(pool);
  // Ignore the pool's `error` event. It reports a lost idle connection, which the pool has already discarded.
  pool.on?.('error', () => {});
  (pool as unknown as AcquireEventEmitter).on?.('acquire', guardConnection);
}

/**
 * Takes a connection from the pool.
 * @throws the error of a connection that was lost before the caller could use it.
 */
export async function checkOutConnection(pool: Pool): Promise<Connection> {
  const connection = await pool.connect();
  // Add the error listener here too, because pools other than `pg.Pool` may not emit the `acquire` event.
  guardConnection(connection);
  const error = firstErrorByConnection.get(connection);
  if (error === undefined) return connection;
  connection.release(error);
  throw error;
}

/** Exempts a wrapper whose inner connection is guarded. A listener added through it would outlive the wrapper. */
export function markAsGuarded(wrapper: Connection): void {
  firstErrorByConnection.set(wrapper, undefined);
}

function guardConnection(connection: Connection): void {
  if (firstErrorByConnection.has(connection)) return;
  firstErrorByConnection.set(connection, undefined);
  connection.on('error', (error) =>
    firstErrorByConnection.set(connection, firstErrorByConnection.get(connection) ?? error),
  );
}
