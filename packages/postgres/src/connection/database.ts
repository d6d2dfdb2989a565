// Runs statements and transactions for the rest of this package. Every statement has a timeout, and every
// error says whether the statement may have taken effect. No session state is required, so PgBouncer in
// transaction mode is supported.

import type { Logger, Outcome, Runtime } from '@actor/core';
import { pause, withTimeout } from '@actor/core/plugin';

import {
  commitError,
  databaseError,
  transactionEndedError,
  isApplicationError,
  isTransactionAborted,
  wasRejectedWithoutEffect,
  isTransactionConflict,
  isReadOnly,
  readOnlyError,
  rolledBackError,
  standbyError,
  ResponseTimeoutError,
} from './database-error.ts';
import { queryPrepared } from './prepared-statements.ts';
import { TransactionConnection } from './transaction-connection.ts';
import {
  checkOutIdleConnection,
  readTransactionStatus,
  type TransactionStatus,
} from './transaction-status.ts';
import { type Connection, loginPidOf, type Pool, type QueryResult } from './pool.ts';

export interface DatabaseOptions {
  readonly pool: Pool;
  /** The same pool, limited to the application's share of its connections. */
  readonly applicationPool?: Pool | undefined;
  readonly runtime: Runtime;
  readonly logger?: Logger | undefined;
  /**
   * The time after which an unresponsive connection is abandoned, because the server's machine may be down.
   */
  readonly timeoutMs: number;
}

/** How a plugin reaches the tables of its cluster. */
export interface DatabaseAccess {
  /** Opens the database. If it rejects, no connection stays open. */
  readonly open: () => Promise<Database>;
  readonly close: () => Promise<void>;
  readonly schema: string;
  /** The cluster's name. Several clusters can share one database. */
  readonly clusterName: string;
}

export interface Statement {
  readonly text: string;
  readonly values?: readonly unknown[];
  /**
   * Appends one more value: the process id that the connection was given at its login, or null if the driver doesn't
   * tell. It equals `pg_backend_pid()` unless a pooler has made it up.
   */
  readonly passesLoginPid?: boolean;
}

export interface QueryOptions {
  /** True if the statement's text is used so often that the server should keep its plan. */
  readonly isFrequent?: boolean | undefined;
  /**
   * True if the statement calls no function that takes snapshots of its own. At a stricter isolation level, it
   * then has the same effect or fails with a conflict, so only its retry needs an explicit transaction.
   */
  readonly usesOneSnapshot?: boolean | undefined;
}

/** A function that runs one SQL statement and resolves with its result. Statements run one after another. */
export type RunStatement = (statement: Statement) => Promise<QueryResult>;

/**
 * The server-side statement timeout, as a fraction of the client-side timeout. It is below 1 so that the
 * server cancels a slow statement before the client gives up on the connection.
 */
const serverToClientTimeoutRatio = 0.9;

/** Returns the server-side statement timeout for a client-side timeout, in milliseconds. */
export const statementTimeoutMs = (timeoutMs: number): number =>
  Math.ceil(timeoutMs * serverToClientTimeoutRatio);

/** The maximum number of attempts after serialization failures or deadlocks. */
const conflictAttemptsMax = 5;
const conflictRetryDelayMs = 10;

/**
 * Which default setting of the server an explicit transaction must override:
 * - `usable`: none.
 * - `other-isolation`: an isolation level other than "read committed".
 * - `hidden-warnings`: a message level that hides the warning about a cancelled wait for the synchronous standby.
 *   Every statement then runs in a transaction, which also sets the isolation level.
 */
type ServerDefaults = 'usable' | 'other-isolation' | 'hidden-warnings';

export class Database {
  readonly #options: DatabaseOptions;
  /** `SchemaMigrator` reads it from the server. */
  serverDefaults: ServerDefaults = 'usable';

  constructor(options: DatabaseOptions) {
    this.#options = options;
  }

  get timeoutMs(): number {
    return this.#options.timeoutMs;
  }

  get pool(): Pool {
    return this.#options.pool;
  }

  /** This database on the application's share of the connections. Whatever may hold one for long must use it. */
  get forApplication(): Database {
    const { pool, applicationPool = pool } = this.#options;
    const database = new Database({ ...this.#options, pool: applicationPool });
    database.serverDefaults = this.serverDefaults;
    return database;
  }

  /**
   * Runs a single statement.
   * @throws {@link ActorError} with `outcome: 'none'` if the statement certainly had no effect.
   */
  query(
    operation: string,
    statement: Statement,
    { isFrequent = false, usesOneSnapshot = false }: QueryOptions = {},
  ): Promise<QueryResult> {
    const runAlone = (): Promise<QueryResult> =>
      this.#withSession(operation, (session) => session.run(statement, 'unknown', isFrequent));
    const runInTransaction = (): Promise<QueryResult> => this.transaction(operation, (run) => run(statement));
    if (this.serverDefaults === 'hidden-warnings') return runInTransaction();
    if (this.serverDefaults === 'usable') return this.#retryConflicts(runAlone);
    if (!usesOneSnapshot) return runInTransaction();
    return runAlone().catch((error: unknown) => {
      if (!isTransactionConflict(error)) throw error;
      return runInTransaction();
    });
  }

  /**
   * Runs `body` in a transaction. The body may be retried, so it must have no side effects outside the
   * database.
   * @param reportsOutages - Whether an outage in a statement on `connection` replaces the error of the body.
   * @throws {@link ActorError} like `query`, or any error thrown by the body.
   */
  transaction<T>(
    operation: string,
    body: (run: RunStatement, connection: Connection) => Promise<T>,
    reportsOutages = false,
  ): Promise<T> {
    return this.#retryConflicts(() =>
      this.#withSession(operation, async (session) => {
        const borrowed = new TransactionConnection(session.connection);
        let status: TransactionStatus | undefined;
        const readStatus = async (): Promise<TransactionStatus> =>
          (status = borrowed.wasUsed ? await session.readTransactionStatus() : 'open');
        // If a statement fails, its error has `outcome: 'none'`, meaning that it certainly had no effect.
        // That holds because nothing in a transaction takes effect before the commit.
        const run: RunStatement = async (statement) => {
          if ((await readStatus()) === 'idle') throw transactionEndedError(operation, 'none');
          return session.run(statement, 'none');
        };
        await session.run({ text: this.#beginSql }, 'none');
        let result: T;
        try {
          result = await session.awaitResponse(body(run, borrowed.connection));
          borrowed.end();
          status = await readStatus();
          if (status === 'idle') throw transactionEndedError(operation, 'unknown');
          if (status === 'failed') throw rolledBackError(operation, borrowed.lastStatementError);
        } catch (error) {
          borrowed.end();
          // The driver's last error decides, because the application or its ORM may have replaced it.
          const failure = borrowed.lastStatementError;
          session.discardIfUnusable(failure);
          if (!session.isLost) await session.run({ text: 'rollback' }, 'none').catch(() => {});
          if (error instanceof ResponseTimeoutError) throw databaseError(error, operation, 'none');
          const isOutage = session.isLost && failure !== undefined && !isApplicationError(failure);
          const isConflict = isTransactionConflict(failure);
          const isReplaced = reportsOutages
            ? isOutage || isConflict
            : isConflict && !isTransactionConflict(error);
          // `idle` means that the application's callback has ended the transaction itself, and may have committed.
          // Don't report `outcome: 'none'` then, because a retry would repeat its writes.
          if (status !== 'idle' && isReplaced) throw databaseError(failure, operation, 'none');
          throw isTransactionAborted(error) ? rolledBackError(operation, failure) : error;
        }
        const { command } = await session.run({ text: 'commit' }, 'unknown').catch((error: unknown) => {
          throw commitError(error);
        });
        // If a statement has failed, PostgreSQL replies to COMMIT with ROLLBACK instead of an error.
        if (command === 'ROLLBACK') throw rolledBackError(operation, borrowed.lastStatementError);
        return result;
      }),
    );
  }

  /** Checks out a connection, which the caller must close. */
  async openSession(operation: string): Promise<Session> {
    return new Session(this.#options, operation, await this.#connect(operation));
  }

  /**
   * The SQL that starts a transaction. It also sets server-side timeouts, so that the server releases the
   * transaction's locks if this process hangs.
   */
  get #beginSql(): string {
    const ms = statementTimeoutMs(this.#options.timeoutMs);
    const limits = ['idle_in_transaction_session_timeout', 'statement_timeout'].map(
      (name) => `set local ${name} = ${ms}`,
    );
    const warnings =
      this.serverDefaults === 'hidden-warnings' ? ['set local client_min_messages = warning'] : [];
    return ['begin isolation level read committed', ...limits, ...warnings].join('; ');
  }

  async #retryConflicts<T>(body: () => Promise<T>): Promise<T> {
    const { runtime } = this.#options;
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await body();
      } catch (error) {
        if (!isTransactionConflict(error) || attempt === conflictAttemptsMax) throw error;
        await pause(runtime, conflictRetryDelayMs * attempt * (0.5 + runtime.random()));
      }
    }
  }

  async #withSession<T>(operation: string, body: (session: Session) => Promise<T>): Promise<T> {
    const session = await this.openSession(operation);
    try {
      return await body(session);
    } finally {
      session.close();
    }
  }

  async #connect(operation: string): Promise<Connection> {
    const connecting = checkOutIdleConnection(this.#options.pool, {
      logger: this.#options.logger,
      withTimeout: (response) => withResponseTimeout(this.#options, response),
    });
    try {
      return await withResponseTimeout(this.#options, connecting);
    } catch (error) {
      // If the connection still arrives after the timeout, release it so that the pool doesn't leak it.
      connecting.then((connection) => connection.release()).catch(() => {});
      throw databaseError(error, operation, 'none');
    }
  }
}

/** A connection that is checked out for one statement or transaction. */
export class Session {
  readonly connection: Connection;
  readonly #options: DatabaseOptions;
  readonly #operation: string;
  #connectionError: Error | undefined;
  readonly #onError = (error: Error): void => void (this.#connectionError ??= error);

  constructor(options: DatabaseOptions, operation: string, connection: Connection) {
    this.#options = options;
    this.#operation = operation;
    this.connection = connection;
    connection.on('error', this.#onError);
  }

  get isLost(): boolean {
    return this.#connectionError !== undefined;
  }

  async readTransactionStatus(): Promise<TransactionStatus> {
    try {
      return await this.awaitResponse(readTransactionStatus(this.connection));
    } catch (error) {
      throw this.#toActorError(error, 'none');
    }
  }

  /**
   * Runs a statement on this connection, and converts a driver error to an `ActorError`.
   * @param outcomeIfLost - The outcome to report if the connection is lost before the response arrives.
   */
  async run(
    { text, values: given = [], passesLoginPid = false }: Statement,
    outcomeIfLost: Outcome,
    isPrepared = false,
  ): Promise<QueryResult> {
    const values = passesLoginPid ? [...given, loginPidOf(this.connection)] : given;
    try {
      const response = rejectCancelledWait(this.connection, () =>
        isPrepared
          ? queryPrepared(this.connection, text, values, this.#options.runtime)
          : this.connection.query(text, values),
      );
      return await this.awaitResponse(response.then(assertPrimary));
    } catch (error) {
      throw this.#toActorError(error, outcomeIfLost);
    }
  }

  /** Converts a driver error, and marks the connection as lost unless the server has rejected the statement. */
  #toActorError(error: unknown, outcomeIfLost: Outcome): Error {
    if (!wasRejectedWithoutEffect(error)) this.#onError(error as Error);
    return databaseError(error, this.#operation, outcomeIfLost);
  }

  /** Waits for a response from the server. */
  async awaitResponse<T>(response: Promise<T>): Promise<T> {
    try {
      return await withResponseTimeout(this.#options, response);
    } catch (error) {
      this.discardIfUnusable(error);
      throw error;
    }
  }

  /**
   * After a timeout, the connection is discarded because its state is unknown. After a read-only error, it is
   * discarded because it leads to a standby server, and a new connection may reach the primary.
   */
  discardIfUnusable(error: unknown): void {
    if (error instanceof ResponseTimeoutError || isReadOnly(error)) this.#onError(error as Error);
  }

  /** Returns the connection to the pool, which destroys it if it has failed. */
  close(): void {
    this.connection.off('error', this.#onError);
    this.connection.release(this.#connectionError);
  }
}

/** The columns that make a statement fail on a connection that can't write. */
export const readOnlyColumnsSql =
  "pg_is_in_recovery() as is_standby, current_setting('transaction_read_only') = 'on' as is_read_only";

/**
 * Throws if a query result came from a standby server, whose data may be stale, or from a read-only session. Statements
 * opt in to these checks by selecting an `is_standby` or `is_read_only` column. The array that a multi-statement query returns is not checked.
 */
function assertPrimary(result: QueryResult): QueryResult {
  const { rows }: Partial<QueryResult> = result;
  if (rows?.[0]?.['is_standby'] === true) throw standbyError();
  if (rows?.[0]?.['is_read_only'] === true)
    throw readOnlyError('the session is read-only, because default_transaction_read_only is on');
  return result;
}

/** Reads the sockets once more before it times out, because a blocked event loop runs its timers first. */
function withResponseTimeout<T>({ runtime, timeoutMs }: DatabaseOptions, response: Promise<T>): Promise<T> {
  const onTimeout = (): Promise<T> =>
    new Promise((resolve, reject) => {
      response.then(resolve, reject);
      runtime.macrotask(() => reject(new ResponseTimeoutError(timeoutMs)));
    });
  // The promise from `onTimeout` is adopted, so the result is never a nested promise.
  return withTimeout(response, { runtime, timeoutMs, onTimeout }) as Promise<T>;
}

type NoticeListener = (notice: { readonly routine?: unknown }) => void;

interface NoticeEmitter {
  on(event: 'notice', listener: NoticeListener): unknown;
  off(event: 'notice', listener: NoticeListener): unknown;
}

/**
 * If `pg_cancel_backend` ends a commit's wait for a synchronous standby, PostgreSQL reports success and only
 * sends a warning. A failover would lose that commit, so this file turns the warning into an error.
 *
 * Runs a statement that may commit, and rejects if the commit's wait for the standby was cancelled.
 */
async function rejectCancelledWait<T>(connection: Connection, run: () => Promise<T>): Promise<T> {
  const emitter = connection as unknown as NoticeEmitter;
  let error: Error | undefined;
  // The warning has no SQLSTATE of its own, but names the server function that has sent it.
  const onNotice: NoticeListener = ({ routine }) => {
    if (routine === 'SyncRepWaitForLSN')
      error = new Error(
        'the wait for the synchronous standby was cancelled, so a failover may lose the commit',
      );
  };
  emitter.on('notice', onNotice);
  try {
    const result = await run();
    if (error !== undefined) throw error;
    return result;
  } finally {
    emitter.off('notice', onNotice);
  }
}
