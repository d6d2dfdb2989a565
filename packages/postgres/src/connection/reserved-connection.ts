// Reserves one connection of the application's pool while a component of this package is open, so that the
// component's statements never queue behind the application's. Callers take turns on it, and a lost
// connection is replaced on the next use.

import { checkOutConnection, markAsGuarded } from './connection-guard.ts';
import { type Connection, loginPidOf, type Pool } from './pool.ts';
import { usageOf } from './pool-usage.ts';

export class ReservedConnection implements Pool {
  readonly #pool: Pool;
  #reservedConnection: Connection | undefined;
  /** Releases the reserved connection. */
  #releaseReservation: (error: Error | undefined) => void = () => {};
  #isBusy = false;
  #hasEnded = false;
  readonly #waitingCallers: (() => void)[] = [];
  readonly #onEnd: (() => void) | undefined;

  constructor(pool: Pool, onEnd?: () => void) {
    this.#pool = pool;
    this.#onEnd = onEnd;
  }

  async connect(): Promise<Connection> {
    while (this.#isBusy) await new Promise<void>((resolve) => this.#waitingCallers.push(resolve));
    if (this.#reservedConnection === undefined) {
      const connection = await checkOutConnection(this.#pool);
      // While no connection is reserved, each caller checks out its own, so that one hanging attempt doesn't
      // block the others. The first connection to arrive becomes the reserved one. A later one is used for
      // this call only.
      if (this.#reservedConnection !== undefined) return connection;
      // Statements can still arrive after `end()` if the shutdown timed out. Don't reserve a connection for
      // them, because it would never be released and the application's `pool.end()` would hang.
      if (this.#hasEnded) return connection;
      this.#reservedConnection = this.#reserveConnection(connection);
    }
    this.#isBusy = true;
    return this.#reservedConnection;
  }

  /**
   * Returns the connection to the application's pool. A connection with a statement in flight is destroyed.
   */
  end(): void {
    this.#releaseReservation(
      this.#isBusy ? new Error('The connection was closed while a statement was in flight.') : undefined,
    );
    this.#onEnd?.();
    this.#hasEnded = true;
    this.#isBusy = false;
    for (const wake of this.#waitingCallers.splice(0)) wake();
  }

  #reserveConnection(connection: Connection): Connection {
    const onError = (error: Error): void => this.#releaseReservation(error);
    connection.on('error', onError);
    usageOf(this.#pool).discount(connection);
    this.#releaseReservation = (error) => {
      this.#releaseReservation = () => {};
      this.#reservedConnection = undefined;
      connection.off('error', onError);
      connection.release(error);
    };
    const reserved: Connection & { readonly readyForQuery: unknown; readonly processID: unknown } = {
      processID: loginPidOf(connection),
      get readyForQuery(): unknown {
        return 'readyForQuery' in connection && connection.readyForQuery;
      },
      getTransactionStatus: () => connection.getTransactionStatus?.() ?? null,
      query: (text, values) => connection.query(text, values),
      on: (event, listener) => connection.on(event, listener),
      off: (event, listener) => connection.off(event, listener),
      release: (error) => {
        if (error !== undefined) this.#releaseReservation(error);
        this.#isBusy = false;
        this.#waitingCallers.shift()?.();
      },
    };
    markAsGuarded(reserved);
    return reserved;
  }
}
