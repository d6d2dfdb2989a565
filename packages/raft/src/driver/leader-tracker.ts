// Tracks the leader of one group as seen from this node. It publishes leadership events and lets requests
// wait for a leader.
import {
  ActorError,
  type ConsensusEvent,
  type ConsensusStatus,
  type Counter,
  type Feed,
  type FeedOptions,
  FeedSource,
  type NodeId,
  type Outcome,
  type Timer,
} from '@actor/core';
import {
  type PendingRequest,
  PendingRequests,
  type PluginContext,
  type RequestTimeout,
} from '@actor/core/plugin';
import { nobody } from '../core/peer.ts';
import type { SoftState } from '../core/ready.ts';

export class LeaderTracker {
  readonly #context: Pick<PluginContext, 'runtime' | 'timing' | 'metrics'>;
  readonly #leaderChangeCounter: Counter;
  readonly #eventFeed = new FeedSource<ConsensusEvent>();
  readonly #requests: PendingRequests;
  readonly #leaderWaiters = new Set<PendingRequest<void>>();
  #softState: SoftState = { role: 'follower', leader: nobody, term: 0, isDamaged: false };
  /** The timer that runs while there is no leader, and declares the quorum lost when it fires. */
  #quorumLossTimer: Timer | undefined;
  #isQuorumLost = false;
  #isStopped = false;

  constructor(context: Pick<PluginContext, 'runtime' | 'timing' | 'metrics'>) {
    this.#context = context;
    this.#leaderChangeCounter = context.metrics.counter(
      'actor_raft_leader_changes_total',
      'Leader changes seen by this node, across all Raft groups.',
    );
    this.#requests = new PendingRequests(context.runtime);
  }

  get status(): ConsensusStatus {
    if (this.#isStopped) return 'stopped';
    return this.#softState.role === 'pre-candidate' ? 'candidate' : this.#softState.role;
  }

  /** Whether this node currently knows a leader. */
  get hasLeader(): boolean {
    return !this.#isStopped && this.#softState.leader !== nobody;
  }

  /** Whether there has been no leader for `leaderTimeoutMs`. */
  get isQuorumLost(): boolean {
    return this.#isQuorumLost;
  }

  events(options?: FeedOptions): Feed<ConsensusEvent> {
    return this.#eventFeed.open(options);
  }

  publish(event: ConsensusEvent): void {
    this.#eventFeed.publish(event);
  }

  /** Starts the timer that declares the quorum lost unless a leader is elected in time. */
  start(): void {
    const { runtime, timing } = this.#context;
    this.#quorumLossTimer?.cancel();
    this.#quorumLossTimer = runtime.after(timing.leaderTimeoutMs, () => {
      this.#isQuorumLost = true;
      this.publish({ kind: 'quorum-lost' });
      for (const waiter of [...this.#leaderWaiters]) waiter.reject(noLeaderError());
    });
  }

  /** Handles a change of role, leader or term. `leaderNode` is the node id of the leader. */
  onSoftStateChange(state: SoftState, leaderNode: NodeId | undefined): void {
    if (this.#isStopped) return;
    const { status } = this;
    const before = this.#softState;
    this.#softState = state;
    if (this.status !== status) this.publish({ kind: 'status-changed', status: this.status });
    const { leader, term } = state;
    if (leader === before.leader && (leader === nobody || term === before.term)) return;
    if (leader === nobody) this.start();
    else this.#onLeaderElected();
    this.#leaderChangeCounter.add();
    this.publish({ kind: 'leader-changed', leader: leaderNode, term });
  }

  /**
   * Resolves as soon as a leader is known.
   * @throws {@link ActorError} ACTOR_NO_QUORUM on timeout, or immediately if the quorum is already lost;
   * ACTOR_NODE_STOPPED; or the signal's reason.
   */
  async waitForLeader(timeout: RequestTimeout): Promise<void> {
    if (this.hasLeader) return;
    if (this.#isStopped) throw stoppedError();
    if (this.#isQuorumLost) throw noLeaderError();
    const waiter: PendingRequest<void> = this.#requests.open<void>({
      ...timeout,
      timeoutError: noLeaderError,
      onSettled: () => this.#leaderWaiters.delete(waiter),
    });
    this.#leaderWaiters.add(waiter);
    return waiter.promise;
  }

  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#quorumLossTimer?.cancel();
    for (const waiter of [...this.#leaderWaiters]) waiter.reject(stoppedError());
    this.publish({ kind: 'status-changed', status: 'stopped' });
    this.#eventFeed.close();
  }

  #onLeaderElected(): void {
    this.#quorumLossTimer?.cancel();
    this.#isQuorumLost = false;
    for (const waiter of [...this.#leaderWaiters]) waiter.resolve();
  }
}

function noLeaderError(): ActorError {
  const message =
    'There is no Raft leader because a majority of the voters is unreachable. Check that the other nodes are running and connected.';
  return new ActorError('ACTOR_NO_QUORUM', message, { outcome: 'none' });
}

/** Creates the error for requests that are pending when the node stops. */
export const stoppedError = (outcome: Outcome = 'none'): ActorError =>
  new ActorError('ACTOR_NODE_STOPPED', 'Raft has been stopped on this node.', { outcome });
