// The table of heartbeat leases. Renewals and revocations are durable, because processes act on them. Neither
// takes effect while the cluster waits after a database failover, which may have lost either.

import type { NodeId } from '@actor/core';

import { forceDurableCommitSql, isNotPausedSql } from '../log/log-statements.ts';
import type { ClusterQuery } from '../log/log-tables.ts';
import { quoteIdentifier } from '../schema/schema.ts';

export interface HeartbeatRow {
  readonly processId: string;
  readonly nodeId: NodeId;
  readonly leaseMs: number;
  /** A number that increases with each heartbeat of the process. */
  readonly beat: number;
  /** The processes that may revoke the lease. */
  readonly witnesses: readonly string[];
}

/** A heartbeat that is known to be stored. */
export interface ConfirmedHeartbeat {
  readonly beat: number;
  readonly floor: number;
}

export interface RenewalResult {
  /** False if the row was or may have been deleted after the confirmed heartbeat. */
  readonly isRenewed: boolean;
  /** The `floor` of the control log, which changes whenever the database may have lost writes. */
  readonly floor: number;
  /** The rows of the other processes. */
  readonly others: readonly HeartbeatRow[];
}

export class HeartbeatTable {
  readonly #query: ClusterQuery;
  readonly #tableName: string;
  /**
   * Selects the head row, unless the database may have lost writes. A server that hides its identity never has
   * an intact head, because a process could not tell that a failover has undone its revocation.
   */
  readonly #intactHeadSql: string;

  constructor(query: ClusterQuery, schema: string) {
    this.#query = query;
    const name = quoteIdentifier(schema);
    this.#tableName = `${name}.cluster_heartbeat`;
    this.#intactHeadSql = `select floor from ${name}.cluster_head
      where cluster = $1 and log = '' and ${isNotPausedSql} and server = (select ${name}.server_history())`;
  }

  /** Adds a row without witnesses, unless the process has a row. */
  async insert({ processId, nodeId, leaseMs }: Omit<HeartbeatRow, 'beat' | 'witnesses'>): Promise<void> {
    const text = `insert into ${this.#tableName} (cluster, process, node_id, lease_ms, beat)
      values ($1, $2, $3, $4, 0) on conflict do nothing`;
    await this.#query('creating the heartbeat lease', text, processId, nodeId, leaseMs);
  }

  /**
   * Records a heartbeat. Returns undefined while the cluster waits after a failover.
   * @param confirmed - The last confirmed heartbeat. A row with an earlier beat comes from a delayed `insert`,
   * and a row under another floor from a failover. Neither may undo a revocation.
   */
  async renew(
    { processId, beat, witnesses }: Pick<HeartbeatRow, 'processId' | 'beat' | 'witnesses'>,
    confirmed: ConfirmedHeartbeat | undefined,
  ): Promise<RenewalResult | undefined> {
    const text = `with head as (${this.#intactHeadSql}), own as (
        update ${this.#tableName} set beat = $3, witnesses = array(select json_array_elements_text($5::text::json))
        where cluster = $1 and process = $2 and beat between $4 and $3
          and exists (select from head where floor = coalesce($6, floor)) and ${forceDurableCommitSql} returning 1
      )
      select exists (select from own) as is_renewed, floor, process, node_id, lease_ms, beat, to_json(witnesses)::text as witnesses
      from head left join ${this.#tableName} on cluster = $1 and process <> $2`;
    const values = [
      processId,
      beat,
      confirmed?.beat ?? 0,
      JSON.stringify(witnesses),
      confirmed?.floor ?? null,
    ];
    const rows = await this.#query('renewing the heartbeat lease', text, ...values);
    const others = rows
      .filter((row) => row['process'] !== null)
      .map((row) => ({
        processId: String(row['process']),
        nodeId: String(row['node_id']),
        leaseMs: Number(row['lease_ms']),
        beat: Number(row['beat']),
        witnesses: JSON.parse(String(row['witnesses'])) as string[],
      }));
    return rows[0] && { isRenewed: rows[0]['is_renewed'] === true, floor: Number(rows[0]['floor']), others };
  }

  /**
   * Deletes a row unless it has a later heartbeat than `beat`. Returns true if it was deleted.
   * @param floor - The floor under which the row was read. A failover since then may have lost a later heartbeat.
   */
  async delete(
    { processId, beat }: Pick<HeartbeatRow, 'processId' | 'beat'>,
    floor?: number,
  ): Promise<boolean> {
    const text = `delete from ${this.#tableName}
      where cluster = $1 and process = $2 and beat <= $3 and exists (${this.#intactHeadSql} and floor = coalesce($4, floor))
        and ${forceDurableCommitSql} returning 1`;
    return (await this.#query('deleting a heartbeat lease', text, processId, beat, floor ?? null)).length > 0;
  }
}
