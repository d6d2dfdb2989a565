// Tracks which node is the leader, as seen from this node. A leader counts its lease from the moment before
// it requested the lease, so it always steps down before the database lets another node take over.

import {
  type ConsensusEvent,
  type ConsensusStatus,
  type Feed,
  type FeedOptions,
  FeedSource,
  type NodeId,
  type Timer,
} from '@actor/core';
import { clockDriftMax, type Moment, msSince, type PluginContext } from '@actor/core/plugin';

import { UnchangedValueTimer } from './unchanged-value-timer.ts';
import type { LogHead } from './head.ts';
import type { HeartbeatTiming } from './heartbeat-timing.ts';

export interface LeadershipOptions extends Pick<PluginContext, 'runtime' | 'timing' | 'nodeId'> {
  /** A random key that distinguishes this process from another with the same node id. */
  readonly key: string;
  readonly heartbeatTiming: Pick<HeartbeatTiming, 'leaderExpiryMs'>;
  /** Called when the lease of another leader has expired, so that this node can run for leader. */
  readonly onLeaderExpired: () => void;
}

/** The time at which this node requested the leader lease, and the requested duration. */
export interface LeaseRequest extends Moment {
  readonly leadsForMs: number;
}

interface Leader {
  readonly nodeId: NodeId;
  readonly term: number;
  /** This node's lease request, or undefined if another node leads. */
  readonly since?: LeaseRequest;
}

export class Leadership {
  readonly #options: LeadershipOptions;
  readonly #eventFeed = new FeedSource<ConsensusEvent>();
  readonly #leaderSilenceTimer: UnchangedValueTimer;
  #expiredLease: string | undefined;
  #leader: Leader | undefined;
  #term = 0;
  /** The term of a leader that is known to be dead. */
  #deadLeaderTerm: number | undefined;
  #isStopped = false;
  /** The timer that fires when the current leader's lease expires. */
  #leaseTimer: Timer | undefined;
  /** The timer that reports a lost quorum. It runs while there is no leader. */
  #quorumLossTimer: Timer | undefined;
  #isQuorumLost = false;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#leaderSilenceTimer = new UnchangedValueTimer(options.runtime);
  }

  get status(): ConsensusStatus {
    if (this.#isStopped) return 'stopped';
    return this.ownTerm === undefined ? 'follower' : 'leader';
  }

  get leader(): NodeId | undefined {
    return this.#leader?.since !== undefined && this.ownTerm === undefined ? undefined : this.#leader?.nodeId;
  }

  /** The highest term that this node has seen. */
  get term(): number {
    return this.#term;
  }

  /** The term in which this node leads, or undefined if it is not the leader. */
  get ownTerm(): number | undefined {
    const { since, term } = this.#leader ?? {};
    return since !== undefined && this.#remainingLeaseMs(since) > 0 ? term : undefined;
  }

  /**
   * The expiry time (`leaderUntil`) of the current leader lease, if this node has seen no renewal for so long
   * that it treats the lease as expired. Undefined otherwise.
   */
  get expiredLease(): string | undefined {
    return this.#expiredLease;
  }

  /** True if there has been no leader for `leaderTimeoutMs`. */
  get isQuorumLost(): boolean {
    return this.#isQuorumLost;
  }

  events(options?: FeedOptions): Feed<ConsensusEvent> {
    return this.#eventFeed.open(options);
  }

  publish(event: ConsensusEvent): void {
    this.#eventFeed.publish(event);
  }

  /** Starts the timer that reports a lost quorum if no leader is elected. */
  start(): void {
    if (this.#leader !== undefined) return;
    this.#quorumLossTimer ??= this.#options.runtime.after(this.#options.timing.leaderTimeoutMs, () => {
      this.#isQuorumLost = true;
      this.publish({ kind: 'quorum-lost' });
    });
  }

  /** Updates the leader from a head row. A row with an older term is ignored. */
  observeHead({ term, leader, leaderKey, leaderLeftMs, leaderUntil }: LogHead): void {
    if (term < this.#term) return;
    this.#term = term;
    const { key, heartbeatTiming } = this.#options;
    const silentMs = this.#leaderSilenceTimer.unchangedMs('leader', leaderUntil);
    const localRemainingMs = term === this.#deadLeaderTerm ? 0 : heartbeatTiming.leaderExpiryMs - silentMs;
    this.#expiredLease = localRemainingMs > 0 ? undefined : leaderUntil;
    const leftMs = Math.min(leaderLeftMs, localRemainingMs);
    const isOwn = leaderKey === key;
    // The database names this process as the leader if `isOwn` is true. Normally this node already knows that
    // it leads in this term. If it doesn't, it won the election but the database's response was lost. The
    // node then reports that there is no leader, and runs for election again in a new term.
    if (isOwn && this.#leader?.term === term) return;
    if (isOwn || leader === undefined || leftMs <= 0) this.#setLeader(undefined);
    else this.#setLeader({ nodeId: leader, term }, leftMs);
  }

  /** Records that this node leads in `term`, with a lease that started at `since`. */
  becomeLeader(term: number, since: LeaseRequest): void {
    if (term < this.#term) return;
    this.#term = term;
    this.#setLeader({ nodeId: this.#options.nodeId, term, since }, this.#remainingLeaseMs(since));
  }

  /**
   * Records that this node's previous process is dead. If that process was the leader, its lease counts as
   * expired at the next read.
   */
  markPreviousProcessDead(): void {
    const { nodeId, since, term } = this.#leader ?? {};
    if (nodeId === this.#options.nodeId && since === undefined) this.#deadLeaderTerm = term;
  }

  /** Steps down if this node is the leader. */
  resign(): void {
    if (this.#leader?.since !== undefined) this.#setLeader(undefined);
  }

  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#leader = undefined;
    this.#leaseTimer?.cancel();
    this.#quorumLossTimer?.cancel();
    this.publish({ kind: 'status-changed', status: 'stopped' });
    this.#eventFeed.close();
  }

  #remainingLeaseMs(since: LeaseRequest): number {
    return Math.max(0, since.leadsForMs / (1 + clockDriftMax) - msSince(this.#options.runtime, since));
  }

  #setLeader(leader: Leader | undefined, leftMs = 0): void {
    if (this.#isStopped) return;
    const before = this.#leader;
    this.#leader = leader;
    this.#leaseTimer?.cancel();
    if (leader !== undefined)
      this.#leaseTimer = this.#options.runtime.after(leftMs, () => this.#handleLeaseExpiry());
    if (leader?.nodeId === before?.nodeId && leader?.term === before?.term) return;
    const [isLeading, wasLeading] = [leader, before].map((one) => one?.since !== undefined);
    if (isLeading !== wasLeading)
      this.publish({ kind: 'status-changed', status: isLeading === true ? 'leader' : 'follower' });
    if (leader === undefined) this.start();
    else {
      this.#quorumLossTimer?.cancel();
      this.#quorumLossTimer = undefined;
      this.#isQuorumLost = false;
    }
    this.publish({ kind: 'leader-changed', leader: leader?.nodeId, term: this.#term });
  }

  #handleLeaseExpiry(): void {
    const since = this.#leader?.since;
    const leftMs = since === undefined ? 0 : this.#remainingLeaseMs(since);
    if (leftMs > 0) this.#leaseTimer = this.#options.runtime.after(leftMs, () => this.#handleLeaseExpiry());
    else this.#setLeader(undefined);
    if (since === undefined) this.#options.onLeaderExpired();
  }
}
