// Implements `ConsensusGroup` (propose and read) on top of one log in PostgreSQL. Every call settles by its
// deadline, even if the database hangs, and a failed proposal reports whether it may still take effect.

import {
  ActorError,
  type CapacityUsage,
  type ConsensusEvent,
  type ConsensusGroup,
  type ConsensusStatus,
  type Feed,
  type FeedOptions,
  type GroupInspection,
  isActorError,
  type NodeId,
  type ProposeOptions,
  type ReadLevel,
  type ReadOptions,
  type Runtime,
} from '@actor/core';
import { pause, type PendingRequest, PendingRequests, proposeOptions, readOptions } from '@actor/core/plugin';

import { Compactor } from './compactor.ts';
import type { Leadership } from './leadership.ts';
import { type Committed, Proposals } from './proposals.ts';
import { Replica, type ReplicaOptions } from './replica.ts';
import { stoppedError, unconfirmedError } from './request-errors.ts';

export interface GroupOptions extends Omit<ReplicaOptions, 'applied' | 'restored'> {
  readonly runtime: Runtime;
  readonly leadership: Leadership;
  /** Notifies the other nodes that the log has grown. */
  readonly onGrown: (log: string, lastIndex: number) => void;
  /** Returns whether this node has been removed from the cluster. */
  readonly isRemoved: () => boolean;
}

export const readLevels: readonly ['linearizable', 'stale'] = ['linearizable', 'stale'];
const defaultTimeoutMs = 5_000;
const pendingReadsMax = 65_536;
const readRetryDelayMs = 50;
const snapshotAfterBytes = 16_777_216;
const emptyBytes = new Uint8Array(0);

export class Group implements ConsensusGroup {
  readonly replica: Replica;
  readonly #options: GroupOptions;
  readonly #requests: PendingRequests;
  readonly #proposals: Proposals;
  readonly #compactor: Compactor;
  readonly #pendingReads = new Set<PendingRequest<Uint8Array>>();

  constructor(options: GroupOptions) {
    const { log, leadership, onGrown } = options;
    this.#options = options;
    this.#requests = new PendingRequests(options.runtime);
    this.replica = new Replica({
      ...options,
      applied: (batch, results) => this.#proposals.onBatchApplied(batch, results),
      restored: (lastIndex) => this.#proposals.onSnapshotRestored(lastIndex),
    });
    const { replica } = this;
    this.#proposals = new Proposals({
      ...options,
      replica,
      requests: this.#requests,
      term: () => leadership.term,
      onGrown: (lastIndex) => onGrown(log, lastIndex),
    });
    this.#compactor = new Compactor({ ...options, replica, snapshotAfterBytes });
  }

  async propose(value: Uint8Array, given?: ProposeOptions): Promise<Committed> {
    const options = proposeOptions.read(given);
    if (options.session !== undefined)
      throw new ActorError(
        'ACTOR_CONFIG_INVALID',
        'session: consensus through PostgreSQL does not support sessions. Omit the option.',
        {
          details: { path: 'session' },
        },
      );
    this.#assertAvailable();
    return this.#proposals.add(value, {
      timeoutMs: options.timeoutMs ?? defaultTimeoutMs,
      signal: options.signal,
    });
  }

  capacity(): readonly CapacityUsage[] {
    return this.#proposals.capacity();
  }

  async read(given?: ReadOptions): Promise<Uint8Array> {
    const options = readOptions.read(given);
    const { query = emptyBytes, level = 'linearizable' } = options;
    assertReadLevel(level);
    if (level === 'stale' && this.replica.isReadable) {
      options.signal?.throwIfAborted();
      return this.#options.machine.query(query);
    }
    return this.#linearizableRead(options, () => this.#options.machine.query(query));
  }

  /**
   * Resolves once this node has applied every entry that was in the log at the time of the call.
   * @throws {@link ActorError} like `read`.
   */
  async catchUp(): Promise<void> {
    await this.#linearizableRead({}, () => emptyBytes);
  }

  #linearizableRead(
    { timeoutMs = defaultTimeoutMs, signal }: Pick<ReadOptions, 'timeoutMs' | 'signal'>,
    answer: () => Uint8Array,
  ): Promise<Uint8Array> {
    this.#assertAvailable();
    if (this.#pendingReads.size >= pendingReadsMax)
      throw new ActorError(
        'ACTOR_PROPOSAL_DROPPED',
        'Too many reads are waiting for PostgreSQL. Retry later.',
      );
    let lastError: unknown;
    const waiter: PendingRequest<Uint8Array> = this.#requests.open({
      timeoutMs,
      signal,
      timeoutError: () => unconfirmedError('PostgreSQL did not confirm the read in time', 'none', lastError),
      onSettled: () => this.#pendingReads.delete(waiter),
    });
    this.#pendingReads.add(waiter);
    void this.#serveRead(waiter, answer, (error) => (lastError = error));
    return waiter.promise;
  }

  status(): ConsensusStatus {
    return this.#options.leadership.status;
  }

  leader(): NodeId | undefined {
    return this.#options.leadership.leader;
  }

  events(options?: FeedOptions): Feed<ConsensusEvent> {
    return this.#options.leadership.events(options);
  }

  inspect(voters: readonly NodeId[]): GroupInspection {
    const { log, leadership } = this.#options;
    const { status, leader, term } = leadership;
    const { highestSeenIndex: committed, appliedIndex: applied } = this.replica;
    return { name: log === '' ? 'cluster' : log, role: status, leader, term, voters, committed, applied };
  }

  /** Applies new entries, and compacts the log if a snapshot is due. */
  async sync(): Promise<void> {
    await this.replica.refresh();
    void this.#compactor.compactIfDue(this.status() === 'leader');
  }

  stop(): void {
    this.#proposals.stop();
    for (const waiter of this.#pendingReads) waiter.reject(stoppedError());
    this.#requests.disarmIfIdle();
  }

  async #serveRead(
    waiter: PendingRequest<Uint8Array>,
    answer: () => Uint8Array,
    failed: (error: unknown) => void,
  ): Promise<void> {
    const { runtime } = this.#options;
    while (!waiter.isSettled) {
      try {
        await this.replica.refresh();
        if (waiter.isSettled) return;
      } catch (error) {
        failed(error);
        if (!isActorError(error) || !error.retryable) waiter.reject(error);
        else await pause(runtime, readRetryDelayMs * (0.5 + runtime.random()));
        continue;
      }
      try {
        waiter.resolve(answer());
      } catch (error) {
        // The state machine's query threw, so pass its error to the caller.
        waiter.reject(error);
      }
    }
  }

  /**
   * Fails fast if the group can't serve requests.
   * @throws {@link ActorError} ACTOR_NODE_STOPPED; ACTOR_NO_QUORUM if this node was removed or the database
   * has been unavailable for too long.
   */
  #assertAvailable(): void {
    const { leadership, isRemoved } = this.#options;
    const { status, isQuorumLost } = leadership;
    const { isUnavailable } = this.replica;
    if (status === 'stopped') throw stoppedError();
    if (isRemoved())
      throw unconfirmedError('This node was removed from the cluster; call addNode to readmit it', 'none');
    if (isQuorumLost && isUnavailable)
      throw unconfirmedError('PostgreSQL has been unavailable for too long', 'none');
  }
}

/**
 * Checks that a read level is supported.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if it is not.
 */
export function assertReadLevel(level: ReadLevel = 'linearizable'): void {
  if ((readLevels as readonly ReadLevel[]).includes(level)) return;
  const message = `The read level must be ${readLevels.join(' or ')}, not "${level}".`;
  throw new ActorError('ACTOR_CONFIG_INVALID', message, { details: { path: 'level', value: level } });
}
