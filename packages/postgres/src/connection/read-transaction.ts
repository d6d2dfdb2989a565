// A read-only transaction that stays open, so that all its statements see the same moment. It holds one connection.

import type { Runtime } from '@actor/core';
import { snapshotReleased } from '@actor/core/plugin';

import { type Database, type Session, type Statement, statementTimeoutMs } from './database.ts';
import type { QueryResult } from './pool.ts';

/** The server ends the transaction after this time without a statement, in case this process hangs or is cut off. */
const idleTimeoutMs = 60_000;
const keepAliveIntervalMs = 5_000;

export class ReadTransaction {
  readonly #session: Session;
  readonly #runtime: Runtime;
  #keepAlive: ReturnType<Runtime['after']> | undefined;
  /** Settles when the last statement has ended. A connection runs one at a time. */
  #idle: Promise<unknown> = Promise.resolve();
  #ended: Promise<void> | undefined;

  static async begin(database: Database, runtime: Runtime): Promise<ReadTransaction> {
    const session = await database.forApplication.openSession('reading a snapshot');
    const transaction = new ReadTransaction(session, runtime);
    const begin = [
      'begin isolation level repeatable read read only',
      `set local idle_in_transaction_session_timeout = ${idleTimeoutMs}`,
      `set local statement_timeout = ${statementTimeoutMs(database.timeoutMs)}`,
      // The setting exists only in PostgreSQL 17 and later.
      "select set_config(name, '0', true) from pg_settings where name = 'transaction_timeout'",
    ];
    try {
      await transaction.#run({ text: begin.join('; ') });
      await transaction.#ping();
      return transaction;
    } catch (error) {
      await transaction.end();
      throw error;
    }
  }

  private constructor(session: Session, runtime: Runtime) {
    this.#session = session;
    this.#runtime = runtime;
  }

  /** Runs a statement like {@link Database.query}. After one has failed, all others fail too. */
  query(_operation: string, statement: Statement): Promise<QueryResult> {
    return this.#run(statement);
  }

  /** Returns the connection to its pool when the running statement has ended. It never rejects. */
  end(): Promise<void> {
    this.#keepAlive?.cancel();
    return (this.#ended ??= this.#idle.then(async () => {
      if (!this.#session.isLost) await this.#session.run({ text: 'rollback' }, 'none').catch(() => {});
      this.#session.close();
    }));
  }

  #run(statement: Statement): Promise<QueryResult> {
    const result = this.#idle.then(() => {
      if (this.#ended !== undefined) throw snapshotReleased();
      return this.#session.run(statement, 'none');
    });
    this.#idle = result.catch(() => {});
    return result;
  }

  async #ping(): Promise<void> {
    await this.#run({ text: 'select pg_is_in_recovery() as is_standby' });
    // After a failure, the next read reports that the transaction is over.
    if (this.#ended === undefined)
      this.#keepAlive = this.#runtime.after(keepAliveIntervalMs, () => void this.#ping().catch(() => {}));
  }
}
