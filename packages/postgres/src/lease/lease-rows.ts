// The statements on the table of leases. Renewing and closing are durable, because nodes act on them. Neither
// takes effect after a database failover until the logs resume, because the failover may have lost either.

import { isActorError, type NodeId } from '@actor/core';

import { encodeArray } from '../connection/array-parameters.ts';
import { intactHeadSql, timestampAsTextSql } from '../log/log-statements.ts';
import type { ClusterQuery } from '../log/log-tables.ts';
import { serverStartMark } from '../schema/schema-server-start.ts';
import { quoteIdentifier } from '../schema/schema.ts';
import { type LeaseProcess, processRecordSql } from './process-rows.ts';

export interface LeaseRow {
  readonly host: number;
  /** A number that increases with each renewal. It is 0 in a row that was closed before its first renewal. */
  readonly beat: number;
  readonly leaseMs: number;
}

export interface RenewalRequest extends LeaseRow {
  /** The highest log index that the node has seen. If the log ends before it, the database has lost writes. */
  readonly knownIndex: number;
  /** The key under which this process runs for leader. */
  readonly key: string;
  /** The nodes that this node hears. If the active leader is another process and not among them, the row is not renewed. */
  readonly heard: readonly NodeId[];
  /** The term in which this process leads, if it does. The statement then renews the leader lease too. */
  readonly term: number | undefined;
  readonly leadsForMs: number;
  /** If set, the row records this process, which allows other nodes to end the lease early. */
  readonly process?: LeaseProcess | undefined;
}

/** The state of the control log just before a renewal, and the effects of that renewal. */
export interface RenewalResult {
  readonly term: number;
  readonly leaderKey: string | undefined;
  readonly hearsLeader: boolean;
  readonly isLeadershipRenewed: boolean;
  /** When the row was created, as an opaque string. Undefined if the row was not renewed. */
  readonly createdAt: string | undefined;
}

export interface LeaseSupport {
  /** Whether the role may use the table. */
  readonly hasTable: boolean;
  readonly detectsFailover: boolean;
  /** The functions that would identify the server better, but that it rejects. */
  readonly hiddenFunctions: readonly string[];
}

/** The functions that identify a server, each with its arguments. */
const identifyingFunctions = {
  pg_control_system: '',
  pg_current_wal_lsn: '',
  pg_walfile_name: "'0/1'",
  pg_postmaster_start_time: '',
};

export class LeaseRows {
  readonly #query: ClusterQuery;
  readonly #urgentQuery: ClusterQuery;
  readonly #urgentQueryWithPid: ClusterQuery;
  readonly #schema: string;
  readonly #intactHeadSql: string;

  /** @param urgentQueryWithPid - Passes the process id of the connection's login as the last parameter. */
  constructor(
    query: ClusterQuery,
    urgentQuery: ClusterQuery,
    urgentQueryWithPid: ClusterQuery,
    schema: string,
  ) {
    this.#query = query;
    this.#urgentQuery = urgentQuery;
    this.#urgentQueryWithPid = urgentQueryWithPid;
    this.#schema = quoteIdentifier(schema);
    this.#intactHeadSql = intactHeadSql(schema);
  }

  async checkSupport(): Promise<LeaseSupport> {
    // The log doesn't name its server if it was created before the role could identify one.
    const identify = `update ${this.#schema}.cluster_head set server = ${this.#schema}.server_history()
      where cluster = $1 and server is null and ${this.#schema}.server_history() is not null`;
    await this.#query('identifying the server', identify);
    const text = `select server is not null and ${this.#schema}.server_history() is not null as detects_failover,
        ${this.#schema}.server_history() not like '${serverStartMark}%' as hides_nothing,
        (select bool_and(has_table_privilege(to_regclass($2), privilege))
          from unnest('{select,insert,update,delete}'::text[]) privilege) as has_table
      from ${this.#schema}.cluster_head where cluster = $1 and log = ''`;
    const [row] = await this.#query('checking the table of leases', text, `${this.#schema}.cluster_lease`);
    return {
      hasTable: row?.['has_table'] === true,
      detectsFailover: row?.['detects_failover'] === true,
      hiddenFunctions: row?.['hides_nothing'] === true ? [] : await this.#findHiddenFunctions(),
    };
  }

  async #findHiddenFunctions(): Promise<readonly string[]> {
    const hidden: string[] = [];
    for (const [name, values] of Object.entries(identifyingFunctions))
      await this.#query(`calling ${name}()`, `select $1::text, ${name}(${values})::text`).catch(
        (error: unknown) => {
          if (isActorError(error, 'ACTOR_STORAGE_UNAVAILABLE')) throw error;
          hidden.push(`${name}()`);
        },
      );
    return hidden;
  }

  /**
   * Creates or renews a row. A closed row, a statement that arrives after a later one, and a host from before
   * a database failover have no effect. Returns undefined if the database may have lost writes.
   */
  async renew(request: RenewalRequest): Promise<RenewalResult | undefined> {
    const { process } = request;
    const [column, value, change] =
      process === undefined
        ? ['', '', '']
        : [', process', `, ${processRecordSql('$10', '$3', '$11')}`, ', process = excluded.process'];
    const text = `with head as (
        select *, leader is null or leader_until <= clock_timestamp() or leader_key = $7 or leader = any ($6::text[]) as hears_leader
        from (${this.#intactHeadSql} and last_index >= $5) intact
      ), own as (
        insert into ${this.#schema}.cluster_lease as lease (cluster, host, beat, lease_ms${column})
        select $1, $2, $3, $4${value} from head where floor <= $2 and hears_leader
        on conflict (cluster, host) do update set beat = $3, lease_ms = $4${change} where lease.beat < $3 and not lease.is_closed
        returning ${timestampAsTextSql('created_at')} as created_at
      ), leadership as (
        update ${this.#schema}.cluster_head set leader_until = clock_timestamp() + $9 * interval '1 ms'
        where cluster = $1 and log = '' and leader_key = $7 and term = $8 returning 1
      )
      select term, leader_key, hears_leader, (select created_at from own), exists (select from leadership) as leads from head`;
    const { host, beat, leaseMs, knownIndex, heard, key, term = null, leadsForMs } = request;
    const values = [host, beat, leaseMs, knownIndex, encodeArray('text', heard), key, term, leadsForMs];
    const [row] = await (process === undefined
      ? this.#urgentQuery('renewing the lease', text, ...values)
      : this.#urgentQueryWithPid('renewing the lease', text, ...values, JSON.stringify(process)));
    if (row === undefined) return undefined;
    return {
      term: Number(row['term']),
      leaderKey: (row['leader_key'] as string | null) ?? undefined,
      hearsLeader: row['hears_leader'] === true,
      isLeadershipRenewed: row['leads'] === true,
      createdAt: (row['created_at'] as string | null) ?? undefined,
    };
  }

  /** Returns the row of the given host, or else all rows. */
  async list(host?: number): Promise<readonly LeaseRow[]> {
    const all = `select host, beat, lease_ms from ${this.#schema}.cluster_lease where cluster = $1`;
    const [text, values] = host === undefined ? [all, []] : [`${all} and host = $2`, [host]];
    return (await this.#query('reading the leases', text, ...values)).map((row) => ({
      host: Number(row['host']),
      beat: Number(row['beat']),
      leaseMs: Number(row['lease_ms']),
    }));
  }

  /** Closes a row if it still has the given beat, or creates a closed row if there is none. Returns true if it did. */
  async close(host: number, beat: number): Promise<boolean> {
    const text = `insert into ${this.#schema}.cluster_lease as lease (cluster, host, beat, lease_ms, is_closed)
      select $1, $2, 0, 0, true from (${this.#intactHeadSql}) head
      on conflict (cluster, host) do update set is_closed = true where lease.beat = $3 returning 1`;
    return (await this.#query('closing a lease', text, host, beat)).length > 0;
  }

  async delete(hosts: readonly number[]): Promise<void> {
    const text = `delete from ${this.#schema}.cluster_lease where cluster = $1 and host = any ($2::bigint[])`;
    await this.#query('deleting the leases of former nodes', text, encodeArray('bigint', hosts));
  }
}
