// Leader election through a lease that is stored in the head row of the control log. The lease expires by the
// database's clock, or when a node has seen no renewal for the full lease duration.
//
// A term never has two leaders, but a new leader may be elected while the old one still believes that it leads.
// That is safe: a leader's commands count only in its term, and it reads the log before it grants a lease.

import type { NodeId } from '@actor/core';

import { quoteIdentifier } from '../schema/schema.ts';
import {
  forceDurableCommitSql,
  isNotPausedSql,
  isSameServerSql,
  timestampAsTextSql,
} from './log-statements.ts';
import type { ClusterQuery } from './log-tables.ts';

/**
 * Starts the key of a process that closes a host's row in `cluster_lease` before it evicts the host. The mark
 * stays when such a leader resigns, because leases in the table remain valid.
 */
export const leaseTableMark = 'rows-';

export interface Candidate {
  readonly nodeId: NodeId;
  /** A random key that distinguishes this process from another with the same node id. */
  readonly key: string;
  readonly leadsForMs: number;
}

export class LeaderTable {
  readonly #query: ClusterQuery;
  readonly #updateHeadSql: string;
  readonly #isSameServerSql: string;

  constructor(query: ClusterQuery, schema: string) {
    this.#query = query;
    this.#isSameServerSql = isSameServerSql(schema);
    this.#updateHeadSql = `update ${quoteIdentifier(schema)}.cluster_head set`;
  }

  /**
   * Tries to become the leader. Returns the new term, or undefined if another node leads. A retry after a
   * lost response starts another term.
   * @param expiredLease - The `leaderUntil` value of a lease that this node has seen unchanged for its full
   * duration.
   */
  async campaign({ nodeId, key, leadsForMs }: Candidate, expiredLease = ''): Promise<number | undefined> {
    const text = `${this.#updateHeadSql} term = term + 1, leader = $2, leader_key = $3, leader_until = clock_timestamp() + $4 * interval '1 ms'
      where cluster = $1 and log = '' and (leader_until <= clock_timestamp() or leader_key = $3 or ${timestampAsTextSql('leader_until')} = $5)
        and ${isNotPausedSql} and ${this.#isSameServerSql} and ${forceDurableCommitSql} returning term`;
    const [row] = await this.#query('running for leader', text, nodeId, key, leadsForMs, expiredLease);
    return row && Number(row['term']);
  }

  /** Renews the leader lease. Returns false if the candidate no longer leads. */
  async renew({ key, leadsForMs }: Candidate, term: number): Promise<boolean> {
    const text = `${this.#updateHeadSql} leader_until = clock_timestamp() + $4 * interval '1 ms'
      where cluster = $1 and log = '' and leader_key = $2 and term = $3 returning 1`;
    return (await this.#query('renewing the leader lease', text, key, term, leadsForMs)).length > 0;
  }

  /**
   * Releases the leader lease, so that the next leader need not wait for it to expire. The statement applies
   * only to the given term. If it is delayed until this node has been elected again, it therefore doesn't end
   * the new term.
   */
  async resign({ key }: Candidate, term: number): Promise<void> {
    const text = `${this.#updateHeadSql} leader = null, leader_key = substring(leader_key from '^${leaseTableMark}'), leader_until = to_timestamp(0)
      where cluster = $1 and log = '' and leader_key = $2 and term = $3`;
    await this.#query('releasing the leader lease', text, key, term);
  }
}
