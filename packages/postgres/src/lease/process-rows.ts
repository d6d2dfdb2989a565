// The statements of `fastFailover`. A renewal can record its process and its database session in the lease
// row. The record includes the row's renewal counter (`beat`), so any later renewal without a record
// invalidates it.

import type { NodeAddress, NodeId } from '@actor/core';

import { encodeArray } from '../connection/array-parameters.ts';
import { leaseTableMark } from '../log/leader-table.ts';
import { intactHeadSql, timestampAsTextSql } from '../log/log-statements.ts';
import type { ClusterQuery } from '../log/log-tables.ts';
import { quoteIdentifier } from '../schema/schema.ts';

/** What a process records about itself. */
export interface LeaseProcess {
  readonly nodeId: NodeId;
  /** The key under which the process runs for leader. */
  readonly key: string;
  /** The formatted address on which the process listens. */
  readonly address: string;
}

/** An open lease whose last renewal has recorded its process. */
export interface RecordedLease extends Omit<LeaseProcess, 'key'> {
  readonly host: number;
  readonly beat: number;
  /** True if the session of that renewal has ended, and the server has run since. */
  readonly hasSessionEnded: boolean;
  /** The last heartbeat in the node's member row, as an opaque string. */
  readonly seenAt: string;
}

const microsecondsSql = (time: string): string => `(extract(epoch from ${time}) * 1000000)::bigint`;
const serverStartSql = microsecondsSql('pg_postmaster_start_time()');

/**
 * Returns a SQL expression that describes the process and the database session which renew a lease. The
 * arguments are the statement's placeholders. The expression is null unless it runs in the session
 * `loginPid`, because a pooler's session doesn't show whether its client is alive.
 */
export const processRecordSql = (process: string, beat: string, loginPid: string): string => `
  case when pg_backend_pid() = ${loginPid}::integer then ${process}::jsonb || jsonb_build_object('beat', ${beat}::bigint,
    'pid', pg_backend_pid(), 'server', ${serverStartSql}, 'at', ${microsecondsSql('clock_timestamp()')}) end`;

const isRecordedSql = `not is_closed and beat = (process->>'beat')::bigint`;

/**
 * The SQL condition that the recorded session has ended while the server kept running. A session whose id was
 * reused counts as alive. Some session from before the renewal must still exist: when one session crashes,
 * the server ends all the others without changing its start time.
 */
const hasSessionEndedSql = `(process->>'server')::bigint = ${serverStartSql}
  and not exists (select from pg_stat_activity where pid = (process->>'pid')::integer)
  and exists (select from pg_stat_activity where ${microsecondsSql('backend_start')} < (process->>'at')::bigint)`;

export class ProcessRows {
  readonly #query: ClusterQuery;
  readonly #queryWithPid: ClusterQuery;
  readonly #schema: string;
  readonly #intactHeadSql: string;

  /** @param queryWithPid - Passes the process id of the connection's login as the last parameter. */
  constructor(query: ClusterQuery, queryWithPid: ClusterQuery, schema: string) {
    this.#query = query;
    this.#queryWithPid = queryWithPid;
    this.#schema = quoteIdentifier(schema);
    this.#intactHeadSql = intactHeadSql(schema);
  }

  /**
   * Returns whether the connection leads directly to the server.
   * @throws {@link ActorError} if the server lacks something that these statements use.
   */
  async isDirect(): Promise<boolean> {
    const text = `select pg_backend_pid() = $2::integer as is_direct, ${serverStartSql},
      exists (select from ${this.#schema}.cluster_lease where cluster = $1 and ${hasSessionEndedSql})`;
    const [row] = await this.#queryWithPid('checking the support for fastFailover', text);
    return row?.['is_direct'] === true;
  }

  /**
   * Clears the records of earlier processes with this node id and address. This process now has the port and
   * the member row, so neither shows whether an earlier one is alive. Call it before the first renewal and
   * heartbeat.
   */
  async withdrawPredecessors(nodeId: NodeId, address: string): Promise<void> {
    const text = `update ${this.#schema}.cluster_lease set process = null
      where cluster = $1 and process->>'nodeId' = $2 and process->>'address' = $3`;
    await this.#query("withdrawing the records of this node's earlier processes", text, nodeId, address);
  }

  /**
   * Returns the recorded leases of the processes at these addresses, except those of nodes that have left.
   */
  async list(addresses: readonly string[]): Promise<readonly RecordedLease[]> {
    const text = `select lease.host, beat, node_id, process->>'address' as address, ${hasSessionEndedSql} as has_ended,
        ${timestampAsTextSql('seen_at')} as seen_at
      from ${this.#schema}.cluster_lease lease join ${this.#schema}.cluster_member using (cluster)
      where cluster = $1 and node_id = process->>'nodeId' and ${isRecordedSql} and process->>'address' = any ($2::text[])`;
    const rows = await this.#query('looking for ended sessions', text, encodeArray('text', addresses));
    return rows.map((row) => ({
      host: Number(row['host']),
      beat: Number(row['beat']),
      nodeId: String(row['node_id']),
      address: String(row['address']),
      hasSessionEnded: row['has_ended'] === true,
      seenAt: String(row['seen_at']),
    }));
  }

  /**
   * Ends the lease, the leadership and the membership of a process, unless it has renewed since `list`. A
   * lease of 0 ms counts as expired. A successor with the same node id has another key, and
   * its heartbeat changes the member row, so it loses neither. Returns true if this call has ended the lease.
   */
  async end({ host, beat, seenAt }: RecordedLease, at: NodeAddress): Promise<boolean> {
    const ifLeading = (column: string, value: string): string =>
      `${column} = case when leader_key = process->>'key' then ${value} else ${column} end`;
    const text = `with ended as (
        update ${this.#schema}.cluster_lease set is_closed = true, lease_ms = 0
        where cluster = $1 and host = $2 and beat = $3 and ${isRecordedSql} and ${hasSessionEndedSql}
          and exists (${this.#intactHeadSql}) returning process
      ), head as (
        update ${this.#schema}.cluster_head set members = members + 1, ${ifLeading('leader', 'null')},
          ${ifLeading('leader_key', `'${leaseTableMark}'`)}, ${ifLeading('leader_until', 'to_timestamp(0)')}
        from ended where cluster = $1 and log = '' returning process
      ), member as (
        delete from ${this.#schema}.cluster_member using head
        where cluster = $1 and node_id = process->>'nodeId' and ${timestampAsTextSql('seen_at')} = $4 and not is_barred
          and host = $5 and port = $6
      ) select from head`;
    return (
      (await this.#query('ending the lease of a crashed node', text, host, beat, seenAt, at.host, at.port))
        .length > 0
    );
  }
}
