// Runs the transactions of `fakePostgres()` on one real connection, one at a time. Simulated time stands still during each
// statement. The transaction of a process that has ended is rolled back, as a server does when the connection closes.

import { pause } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { pauseTestFor } from './real-work.ts';
import { currentProcess } from './simulated-date.ts';

/** One connection to a PostgreSQL database, such as a `PGlite` or a connected `pg.Client`. */
export interface SqlClient {
  query(
    text: string,
    values?: unknown[],
  ): Promise<{
    readonly rows: readonly unknown[];
    readonly rowCount?: number | null | undefined;
    readonly affectedRows?: number | undefined;
  }>;
}

export interface Rows {
  readonly rows: readonly unknown[];
  readonly rowCount: number;
}

/** How often a waiting transaction checks whether the process of the open one has ended. */
const ownerCheckMs = 100;
const openTransactions = new WeakMap<SqlClient, SqlTransaction>();

const never = (): Promise<never> => new Promise(() => {});

export class SqlTransaction {
  readonly #client: SqlClient;
  readonly #process: SimulatedRuntime | undefined = currentProcess();
  readonly #ended: Promise<void>;
  #onEnded = (): void => {};
  #ending: Promise<unknown> | undefined;

  private constructor(client: SqlClient) {
    this.#client = client;
    this.#ended = new Promise((resolve) => (this.#onEnded = resolve));
  }

  /** Waits for the open transaction, and starts the next one. */
  static async begin(client: SqlClient): Promise<SqlTransaction> {
    const process = currentProcess();
    for (let open; (open = openTransactions.get(client)) !== undefined;) {
      if (open.#process?.isDead === true) await open.end('rollback');
      else await Promise.race([open.#ended, process === undefined ? never() : pause(process, ownerCheckMs)]);
      if (process?.isDead === true) return never();
    }
    const transaction = new SqlTransaction(client);
    openTransactions.set(client, transaction);
    await transaction.query('begin').catch(async (error: unknown) => {
      await transaction.end('rollback').catch(() => {});
      throw error;
    });
    return transaction;
  }

  /** Never settles after the end, which only the code of a killed process can miss. */
  async query(text: string, values: readonly unknown[] = []): Promise<Rows> {
    if (this.#ending !== undefined) return never();
    const result = this.#client.query(text, [...values]);
    const { rows, rowCount, affectedRows } = await pauseTestFor(currentProcess() ?? this.#process, result);
    return { rows, rowCount: rowCount ?? (affectedRows || rows.length) };
  }

  /** Only the first call has an effect. */
  end(how: 'commit' | 'rollback'): Promise<unknown> {
    return (this.#ending ??= this.query(how).finally(() => {
      openTransactions.delete(this.#client);
      this.#onEnded();
    }));
  }
}
