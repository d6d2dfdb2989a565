// Tracks which node is the leader, as seen from this node. A leader whose lease has run out may only be busy.
// It stays the leader for a while if it still responds, because an election would slow the cluster further.

import {
  type ConsensusEvent,
  type ConsensusStatus,
  type Feed,
  type FeedOptions,
  FeedSource,
  type NodeId,
  type Timer,
} from '@actor/core';
import { clockDriftMax, type Moment, momentOf, msSince, type PluginContext } from '@actor/core/plugin';

import { UnchangedValueTimer } from './unchanged-value-timer.ts';
import type { LogHead } from './head.ts';
import type { HeartbeatTiming } from './heartbeat-timing.ts';

export interface LeadershipOptions extends Pick<PluginContext, 'runtime' | 'timing' | 'nodeId'> {
  /** A random key that distinguishes this process from another with the same node id. */
  readonly key: string;
  readonly heartbeatTiming: Pick<
    HeartbeatTiming,
    'intervalMs' | 'leaseMs' | 'leaderExpiryMs' | 'busyTimeoutMs'
  >;
  /** Returns true if this node has recently heard from another node. */
  readonly hears: (nodeId: NodeId) => boolean;
  /** Returns true if this node's last heartbeat has failed. */
  readonly isDatabaseFailing: () => boolean;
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
  readonly isThisProcess: boolean;
  /** When the database last confirmed the leader. */
  readonly confirmed: Moment;
  /** The remaining time of the leader's lease at that moment. */
  readonly leftMs: number;
}

/** A check is due a little later than a heartbeat, so none runs while the heartbeats confirm the leader on time. */
const checkIntervalInHeartbeats = 1.25;

export class Leadership {
  readonly #options: LeadershipOptions;
  readonly #eventFeed = new FeedSource<ConsensusEvent>();
  readonly #leaderSilenceTimer: UnchangedValueTimer;
  #key: string;
  /** When the leader was last confirmed, or checked without a pause since then. */
  #checkedAt: Moment;
  #expiredLease: string | undefined;
  #leader: Leader | undefined;
  #term = 0;
  /** The term of a leader that is known to be dead. */
  #deadLeaderTerm: number | undefined;
  #isStopped = false;
  /** The timer for the next check of the leader. */
  #leaseTimer: Timer | undefined;
  /** The timer that reports a lost quorum. It runs while there is no leader. */
  #quorumLossTimer: Timer | undefined;
  #isQuorumLost = false;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#key = options.key;
    this.#checkedAt = momentOf(options.runtime);
    this.#leaderSilenceTimer = new UnchangedValueTimer(options.runtime);
  }

  /** The key under which this process runs for leader. */
  get key(): string {
    return this.#key;
  }

  /** Puts a mark before the key. Call it before this process first runs for leader. */
  markKey(mark: string): void {
    this.#key = mark + this.#options.key;
  }

  get status(): ConsensusStatus {
    if (this.#isStopped) return 'stopped';
    return this.ownTerm === undefined ? 'follower' : 'leader';
  }

  get leader(): NodeId | undefined {
    return this.#leader?.isThisProcess === true && this.ownTerm === undefined
      ? undefined
      : this.#leader?.nodeId;
  }

  /** The highest term that this node has seen. */
  get term(): number {
    return this.#term;
  }

  /** The term in which this node leads. Undefined if it doesn't, and from a pause until the next renewal. */
  get ownTerm(): number | undefined {
    return this.#leader !== undefined && this.#wasPaused(this.#leader) ? undefined : this.renewableTerm;
  }

  /** The term in which this node was elected, until it steps down. */
  get renewableTerm(): number | undefined {
    const leader = this.#leader;
    return leader?.isThisProcess === true && this.#remainingMs(leader) > 0 ? leader.term : undefined;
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
    const { heartbeatTiming, hears, runtime } = this.#options;
    const silentMs = this.#leaderSilenceTimer.unchangedMs('leader', leaderUntil);
    const isDead = term === this.#deadLeaderTerm;
    const localRemainingMs = isDead ? 0 : heartbeatTiming.leaderExpiryMs - silentMs;
    this.#expiredLease = localRemainingMs > 0 ? undefined : leaderUntil;
    const leftMs = Math.min(leaderLeftMs, localRemainingMs);
    const isOwn = leaderKey === this.#key;
    // The database names this process as the leader if `isOwn` is true. Normally this node already knows that
    // it leads in this term. If it doesn't, it won the election but the database's response was lost. The
    // node then reports that there is no leader, and runs for election again in a new term.
    if (isOwn && this.#leader?.term === term) return;
    if (isOwn || leader === undefined) return this.#setLeader(undefined);
    const mayBeBusy = hears(leader) && silentMs < heartbeatTiming.busyTimeoutMs;
    const other = { nodeId: leader, term, isThisProcess: false, confirmed: momentOf(runtime), leftMs };
    this.#setLeader(leftMs > 0 || mayBeBusy ? other : undefined);
  }

  /** Records that this node leads in `term`, with a lease that started at `since`. */
  becomeLeader(term: number, since: LeaseRequest): void {
    if (term < this.#term) return;
    this.#term = term;
    const leftMs = since.leadsForMs / (1 + clockDriftMax);
    this.#setLeader({ nodeId: this.#options.nodeId, term, isThisProcess: true, confirmed: since, leftMs });
  }

  /** Records a renewal of the leader lease. It has no effect if this node has stepped down meanwhile. */
  extend(term: number, since: LeaseRequest): void {
    if (this.#leader?.isThisProcess === true && this.#leader.term === term) this.becomeLeader(term, since);
  }

  /**
   * Records that this node's previous process is dead. If that process was the leader, its lease counts as
   * expired at the next read.
   */
  markPreviousProcessDead(): void {
    const { nodeId, isThisProcess, term } = this.#leader ?? {};
    if (nodeId === this.#options.nodeId && isThisProcess === false) this.#deadLeaderTerm = term;
  }

  /** Steps down if this node is the leader. */
  resign(): void {
    if (this.#leader?.isThisProcess === true) this.#setLeader(undefined);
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

  /** Returns for how much longer a leader counts as such without another confirmation. */
  #remainingMs({ nodeId, isThisProcess, confirmed, leftMs }: Leader): number {
    const { runtime, heartbeatTiming, hears, isDatabaseFailing } = this.#options;
    const elapsedMs = msSince(runtime, confirmed);
    if (elapsedMs < leftMs) return leftMs - elapsedMs;
    const mayBeBusy = (isThisProcess || hears(nodeId)) && !isDatabaseFailing();
    return mayBeBusy ? heartbeatTiming.leaseMs - elapsedMs : 0;
  }

  /** Returns true if this process has missed its checks for so long that it may have been replaced. */
  #wasPaused({ leftMs }: Leader): boolean {
    return msSince(this.#options.runtime, this.#checkedAt) >= leftMs;
  }

  #setLeader(leader: Leader | undefined): void {
    if (this.#isStopped) return;
    const before = this.#leader;
    this.#leader = leader;
    this.#checkedAt = momentOf(this.#options.runtime);
    this.#leaseTimer?.cancel();
    if (leader !== undefined) this.#scheduleCheck(leader);
    if (leader?.nodeId === before?.nodeId && leader?.term === before?.term) return;
    const [isLeading, wasLeading] = [leader, before].map((one) => one?.isThisProcess === true);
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

  #scheduleCheck(leader: Leader): void {
    const { runtime, heartbeatTiming, onLeaderExpired } = this.#options;
    if (!this.#wasPaused(leader)) this.#checkedAt = momentOf(runtime);
    const delayMs = Math.min(
      this.#remainingMs(leader),
      checkIntervalInHeartbeats * heartbeatTiming.intervalMs,
    );
    this.#leaseTimer = runtime.after(Math.max(0, delayMs), () => {
      if (this.#remainingMs(leader) > 0) return this.#scheduleCheck(leader);
      this.#setLeader(undefined);
      if (!leader.isThisProcess) onLeaderExpired();
    });
  }
}
