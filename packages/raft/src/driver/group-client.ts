// The client API of one Raft group. It routes proposals to the leader, serves reads at the requested
// consistency level, and retries until the deadline. A failed proposal reports whether it may still be
// applied.
import {
  ActorError,
  type ConsensusEvent,
  type ConsensusGroup,
  type ConsensusStatus,
  type Feed,
  type FeedOptions,
  isActorError,
  type NodeId,
  type Outcome,
  type ProposeOptions,
  type ReadLevel,
  type ReadOptions,
  type Runtime,
} from '@actor/core';
import {
  attemptMinMs,
  checkedProposeOptions,
  pause,
  type PendingRequest,
  type PendingRequests,
  proposeOptions,
  readOptions,
  type RequestTimeout,
} from '@actor/core/plugin';
import type { RefusalReason } from '../core/results.ts';
import type { PeerId } from '../core/peer.ts';
import type { RaftRpc } from './rpc.ts';
import { commandOverheadBytes, type Command, decodeCommand, encodeCommand } from './command.ts';
import { decodeCommitted, encodeForwarded } from './forwarding.ts';
import type { Group } from './group.ts';
import { type LeaderTracker, stoppedError } from './leader-tracker.ts';
import { encodeHoldRequest, ProposalHold } from './proposal-hold.ts';
import type { Committed } from './proposals.ts';
import { SessionWindows } from './session-windows.ts';

export interface GroupClientOptions {
  readonly group: Group;
  readonly leaderTracker: LeaderTracker;
  readonly rpc: RaftRpc;
  readonly runtime: Runtime;
  readonly requests: PendingRequests;
  readonly nodeOf: (peer: PeerId) => NodeId | undefined;
  readonly levels: readonly ReadLevel[];
  readonly proposalMaxBytes: number;
  /** The maximum size of an encoded command, including its header. */
  readonly commandMaxBytes: number;
  /** The maximum total size of the requests that wait on this node for a leader or a result. */
  readonly pendingMaxBytes: number;
  readonly electionTimeoutMs: number;
  /** Returns the error that currently prevents writes on this node, if any. */
  readonly writeError: () => ActorError | undefined;
  /** Returns whether a healthy node can take over this node's leadership. */
  readonly hasSuccessor: () => boolean;
  /**
   * Returns whether, as far as this node knows, at least half of the group's voters are no longer members of
   * the cluster.
   */
  readonly hasLostVoters: () => boolean;
}

const defaultTimeoutMs = 5_000;
const retryDelayMs = 20;
/** The fixed size charged for each pending request, in addition to its payload. */
const requestOverheadBytes = 1_024;
const emptyBytes = new Uint8Array(0);

interface RequestOptions extends Pick<ProposeOptions, 'signal' | 'timeoutMs'> {
  readonly bytes: number;
  /** Whether the request is idempotent, and therefore safe to retry after an unknown outcome. */
  readonly isIdempotent: boolean;
  readonly needsLeader: boolean;
}

export class GroupClient implements ConsensusGroup {
  readonly #options: GroupClientOptions;
  readonly #sessionWindows: SessionWindows;
  readonly #hold: ProposalHold;
  #pendingBytes = 0;

  constructor(options: GroupClientOptions) {
    this.#options = options;
    this.#hold = new ProposalHold(options.runtime);
    this.#sessionWindows = new SessionWindows(options.requests);
  }

  /** The total size of this node's pending requests. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  get proposalMaxBytes(): number {
    return this.#limitBytes(0);
  }

  #limitBytes(requestedBytes: number): number {
    const { proposalMaxBytes, commandMaxBytes } = this.#options;
    return Math.min(Math.max(proposalMaxBytes, requestedBytes), commandMaxBytes - commandOverheadBytes);
  }

  async propose(value: Uint8Array, given?: ProposeOptions): Promise<Committed> {
    const options = checkedProposeOptions(given);
    const { session } = options;
    const limitBytes = this.#limitBytes(options.maxBytes ?? 0);
    if (value.length > limitBytes) throw tooLargeError(value.length, limitBytes);
    if (session === undefined) return this.commit({ kind: 'value', value }, options);
    const command: Command = { kind: 'once', session, value };
    return this.#sessionWindows.withSlot(session.id, (waitForSlot) =>
      this.commit(command, options, waitForSlot),
    );
  }

  async openSession(options?: Pick<ProposeOptions, 'signal' | 'timeoutMs'>): Promise<number> {
    return (await this.commit({ kind: 'open-session' }, proposeOptions.read(options))).index;
  }

  /**
   * Commits a command through the current leader, and resolves once it is applied.
   * @param waitForSlot - Resolves when the command may be sent.
   */
  commit(
    command: Command,
    options: Pick<ProposeOptions, 'signal' | 'timeoutMs'> = {},
    waitForSlot?: (timeout: RequestTimeout) => Promise<void>,
  ): Promise<Committed> {
    const { group, nodeOf, rpc } = this.#options;
    const { timeoutMs, signal } = options;
    const bytes = encodeCommand(command);
    const isIdempotent = command.kind !== 'value';
    const request = { timeoutMs, signal, bytes: bytes.length, isIdempotent: isIdempotent, needsLeader: true };
    return this.#withRetries(request, async (timeout) => {
      if (waitForSlot !== undefined) await waitForSlot(timeout);
      if (group.core.role === 'leader') return this.#commitLocally(bytes, timeout);
      const leader = nodeOf(group.core.leader);
      if (leader === undefined) throw notLeaderError(leader);
      // Don't forward to a disconnected leader. If it has died, the request would stay queued until it
      // restarts. If it is alive, it reconnects and the retry succeeds.
      if (!rpc.isLinked(leader))
        throw proposalDroppedError('The Raft leader is currently unreachable. Retry later.');
      return this.#forward(leader, bytes, timeout);
    });
  }

  /** Commits a command that another node forwarded to this node as the leader. */
  async commitForwarded(command: Uint8Array, timeoutMs: number): Promise<Committed> {
    const { commandMaxBytes } = this.#options;
    if (command.length > commandMaxBytes) throw tooLargeError(command.length, commandMaxBytes);
    // Validate the command first, because every node must be able to decode it once it is in the log.
    decodeCommand(command);
    return this.#commitLocally(command, { timeoutMs });
  }

  async read(options?: ReadOptions): Promise<Uint8Array> {
    const { group, levels } = this.#options;
    const { query = emptyBytes, level = 'linearizable', timeoutMs, signal } = readOptions.read(options);
    requireReadLevel(levels, level);
    const needsLeader = level !== 'stale';
    const request = { timeoutMs, signal, bytes: query.length, isIdempotent: true, needsLeader };
    const getResult = await this.#withRetries(request, async (timeout) => {
      if (needsLeader) await this.#confirmRead(level === 'lease', timeout);
      if (!group.isReadable)
        throw proposalDroppedError(
          "The state can't be read while it is being restored from a snapshot. Retry later.",
        );
      return captureResultOrError(() => group.replica.query(query));
    });
    return getResult();
  }

  /** Resolves once this node has applied every entry that was committed before the call. */
  catchUp(options: Pick<ReadOptions, 'signal' | 'timeoutMs'>): Promise<void> {
    const request = { ...options, bytes: 0, isIdempotent: true, needsLeader: true };
    return this.#withRetries(request, (timeout) => this.#confirmRead(false, timeout));
  }

  /** Asks the leader to delay new proposals, or to stop delaying them. The request may be lost. */
  requestHold(isHeld: boolean): void {
    const { group, nodeOf, rpc, electionTimeoutMs } = this.#options;
    const leader = nodeOf(group.core.leader);
    if (group.core.role === 'leader' || leader === undefined) return this.holdProposals(isHeld);
    const request = encodeHoldRequest({ group: group.number, isHeld });
    rpc.call(leader, 'hold', request, { timeoutMs: electionTimeoutMs }).catch(() => {});
  }

  /** Delays the proposals that this node accepts as the leader for up to an election timeout, or ends the delay. */
  holdProposals(isHeld: boolean): void {
    const { group, electionTimeoutMs } = this.#options;
    if (!isHeld) this.#hold.release();
    else if (group.core.role === 'leader') this.#hold.start(electionTimeoutMs);
  }

  status(): ConsensusStatus {
    return this.#options.leaderTracker.status;
  }

  leader(): NodeId | undefined {
    const { group, nodeOf } = this.#options;
    return this.status() === 'stopped' ? undefined : nodeOf(group.core.leader);
  }

  events(options?: FeedOptions): Feed<ConsensusEvent> {
    return this.#options.leaderTracker.events(options);
  }

  #commitLocally(command: Uint8Array, timeout: RequestTimeout): Promise<Committed> {
    const { requests, hasSuccessor, writeError } = this.#options;
    const writeFailure = writeError();
    if (writeFailure !== undefined)
      throw !hasSuccessor()
        ? writeFailure
        : proposalDroppedError(
            "The leader's disk is full, so leadership is being transferred to another node. Retry later.",
          );
    const applied = requests.open<Committed>({ timeoutError: commitTimeoutError, ...timeout });
    if (this.#hold.isActive) this.#hold.delay(() => this.#appendToLog(command, applied));
    else this.#appendToLog(command, applied);
    return applied.promise;
  }

  #appendToLog(command: Uint8Array, applied: PendingRequest<Committed>): void {
    const { group, nodeOf } = this.#options;
    const refused = group.propose(command, applied);
    if (refused !== undefined) applied.reject(toRefusalError(refused.reason, nodeOf(refused.leader)));
  }

  /**
   * Sends a command to the leader. It waits until the leader responds or is replaced, or the command is known to be
   * lost, because on a slow link a second copy would only queue behind the first.
   */
  async #forward(to: NodeId, command: Uint8Array, timeout: RequestTimeout): Promise<Committed> {
    const { rpc, group, leaderTracker, electionTimeoutMs } = this.#options;
    const { term } = group.core;
    const check = (): ActorError | undefined =>
      group.core.term !== term && leaderTracker.hasLeader ? leaderReplacedError(to) : undefined;
    const request = encodeForwarded({ group: group.number, timeoutMs: timeout.timeoutMs, command });
    return decodeCommitted(
      await rpc.call(to, 'propose', request, timeout, { intervalMs: electionTimeoutMs, check }),
    );
  }

  async #confirmRead(reliesOnLease: boolean, timeout: RequestTimeout): Promise<void> {
    const { requests, group } = this.#options;
    const confirmed = requests.open<void>({ timeoutError: readTimeoutError, ...timeout });
    group.read((isServed) => {
      if (isServed) confirmed.resolve();
      else
        confirmed.reject(
          proposalDroppedError('The read was dropped because the leader was lost. Retry the read.'),
        );
    }, reliesOnLease);
    return confirmed.promise;
  }

  /**
   * Replaces a quorum or leadership error with its root cause, if known: a full disk on this node, or voters
   * that have left the cluster.
   */
  #withRootCause(error: ActorError): ActorError {
    if (error.code === 'ACTOR_NO_QUORUM' && this.#options.hasLostVoters())
      return noQuorumError(
        'According to this node, most voters of this Raft group have left the cluster or restarted with empty disks. If all nodes report this, the group is lost: create a new group under another name.',
        error.outcome,
        error,
      );
    const writeFailure = this.#options.writeError();
    const isQuorumError = error.code === 'ACTOR_NO_QUORUM' || error.code === 'ACTOR_LEADERSHIP_LOST';
    if (writeFailure === undefined || !isQuorumError) return error;
    const { message, details } = writeFailure;
    return new ActorError('ACTOR_STORAGE_FULL', message, { details, cause: error, outcome: error.outcome });
  }

  /**
   * Runs a request and retries transient failures until the deadline. A request that is not idempotent is
   * retried only if it certainly had no effect.
   */
  async #withRetries<T>(
    request: RequestOptions,
    attempt: (timeout: RequestTimeout) => Promise<T>,
  ): Promise<T> {
    const { timeoutMs = defaultTimeoutMs, signal, isIdempotent, needsLeader } = request;
    const { runtime, leaderTracker, pendingMaxBytes } = this.#options;
    const bytes = request.bytes + requestOverheadBytes;
    if (this.#pendingBytes > 0 && this.#pendingBytes + bytes > pendingMaxBytes) throw tooManyPendingError();
    this.#pendingBytes += bytes;
    const untilMs = runtime.monotonicMs() + timeoutMs;
    let timeout: RequestTimeout = { timeoutMs, signal };
    let outcome: Outcome = 'none';
    try {
      for (;;) {
        try {
          if (needsLeader && !leaderTracker.hasLeader) await leaderTracker.waitForLeader(timeout);
          return await attempt(timeout);
        } catch (error) {
          if (!isActorError(error)) throw error;
          if (error.outcome === 'unknown') outcome = 'unknown';
          if (leaderTracker.status === 'stopped') throw stoppedError(outcome);
          if (!isTransient(error) || (outcome === 'unknown' && !isIdempotent))
            throw this.#withRootCause(withOutcome(error, outcome));
          if (runtime.monotonicMs() + retryDelayMs < untilMs) {
            await pause(runtime, retryDelayMs * (0.5 + runtime.random()), signal);
            signal?.throwIfAborted();
            timeout = { timeoutMs: untilMs - runtime.monotonicMs(), signal };
            if (timeout.timeoutMs >= attemptMinMs) continue;
          }
          throw this.#withRootCause(noQuorumError(error.message, outcome, error));
        }
      }
    } finally {
      this.#pendingBytes -= bytes;
    }
  }
}

/**
 * Checks that a read level is supported.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if it is not.
 */
export function requireReadLevel(levels: readonly ReadLevel[], level: ReadLevel = 'linearizable'): void {
  if (levels.includes(level)) return;
  const message = `The read level must be ${levels.join(' or ')}, not "${level}".`;
  throw new ActorError('ACTOR_CONFIG_INVALID', message, { details: { path: 'level', value: level } });
}

/** Returns whether a retry, later or on another node, may succeed. */
function isTransient({ code, details, outcome, retryable }: ActorError): boolean {
  // Don't retry this error, because it means that the request has already waited for a leader and timed out.
  if (code === 'ACTOR_NO_QUORUM' && outcome === 'none') return false;
  if (code === 'ACTOR_STORAGE_FULL' || details['reason'] === 'full') return false;
  return retryable;
}

/**
 * Returns the error with the combined outcome of all attempts, because an earlier attempt may have taken
 * effect even if the last one did not.
 */
function withOutcome(error: ActorError, outcome: Outcome): ActorError {
  if (error.code === 'ACTOR_ASK_TIMEOUT')
    return noQuorumError(
      'The leader did not respond in time. The proposal may still be applied.',
      outcome,
      error,
    );
  if (error.outcome === outcome) return error;
  const { code, message, details } = error;
  return new ActorError(code, message, { details, cause: error, outcome });
}

function toRefusalError(reason: RefusalReason, leader: NodeId | undefined): ActorError {
  if (reason === 'not-leader') return notLeaderError(leader);
  return reason === 'full'
    ? tooManyPendingError()
    : proposalDroppedError(
        'The proposal was dropped because a leadership transfer is in progress. Retry later.',
      );
}

function notLeaderError(leader: NodeId | undefined): ActorError {
  const message =
    leader === undefined
      ? 'This node is not the Raft leader.'
      : `This node is not the Raft leader. The leader is ${leader}.`;
  return new ActorError('ACTOR_NOT_LEADER', message, { details: { leader } });
}

const leaderReplacedError = (nodeId: NodeId): ActorError =>
  new ActorError(
    'ACTOR_LEADERSHIP_LOST',
    `The Raft leader ${nodeId} was replaced before it responded. The proposal may still be applied.`,
    { outcome: 'unknown', details: { nodeId } },
  );

const commitTimeoutError = (): ActorError =>
  noQuorumError('The proposal was not committed in time. It may still be committed later.', 'unknown');
const readTimeoutError = (): ActorError =>
  noQuorumError(
    'The read timed out before a quorum confirmed the leader. Check that a majority of the voters is running.',
    'none',
  );

const proposalDroppedError = (message: string): ActorError =>
  new ActorError('ACTOR_PROPOSAL_DROPPED', message);

const tooManyPendingError = (): ActorError =>
  new ActorError(
    'ACTOR_PROPOSAL_DROPPED',
    'Too many Raft requests are waiting for a quorum. Retry later, or raise pendingMaxBytes.',
    { details: { reason: 'full' } },
  );

function tooLargeError(bytes: number, limitBytes: number): ActorError {
  const message = `The proposal is too large: it has ${bytes} bytes, and the limit is ${limitBytes} bytes.`;
  return new ActorError('ACTOR_FRAME_TOO_LARGE', message, { details: { bytes, limitBytes } });
}

function noQuorumError(message: string, outcome: Outcome, cause?: ActorError): ActorError {
  return new ActorError('ACTOR_NO_QUORUM', message, { outcome, ...(cause === undefined ? {} : { cause }) });
}

/**
 * Runs `body` and returns a function that returns its result or rethrows its error. This keeps errors from
 * the application's state machine out of the retry loop.
 */
function captureResultOrError<T>(body: () => T): () => T {
  try {
    const value = body();
    return () => value;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}
