// Keeps the lease of this node's host. A lease comes from the consensus's lease table if there is one, and
// otherwise from the leader. Either way, it is counted from the moment at which it was requested.

import type { Consensus, Counter, Logger, NodeId, Runtime, Timer } from '@actor/core';
import { type LeaseTable, type Moment, momentOf } from '@actor/core/plugin';
import type { Progress } from '../../primitives/progress.ts';
import type { ClusterSettingsState } from './agreement.ts';
import type { Host } from './host.ts';
import type { LeaseMessage } from './lease-message.ts';
import { Lease } from './lease.ts';
import type { Locks } from './locks.ts';
import { commandRetryMs, encode, type TableCommand } from './table-command.ts';
import type { NodeChannel } from '../remoting/node-channel.ts';

export interface LeaseRenewerOptions {
  readonly host: { readonly nodeId: NodeId };
  readonly consensus: Consensus;
  readonly leaseTable?: Pick<LeaseTable, 'renew' | 'canEndEarly'> | undefined;
  /** The locks of this node. While it has one, the lease table must not end its lease early. */
  readonly locks?: Pick<Locks, 'isAnyGranted' | 'review'> | undefined;
  readonly channel: Pick<NodeChannel<LeaseMessage>, 'send'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly lostLeases?: Counter;
  /** The lease length. It is read on each use, because the cluster can change it. */
  readonly leaseMs: number;
  /** Returns the cluster-wide settings from this node's copy of the shard table. */
  readonly agreement: () => ClusterSettingsState;
  /** Returns the hosts in this node's copy of the shard table. */
  readonly hosts: () => Iterable<Host>;
  /** Delivers a renewal request locally when this node is the leader. */
  readonly sendToSelf: (message: LeaseMessage) => void;
  /** Called when the lease is acquired or lost, and when this node's host id changes. */
  readonly onLeaseChanged: () => void;
}

/** A lease renewal request: when it was sent, and under which version of the cluster-wide settings. */
interface RenewalRequest extends Moment {
  readonly leaseMs: number;
  readonly version: number;
}

const renewalsPerLease = 5;

export class LeaseRenewer {
  readonly #options: LeaseRenewerOptions;
  readonly #onEvicted: () => void;
  readonly #lease: Lease;
  /** The renewal requests that are waiting for a reply, by sequence number. */
  readonly #pendingRenewals = new Map<number, RenewalRequest>();
  #hostId: number | undefined;
  #lastSequence = 0;
  /**
   * The version of the cluster-wide settings at the time this node registered. This node's copy of the
   * settings may still be older, and have a longer `leaseMs` than the leader now waits for. So the node
   * doesn't use a lease that it requested before its copy reached this version.
   *
   * The node still sends renewal requests during that time. If the consensus log was restored from a backup,
   * the copy may never reach this version, and the node's registration may be lost too. The leader's reply to
   * a renewal request is then the only way for the node to learn that it must register again.
   */
  #settingsVersionMin = 0;
  #isConfirmingSettings = false;
  /** The renewal in the lease table that is in flight, and whether the next one has become due meanwhile. */
  #tableRenewal: { isNextDue: boolean } | undefined;
  /** True while the lease table must let this lease run to its expiry, even if the node seems to have crashed. */
  #isFull = false;
  #wasHeld = false;
  #renewalTimer: Timer | undefined;
  #expiryTimer: Timer | undefined;

  /** @param onEvicted - Called when the host has been removed from the shard table. Renewals have stopped by then. */
  constructor(options: LeaseRenewerOptions, onEvicted: () => void) {
    this.#options = options;
    this.#onEvicted = onEvicted;
    this.#lease = new Lease(options.runtime, options.leaseMs);
  }

  /** The host whose lease is being renewed. */
  get hostId(): number | undefined {
    return this.#hostId;
  }

  get remainingMs(): number {
    return this.#lease.remainingMs;
  }

  /** The counts of started and ended renewals. When one is granted, all earlier ones count as ended too. */
  get progress(): Progress {
    return { started: this.#lastSequence, ended: this.#lastSequence - this.#pendingRenewals.size };
  }

  /** Starts to renew the lease of a host that registered under the given version of the settings. */
  start(hostId: number, settingsVersion: number): void {
    this.#hostId = hostId;
    this.#isFull = false;
    this.#settingsVersionMin = settingsVersion;
    this.renew();
  }

  /** Stops renewing, and gives up the lease. */
  stop(): void {
    this.#hostId = undefined;
    this.#renewalTimer?.cancel();
    this.#pendingRenewals.clear();
    this.#lease.drop();
    this.#checkLease();
  }

  /** Requests a renewal now, and schedules the next one. */
  renew(): void {
    const { leaseTable, leaseMs } = this.#options;
    const host = this.#hostId;
    if (host === undefined) return;
    this.#renewIn(Math.min(leaseMs, this.#lease.lengthMs) / renewalsPerLease);
    if (leaseTable === undefined) this.#askLeader(host, this.#recordRequest());
    else if (this.#tableRenewal === undefined) void this.#renewInTable(leaseTable, host);
    else this.#tableRenewal.isNextDue = true;
  }

  /**
   * Returns true if the lease can't end early. Otherwise requests such a lease, and calls `locks.review` once granted.
   */
  requireFullLease(): boolean {
    if (this.#isFull || this.#options.leaseTable?.canEndEarly !== true) return true;
    this.renew();
    return false;
  }

  handleReply({ kind, host, number }: LeaseMessage): void {
    const sent = this.#pendingRenewals.get(number);
    if (sent === undefined || host !== this.#hostId) return;
    if (kind === 'evicted') {
      this.stop();
      return this.#onEvicted();
    }
    for (const older of this.#pendingRenewals.keys())
      if (older <= number) this.#pendingRenewals.delete(older);
    if (sent.version < this.#settingsVersionMin) return;
    // Check for expiry before renewing: the lease may have expired while the machine was suspended and no
    // timer ran.
    this.#checkLease();
    this.#lease.renew(sent);
    this.#checkLease();
    void this.#confirmSettings(host, sent);
  }

  /** Records a new request, and returns its sequence number. */
  #recordRequest(): number {
    const { runtime, leaseMs, agreement } = this.#options;
    const number = (this.#lastSequence += 1);
    this.#pendingRenewals.set(number, { ...momentOf(runtime), leaseMs, version: agreement().version });
    this.#pendingRenewals.delete(number - 2 * renewalsPerLease);
    return number;
  }

  async #renewInTable(table: Pick<LeaseTable, 'renew' | 'canEndEarly'>, host: number): Promise<void> {
    const renewal = (this.#tableRenewal = { isNextDue: false });
    const number = this.#recordRequest();
    // After `leaseMs` was lowered, the row must still cover the longer leases from earlier requests.
    const lengths = [...this.#pendingRenewals.values()].map(({ leaseMs }) => leaseMs);
    const mayEndEarly = table.canEndEarly === true && this.#options.locks?.isAnyGranted !== true;
    if (mayEndEarly) this.#isFull = false;
    const result = await table.renew(host, Math.max(this.#lease.remainingMs, ...lengths), mayEndEarly);
    this.#tableRenewal = undefined;
    const isRegistered = [...this.#options.hosts()].some(({ id }) => id === host);
    if (!isRegistered) this.handleReply({ kind: 'evicted', host, number });
    else if (result === 'renewed') this.handleReply({ kind: 'granted', host, number });
    // The leader gets the request even if no grant is needed, because it gives shards only to hosts that it hears from.
    const isRenewed = host === this.#hostId && result !== 'failed';
    if (isRenewed) this.#askLeader(host, number);
    if (isRenewed && table.canEndEarly === true && !mayEndEarly && !this.#isFull) {
      this.#isFull = true;
      this.#options.locks?.review();
    }
    if (renewal.isNextDue) this.renew();
    else if (result === 'failed') this.#renewIn(commandRetryMs);
  }

  #askLeader(host: number, number: number): void {
    const { consensus, channel, sendToSelf } = this.#options;
    const leader = consensus.leader();
    const message = { kind: 'renew', host, number } as const;
    if (leader === this.#options.host.nodeId) sendToSelf(message);
    else if (leader !== undefined) channel.send(leader, message);
  }

  #renewIn(delayMs: number): void {
    this.#renewalTimer?.cancel();
    if (this.#hostId !== undefined)
      this.#renewalTimer = this.#options.runtime.after(delayMs, () => this.renew());
  }

  /**
   * Confirms to the shard table that this node no longer relies on a lease under older settings. A failure is
   * retried at the next renewal.
   */
  async #confirmSettings(host: number, { version, leaseMs }: RenewalRequest): Promise<void> {
    const { consensus, agreement, logger } = this.#options;
    if (this.#isConfirmingSettings || version !== agreement().version || !agreement().behind.includes(host))
      return;
    this.#isConfirmingSettings = true;
    try {
      const command = { do: 'adopt', since: 3, host, version } satisfies TableCommand;
      await consensus.propose(encode(command), { timeoutMs: leaseMs });
    } catch (error) {
      logger.debug({ err: error }, 'failed to confirm that this node has adopted the cluster-wide settings');
    } finally {
      this.#isConfirmingSettings = false;
    }
  }

  /** Notifies the listener if the lease was acquired or lost, and schedules the next check. */
  #checkLease(): void {
    const { runtime, logger, onLeaseChanged } = this.#options;
    const { remainingMs, lengthMs } = this.#lease;
    const isHeld = remainingMs > 0;
    this.#expiryTimer?.cancel();
    if (isHeld) this.#expiryTimer = runtime.after(remainingMs, () => this.#checkLease());
    if (isHeld === this.#wasHeld) return;
    this.#wasHeld = isHeld;
    if (!isHeld && this.#hostId !== undefined) {
      this.#options.lostLeases?.add(1);
      logger.warn(
        { leaseMs: lengthMs },
        "this node's lease has expired, so its entities stop and its locks abort; if its event loop was blocked, raise leaseMs",
      );
    }
    onLeaseChanged();
  }
}
