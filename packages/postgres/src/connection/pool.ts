// The subset of a connection pool that this package uses. Any `pg.Pool` from version 8 satisfies it, so
// applications can pass their own.

export interface Row {
  readonly [column: string]: unknown;
}

export interface QueryResult<R = Row> {
  readonly rows: readonly R[];
  readonly rowCount: number | null;
  /** The command tag, such as `SELECT`. */
  readonly command?: string | undefined;
}

export interface Connection {
  query<R extends object = Row>(text: string, values?: readonly unknown[]): Promise<QueryResult<R>>;
  on(event: 'error', listener: (error: Error) => void): unknown;
  off(event: 'error', listener: (error: Error) => void): unknown;
  /** Returns the connection to the pool. If an error is passed, the connection is closed instead. */
  release(error?: Error): void;
  /** Returns `I` outside a transaction and `E` in a failed one. Older versions of `pg` lack this method. */
  getTransactionStatus?(): string | null;
}

/** Returns the process id that a `pg` client was given at its login, or null for another kind of connection. */
export const loginPidOf = (connection: Connection): unknown =>
  'processID' in connection ? connection.processID : null;

export interface Pool {
  connect(): Promise<Connection>;
  /** If the pool has a `max`, its `connect` is replaced with one that leaves connections for the node. */
  readonly options?:
    | { readonly max?: number | undefined; readonly connectionTimeoutMillis?: number | undefined }
    | undefined;
  /**
   * Adds a listener for the pool's `error` event, which reports a lost idle connection. This package also
   * calls the method for the `acquire` event of `pg.Pool`, to add an error listener to each connection as it
   * is checked out. If you wrap a pool, forward that event too. Otherwise a connection that fails at that
   * moment has no error listener, which crashes the process.
   */
  on?(event: 'error', listener: (error: Error) => void): unknown;
}

/**
 * `PoolClient` for a `pg.Pool`. It is `Connection` for a custom wrapper, so that such databases stay interchangeable.
 * The pattern has two signatures because TypeScript infers from the last ones, and the last of `pg.Pool` takes a callback.
 */
export type ConnectionOf<P extends Pool> = P extends {
  connect(): Promise<infer C extends { escapeLiteral: unknown }>;
  connect(callback: never): unknown;
}
  ? C & Connection
  : Connection;
