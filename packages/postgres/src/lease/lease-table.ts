// Implements `LeaseTable` on the table `cluster_lease`. The protocol is described in
// docs/internals/ownership.md, and modelled in tools/model/lease.pml.
//
// A process decides once whether it uses the table. It can't if its role lacks the privileges, or if the server hides
// its identity. It then has no row, the leader grants its lease, and while it leads, every node needs a grant from it.

import { isActorError } from '@actor/core';
import { type LeaseRenewal, type LeaseTable, momentOf, type PluginContext } from '@actor/core/plugin';

import type { ClusterStore } from '../log/cluster-tables.ts';
import type { HeartbeatTiming } from '../log/heartbeat-timing.ts';
import { leaseTableMark } from '../log/leader-table.ts';
import type { Leadership } from '../log/leadership.ts';
import type { Members } from '../log/members.ts';
import type { PeerNotifier } from '../log/peer-notifier.ts';
import type { Replica } from '../log/replica.ts';
import type { FastFailover } from './fast-failover.ts';
import type { RenewalResult } from './lease-rows.ts';
import { LeaseWatch } from './lease-watch.ts';

export interface PostgresLeaseTableOptions extends Pick<PluginContext, 'runtime' | 'logger'> {
  readonly rows: ClusterStore['leases'];
  /** The replica of the control log. */
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly members: Pick<Members, 'isBarred' | 'mayLead'>;
  readonly notifier: Pick<PeerNotifier, 'heardNodes' | 'steadyLeaderHost'>;
  readonly heartbeatTiming: Pick<HeartbeatTiming, 'leadsForMs' | 'busyTimeoutMs'>;
  readonly fastFailover?: FastFailover | undefined;
}

export class PostgresLeaseTable implements LeaseTable {
  readonly #options: PostgresLeaseTableOptions;
  readonly #watch: LeaseWatch;
  /** Whether this process uses the table. Undefined until it has reached the database. */
  #isUsed: boolean | undefined;
  #lastBeat = 0;
  /** The host whose row this node has last tried to renew, or 0. */
  #host = 0;
  /** The last successful renewal, if its leader used the table. */
  #lastRenewal: RenewalResult | undefined;
  #formerHosts: readonly number[] = [];
  #firstRenewalAtMs: number | undefined;
  #hasWarned = false;
  #onEndedEarly: (() => void) | undefined;

  constructor(options: PostgresLeaseTableOptions) {
    this.#options = options;
    this.#watch = new LeaseWatch(options.runtime);
  }

  get canEndEarly(): boolean {
    return this.#options.fastFailover?.isActive === true;
  }

  onEndedEarly(listener: () => void): void {
    this.#onEndedEarly = listener;
  }

  /** This node's host, or 0 if it has none. Undefined if any lease is overdue, so that all nodes must watch the rows. */
  get steadyHost(): number | undefined {
    return this.#watch.isAnyOverdue ? undefined : this.#host;
  }

  /**
   * Reads the rows. A follower in a steady cluster reads only the leader's, because the leader watches the others.
   * This must succeed once before this node runs for leader.
   */
  async sync(): Promise<void> {
    const { rows, notifier } = this.#options;
    this.#isUsed ??= await this.#decideUse();
    if (!this.#isUsed) return;
    if (this.#formerHosts.length > 0) await rows.delete(this.#formerHosts);
    this.#watch.update(await rows.list(notifier.steadyLeaderHost));
    this.#formerHosts = [];
    if (this.#watch.hasEndedLease) this.#onEndedEarly?.();
  }

  async renew(host: number, leaseMs: number, mayEndEarly = false): Promise<LeaseRenewal> {
    if (this.#isUsed === undefined || this.#options.members.isBarred) return 'failed';
    if (!this.#isUsed) return 'needs-grant';
    const nowMs = this.#options.runtime.monotonicMs();
    this.#host = host;
    this.#firstRenewalAtMs ??= nowMs;
    // A new node often reaches the database before it has connected to the leader.
    const mayBeConnecting = nowMs - this.#firstRenewalAtMs < this.#options.heartbeatTiming.busyTimeoutMs;
    try {
      const result = await this.#renewRow(host, leaseMs, mayEndEarly && this.canEndEarly);
      if (result?.hearsLeader === false && !mayBeConnecting)
        this.#warnOnce({}, "this node can't reach the leader, so it doesn't renew its lease");
      if (result?.createdAt === undefined) return 'failed';
      const needsGrant = result.leaderKey?.startsWith(leaseTableMark) !== true;
      // The read must start after the renewal, because an eviction may have been committed while that ran.
      if (!needsGrant && !this.#rulesOutEviction(result)) await this.#options.replica.refresh();
      this.#lastRenewal = needsGrant ? undefined : result;
      this.#hasWarned = false;
      return needsGrant ? 'needs-grant' : 'renewed';
    } catch (error) {
      // The heartbeat reports a database that is only unavailable.
      if (!isActorError(error) || !error.retryable)
        this.#warnOnce({ err: error }, "failed to renew this node's lease");
      return 'failed';
    }
  }

  expiresInMs(host: number): number | undefined {
    return this.#watch.expiresInMs(host);
  }

  async close(host: number): Promise<boolean> {
    if (this.#isUsed === false) return true;
    return this.#options.rows.close(host, this.#watch.beatOf(host)).catch(() => false);
  }

  retainOnly(hosts: Pick<ReadonlySet<number>, 'has'>): void {
    const { isReadable, appliedIndex } = this.#options.replica;
    // A host with a higher id has registered in an entry that this node hasn't applied yet.
    if (isReadable)
      this.#formerHosts = this.#watch.hosts.filter((id) => id <= appliedIndex && !hosts.has(id));
  }

  async #decideUse(): Promise<boolean> {
    const { rows, logger, leadership } = this.#options;
    const { hasTable, detectsFailover, hiddenFunctions } = await rows.checkSupport();
    if (hasTable && detectsFailover) {
      await this.#options.fastFailover?.start();
      if (hiddenFunctions.length > 0)
        logger.warn(
          {},
          `PostgreSQL rejects ${hiddenFunctions.join(' and ')}, so each restart of the database counts as a failover, and pauses all entities for 1.2 times leaseMs`,
        );
      leadership.markKey(leaseTableMark);
      return true;
    }
    const remedy = hasTable
      ? `let the schema's owner call ${hiddenFunctions.join(' or ')}`
      : "grant this node's role access to the table cluster_lease";
    logger.warn(
      {},
      `the leader has to renew this node's lease, which fails sooner if event loops are busy; ${remedy}, and restart the node`,
    );
    return false;
  }

  /** Renews the row, and with it the leader lease, for which the heartbeat of a busy node is too slow. */
  async #renewRow(host: number, leaseMs: number, mayEndEarly: boolean): Promise<RenewalResult | undefined> {
    const { rows, replica, leadership, members, notifier, heartbeatTiming, runtime } = this.#options;
    const { leadsForMs } = heartbeatTiming;
    const sent = momentOf(runtime);
    const result = await rows.renew({
      host,
      leaseMs,
      beat: (this.#lastBeat += 1),
      knownIndex: replica.highestSeenIndex,
      key: leadership.key,
      heard: notifier.heardNodes,
      term: members.mayLead ? leadership.renewableTerm : undefined,
      leadsForMs,
      process: mayEndEarly ? this.#options.fastFailover?.describeProcess(leadership.key) : undefined,
    });
    if (result?.isLeadershipRenewed === true) leadership.extend(result.term, { ...sent, leadsForMs });
    return result;
  }

  /**
   * Returns true if the host can't have been evicted since its last renewal, so that the log needn't be read. That
   * is so if the same row is still open, and there was no term in between whose leader might not have closed it.
   */
  #rulesOutEviction({ term, createdAt }: RenewalResult): boolean {
    const last = this.#lastRenewal;
    return last !== undefined && createdAt === last.createdAt && term <= last.term + 1;
  }

  #warnOnce(fields: Readonly<Record<string, unknown>>, message: string): void {
    if (!this.#hasWarned) this.#options.logger.warn(fields, message);
    this.#hasWarned = true;
  }
}
