// Identifies a store by the time at which its schema was created, in microseconds. Every release has recorded that time,
// and dumps, standbys and upgrades of the server preserve it, so a backup of any age has the id of its origin.
//
// The history is the one by which the consensus detects a failover. A copy of the server's files that was started
// without a promotion has the same history, so the instance adds the time at which the server started.

import { isActorError } from '@actor/core';
import type { StoreIdentity } from '@actor/core/plugin';
import type { Database } from '../connection/database.ts';
import { quoteIdentifier } from '../schema/schema.ts';

const operation = 'reading the identity of the store';
const serverStartSql = '(extract(epoch from pg_postmaster_start_time()) * 1000000)::bigint';
/** The SQLSTATEs insufficient_privilege, undefined_function and feature_not_supported. */
const rejectedCallSqlStates = new Set<unknown>(['42501', '42883', '0A000']);

export class StoreIdentityReader {
  readonly #database: Pick<Database, 'query'>;
  readonly #schema: string;
  readonly #address: string | undefined;
  #sql: string | undefined;

  /** @param address - the host and port that the application has configured, if they are known */
  constructor(database: Pick<Database, 'query'>, schema: string, address: string | undefined) {
    this.#database = database;
    this.#schema = schema;
    this.#address = address;
  }

  /** @throws {@link ActorError} ACTOR_STORAGE_UNAVAILABLE for a standby; any error of the database. */
  async read(): Promise<StoreIdentity> {
    const text = (this.#sql ??= await this.#buildSql());
    const { rows } = await this.#database.query(operation, { text }, { usesOneSnapshot: true });
    const [{ id, name, server, history, instance } = {}] = rows;
    const description = `the schema "${this.#schema}" of the database "${String(name)}" at ${this.#address ?? String(server)}`;
    return {
      id: String(id),
      description,
      history: typeof history === 'string' ? history : undefined,
      instance: typeof instance === 'string' ? instance : undefined,
    };
  }

  async #buildSql(): Promise<string> {
    const schema = quoteIdentifier(this.#schema);
    const ifAllowed = async (sql: string): Promise<string> => ((await this.#mayRun(sql)) ? sql : 'null');
    // A standby has no history of its own before it is promoted, so `is_standby` makes the statement fail.
    return `select to_char(made_at at time zone 'UTC', 'YYYYMMDD"T"HH24MISS.US') as id, current_database()::text as name,
      coalesce(host(inet_server_addr()), 'localhost') || ':' || current_setting('port') as server,
      ${await ifAllowed(`${schema}.server_history()`)} as history, pg_is_in_recovery() as is_standby,
      ${await ifAllowed(serverStartSql)}::text as instance
      from (select made_at from ${schema}.schema_step order by version limit 1) first_step`;
  }

  /** Resolves with false if the server rejects an expression, as when the role may not call its function. */
  async #mayRun(sql: string): Promise<boolean> {
    try {
      await this.#database.query(operation, { text: `select ${sql}` }, { usesOneSnapshot: true });
      return true;
    } catch (error) {
      if (isActorError(error) && rejectedCallSqlStates.has(error.details['sqlState'])) return false;
      throw error;
    }
  }
}
