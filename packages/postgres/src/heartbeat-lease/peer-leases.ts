// This process's role as a witness: it follows the heartbeat leases of the other processes, extends them on
// request, and revokes those that have expired.

import type { NodeId } from '@actor/core';
import { clockDriftMax, type PluginContext } from '@actor/core/plugin';

import type { ClusterStore } from '../log/cluster-tables.ts';
import { graceAfterDisconnectMs, graceMs } from './grace-timing.ts';
import type { HeartbeatRow, RenewalResult } from './heartbeat-table.ts';

export interface PeerLeasesOptions extends Pick<PluginContext, 'runtime' | 'logger'> {
  readonly processId: string;
  readonly table: Pick<ClusterStore['heartbeats'], 'delete'>;
  readonly isConnected: (nodeId: NodeId) => boolean;
}

interface PeerLease {
  readonly row: HeartbeatRow;
  /** The time on the local monotonic clock by which the lease has certainly expired. */
  expiredAtMs: number;
  /** The time until which the process may only be stalled, so that its expired lease is not revoked. */
  graceUntilMs: number;
  /**
   * Whether this process saw the heartbeat arrive. Any other row may have been rolled back by a failover, and
   * list witnesses that its process has dropped since.
   */
  readonly isCurrent: boolean;
}

const revocationRetryMs = 1_000;
/** How long the row of an expired lease is kept if no leader revokes it, as after a crash of all nodes. */
const expiredRowRetentionMs = 60_000;
const revokedBeatsMax = 1_000;

export class PeerLeases {
  readonly #options: PeerLeasesOptions;
  #leases = new Map<string, PeerLease>();
  /** The floor under which the rows were read. */
  #floor: number | undefined;
  /**
   * The beat at which this process last tried to revoke each lease. Delayed statements can recreate a deleted
   * row and advance it to an earlier beat, which must not count as a heartbeat.
   */
  readonly #revokedBeats = new Map<string, number>();

  constructor(options: PeerLeasesOptions) {
    this.#options = options;
  }

  /** The rows of the processes that are known to be running. */
  get running(): readonly HeartbeatRow[] {
    const nowMs = this.#options.runtime.monotonicMs();
    return [...this.#leases.values()]
      .filter((lease) => this.#isExtendable(lease) && lease.expiredAtMs > nowMs)
      .map(({ row }) => row);
  }

  /** Records the rows that were just read, and deletes those that expired long ago. */
  update({ others: rows, floor }: RenewalResult): void {
    if (floor !== this.#floor) this.#leases.clear();
    this.#floor = floor;
    const before = this.#leases;
    this.#leases = new Map(
      rows.map((row) => [row.processId, this.#leaseAfter(row, before.get(row.processId))]),
    );
    const oldestMs = this.#options.runtime.monotonicMs() - expiredRowRetentionMs;
    // Delete one row at a time, so that the next heartbeat doesn't wait long for the connection.
    const abandoned = [...this.#leases.values()].find(({ expiredAtMs }) => expiredAtMs < oldestMs);
    if (abandoned !== undefined) void this.#deleteRow(abandoned);
  }

  /** Promises not to revoke the lease for another lease duration. Returns false if it is too late for that. */
  extend(processId: string): boolean {
    const lease = this.#leases.get(processId);
    if (lease === undefined || !this.#isExtendable(lease)) return false;
    Object.assign(lease, this.#deadlinesFromNow(lease.row));
    return true;
  }

  recordDisconnect(nodeId: NodeId): void {
    const untilMs = this.#certainlyAfter(graceAfterDisconnectMs);
    for (const lease of this.#leases.values())
      if (lease.row.nodeId === nodeId) lease.graceUntilMs = Math.min(lease.graceUntilMs, untilMs);
  }

  revocableInMs(processId: string): number {
    const lease = this.#leases.get(processId);
    if (lease?.isCurrent !== true || !lease.row.witnesses.includes(this.#options.processId)) return Infinity;
    return Math.max(0, Math.max(lease.expiredAtMs, lease.graceUntilMs) - this.#options.runtime.monotonicMs());
  }

  async revoke(processId: string): Promise<boolean> {
    const lease = this.#leases.get(processId);
    if (lease === undefined || this.revocableInMs(processId) > 0) return false;
    return this.#deleteRow(lease);
  }

  #leaseAfter(row: HeartbeatRow, known: PeerLease | undefined): PeerLease {
    if (known?.row.beat === row.beat) return known;
    const isCurrent = known !== undefined && row.beat > known.row.beat && !this.#hasTriedToRevoke(row);
    return { row, isCurrent, ...this.#deadlinesFromNow(row) };
  }

  #isExtendable({ row, isCurrent }: PeerLease): boolean {
    return isCurrent && !this.#hasTriedToRevoke(row);
  }

  #hasTriedToRevoke({ processId, beat }: HeartbeatRow): boolean {
    return beat <= (this.#revokedBeats.get(processId) ?? 0);
  }

  #deadlinesFromNow({ nodeId, leaseMs }: HeartbeatRow): Pick<PeerLease, 'expiredAtMs' | 'graceUntilMs'> {
    return {
      expiredAtMs: this.#certainlyAfter(leaseMs),
      graceUntilMs: this.#certainlyAfter(this.#options.isConnected(nodeId) ? leaseMs + graceMs : 0),
    };
  }

  /** Returns the local time at which `ms` will have passed on every clock. */
  #certainlyAfter(ms: number): number {
    return this.#options.runtime.monotonicMs() + ms * (1 + clockDriftMax);
  }

  async #deleteRow(lease: PeerLease): Promise<boolean> {
    const { runtime, table, logger } = this.#options;
    const { processId, beat } = lease.row;
    if (!this.#hasTriedToRevoke(lease.row)) this.#revokedBeats.set(processId, beat);
    const [oldestId = ''] = this.#revokedBeats.keys();
    if (this.#revokedBeats.size > revokedBeatsMax) this.#revokedBeats.delete(oldestId);
    lease.expiredAtMs = runtime.monotonicMs() + revocationRetryMs;
    try {
      return await table.delete(lease.row, this.#floor);
    } catch (error) {
      logger.debug({ err: error, peer: lease.row.nodeId }, 'failed to revoke a heartbeat lease');
      return false;
    }
  }
}
