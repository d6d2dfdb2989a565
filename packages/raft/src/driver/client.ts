// A group as its users see it: whoever leads, a proposal finds its way there, a read is as fresh as it claims to be, and each
// ends by its deadline with an honest outcome.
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
import { checkedProposeOptions, pause, proposeOptions, readOptions } from '@actor/core/plugin';
import type { RefusalReason } from '../core/answers.ts';
import type { PeerId } from '../core/peer.ts';
import type { Calls } from './calls.ts';
import { commandOverheadBytes, type Command, decodeCommand, encodeCommand } from './command.ts';
import type { Expectations, Patience } from './expectations.ts';
import { decodeCommitted, encodeForwarded } from './forwarding.ts';
import type { Group } from './group.ts';
import { type Leaders, stopped } from './leaders.ts';
import type { Committed } from './proposals.ts';
import { SessionTurns } from './session-turns.ts';

export interface ClientOptions {
  readonly group: Group;
  readonly leaders: Leaders;
  readonly calls: Calls;
  readonly runtime: Runtime;
  readonly expectations: Expectations;
  readonly nodeOf: (peer: PeerId) => NodeId | undefined;
  readonly levels: readonly ReadLevel[];
  readonly isForwarding: boolean;
  readonly proposalMaxBytes: number;
  /** The largest command, with all that it has besides the user's value. */
  readonly commandMaxBytes: number;
  /** What may wait here, for a leader or for its answer. */
  readonly pendingMaxBytes: number;
  readonly electionTimeoutMs: number;
  /** Why nothing can be written on this node just now. */
  readonly refusal: () => ActorError | undefined;
  /** As far as this node knows, the cluster counts without most voters of the group. */
  readonly isBereft: () => boolean;
}

const defaultTimeoutMs = 5_000;
const retryMs = 20;
/** What a request that waits takes besides its bytes. */
const requestBytes = 1_024;
const nothing = new Uint8Array(0);

interface Request extends Pick<ProposeOptions, 'signal' | 'timeoutMs'> {
  readonly bytes: number;
  /** Done twice, it is as if it was done once. */
  readonly isRepeatable: boolean;
  readonly needsLeader: boolean;
}

export class Client implements ConsensusGroup {
  readonly #options: ClientOptions;
  readonly #turns: SessionTurns;
  #pendingBytes = 0;

  constructor(options: ClientOptions) {
    this.#options = options;
    this.#turns = new SessionTurns(options.expectations);
  }

  /** The bytes of this node's proposals that have no result yet. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  async propose(value: Uint8Array, given?: ProposeOptions): Promise<Committed> {
    const options = checkedProposeOptions(given);
    const { session } = options;
    const { proposalMaxBytes, commandMaxBytes } = this.#options;
    const limitBytes = Math.min(proposalMaxBytes, commandMaxBytes - commandOverheadBytes);
    if (value.length > limitBytes) throw tooLarge(value.length, limitBytes);
    if (session === undefined) return this.commit({ kind: 'value', value }, options);
    const command: Command = { kind: 'once', session, value };
    return this.#turns.take(session.id, (begun) => this.commit(command, options, begun));
  }

  async openSession(options?: Pick<ProposeOptions, 'signal' | 'timeoutMs'>): Promise<number> {
    return (await this.commit({ kind: 'open-session' }, proposeOptions.read(options))).index;
  }

  /**
   * Brings a command into the log, whichever node leads, and resolves when it is applied.
   * @param begun Resolves when the command may go.
   */
  commit(
    command: Command,
    options: Pick<ProposeOptions, 'signal' | 'timeoutMs'> = {},
    begun?: (patience: Patience) => Promise<void>,
  ): Promise<Committed> {
    const { group, nodeOf, isForwarding, calls } = this.#options;
    const { timeoutMs, signal } = options;
    const bytes = encodeCommand(command);
    const isRepeatable = command.kind !== 'value';
    const request = { timeoutMs, signal, bytes: bytes.length, isRepeatable, needsLeader: true };
    return this.#persevere(request, async (patience) => {
      if (begun !== undefined) await begun(patience);
      if (group.core.role === 'leader') return this.#commitHere(bytes, patience);
      const leader = nodeOf(group.core.leader);
      if (leader === undefined || !isForwarding) throw notLeader(leader, isForwarding);
      // A leader that lives restores the link; what was sent to a dead one would wait for its next life.
      if (!calls.isLinked(leader)) throw dropped('The leader can not be reached just now.');
      return this.#forward(leader, bytes, patience, isRepeatable);
    });
  }

  /** Another node has it from its user, and takes this one for the leader. */
  async commitFor(command: Uint8Array, timeoutMs: number): Promise<Committed> {
    const { commandMaxBytes } = this.#options;
    if (command.length > commandMaxBytes) throw tooLarge(command.length, commandMaxBytes);
    // Once it is in the log, every node has to understand it.
    decodeCommand(command);
    return this.#commitHere(command, { timeoutMs });
  }

  async read(options?: ReadOptions): Promise<Uint8Array> {
    const { group, levels } = this.#options;
    const { query = nothing, level = 'linearizable', timeoutMs, signal } = readOptions.read(options);
    demandLevel(levels, level);
    const needsLeader = level !== 'stale';
    const request = { timeoutMs, signal, bytes: query.length, isRepeatable: true, needsLeader };
    const answer = await this.#persevere(request, async (patience) => {
      if (needsLeader) await this.#confirm(level === 'lease', patience);
      if (!group.isReadable) throw dropped('The state is just being replaced by a snapshot.');
      return attempt(() => group.replica.query(query));
    });
    return answer();
  }

  /** Resolves when everything is applied here that was committed before the call. */
  catchUp(options: Pick<ReadOptions, 'signal' | 'timeoutMs'>): Promise<void> {
    const request = { ...options, bytes: 0, isRepeatable: true, needsLeader: true };
    return this.#persevere(request, (patience) => this.#confirm(false, patience));
  }

  status(): ConsensusStatus {
    return this.#options.leaders.status;
  }

  leader(): NodeId | undefined {
    const { group, nodeOf } = this.#options;
    return this.status() === 'stopped' ? undefined : nodeOf(group.core.leader);
  }

  events(options?: FeedOptions): Feed<ConsensusEvent> {
    return this.#options.leaders.events(options);
  }

  #commitHere(command: Uint8Array, patience: Patience): Promise<Committed> {
    const { expectations, group, refusal, nodeOf } = this.#options;
    const full = refusal();
    if (full !== undefined)
      throw group.successor === undefined
        ? full
        : dropped('The disk of the leader is full; another node takes over.');
    const applied = expectations.open<Committed>({ late: notCommitted, ...patience });
    const refused = group.propose(command, applied);
    if (refused !== undefined) applied.reject(refusedAs(refused.reason, nodeOf(refused.leader)));
    return applied.promise;
  }

  async #forward(
    to: NodeId,
    command: Uint8Array,
    patience: Patience,
    isRepeatable: boolean,
  ): Promise<Committed> {
    const { calls, group, electionTimeoutMs } = this.#options;
    // A leader that says nothing for so long may have a successor.
    const timeoutMs = Math.min(patience.timeoutMs, isRepeatable ? 2 * electionTimeoutMs : Infinity);
    const question = encodeForwarded({ group: group.number, timeoutMs, command });
    return decodeCommitted(await calls.call(to, 'propose', question, { ...patience, timeoutMs }));
  }

  async #confirm(reliesOnLease: boolean, patience: Patience): Promise<void> {
    const { expectations, group } = this.#options;
    const confirmed = expectations.open<void>({ late: notConfirmed, ...patience });
    group.read((isServed) => {
      if (isServed) confirmed.resolve();
      else confirmed.reject(dropped('The read was dropped, as its leader was lost.'));
    }, reliesOnLease);
    return confirmed.promise;
  }

  /** A node whose disk is full can neither lead nor vote, and that is what to do something about; so are voters that are gone. */
  #explained(error: ActorError): ActorError {
    if (error.code === 'ACTOR_NO_QUORUM' && this.#options.isBereft())
      return noQuorum(
        'As far as this node knows, most voters of this group have left the cluster or came back with empty disks. If that is so on all nodes, the group is lost: make it anew under another name.',
        error.outcome,
        error,
      );
    const full = this.#options.refusal();
    const isForWant = error.code === 'ACTOR_NO_QUORUM' || error.code === 'ACTOR_LEADERSHIP_LOST';
    if (full === undefined || !isForWant) return error;
    const { message, details } = full;
    return new ActorError('ACTOR_STORAGE_FULL', message, { details, cause: error, outcome: error.outcome });
  }

  /** Tries again until time is up, as long as that can't do it twice. */
  async #persevere<T>(request: Request, attempt: (patience: Patience) => Promise<T>): Promise<T> {
    const { timeoutMs = defaultTimeoutMs, signal, isRepeatable, needsLeader } = request;
    const { runtime, leaders, pendingMaxBytes } = this.#options;
    const bytes = request.bytes + requestBytes;
    if (this.#pendingBytes > 0 && this.#pendingBytes + bytes > pendingMaxBytes) throw full();
    this.#pendingBytes += bytes;
    const untilMs = runtime.monotonicMs() + timeoutMs;
    let patience: Patience = { timeoutMs, signal };
    let outcome: Outcome = 'none';
    try {
      for (;;) {
        try {
          if (needsLeader && !leaders.isKnown) await leaders.known(patience);
          return await attempt(patience);
        } catch (error) {
          if (!isActorError(error)) throw error;
          if (error.outcome === 'unknown') outcome = 'unknown';
          if (leaders.status === 'stopped') throw stopped(outcome);
          if (!isPassing(error) || (outcome === 'unknown' && !isRepeatable))
            throw this.#explained(honest(error, outcome));
          if (runtime.monotonicMs() + retryMs >= untilMs)
            throw this.#explained(noQuorum(error.message, outcome, error));
        }
        await pause(runtime, retryMs * (0.5 + runtime.random()), signal);
        signal?.throwIfAborted();
        patience = { timeoutMs: Math.max(1, untilMs - runtime.monotonicMs()), signal };
      }
    } finally {
      this.#pendingBytes -= bytes;
    }
  }
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID */
export function demandLevel(levels: readonly ReadLevel[], level: ReadLevel = 'linearizable'): void {
  if (levels.includes(level)) return;
  const why = `Reads can be ${levels.join(' or ')} here, not "${level}".`;
  throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'level', value: level } });
}

/** Another moment or another node may do better. */
function isPassing({ code, details, outcome, retryable }: ActorError): boolean {
  // Nobody leads for too long already.
  if (code === 'ACTOR_NO_QUORUM' && outcome === 'none') return false;
  if (code === 'ACTOR_STORAGE_FULL' || details['reason'] === 'full') return false;
  return retryable && details['isForwarding'] !== false;
}

/** What one attempt may have done is not undone by the failure of the next. */
function honest(error: ActorError, outcome: Outcome): ActorError {
  if (error.code === 'ACTOR_ASK_TIMEOUT')
    return noQuorum('The leader did not answer in time; the proposal may be applied yet.', outcome, error);
  if (error.outcome === outcome) return error;
  const { code, message, details } = error;
  return new ActorError(code, message, { details, cause: error, outcome });
}

function refusedAs(reason: RefusalReason, leader: NodeId | undefined): ActorError {
  if (reason === 'not-leader') return notLeader(leader);
  return reason === 'full' ? full() : dropped('Leadership is just being handed over.');
}

function notLeader(leader: NodeId | undefined, isForwarding = true): ActorError {
  const why = leader === undefined ? 'This node does not lead.' : `This node does not lead; ${leader} does.`;
  return new ActorError('ACTOR_NOT_LEADER', why, { details: { leader, isForwarding } });
}

const notCommitted = (): ActorError =>
  noQuorum('The proposal was not committed in time; it may still be.', 'unknown');
const notConfirmed = (): ActorError => noQuorum('No majority confirmed the read in time.', 'none');

const dropped = (why: string): ActorError => new ActorError('ACTOR_PROPOSAL_DROPPED', why);

const full = (): ActorError =>
  new ActorError('ACTOR_PROPOSAL_DROPPED', 'Too much waits for a quorum.', { details: { reason: 'full' } });

function tooLarge(bytes: number, limitBytes: number): ActorError {
  const why = `A proposal has up to ${limitBytes} bytes; this one has ${bytes}.`;
  return new ActorError('ACTOR_FRAME_TOO_LARGE', why, { details: { bytes, limitBytes } });
}

function noQuorum(why: string, outcome: Outcome, cause?: ActorError): ActorError {
  return new ActorError('ACTOR_NO_QUORUM', why, { outcome, ...(cause === undefined ? {} : { cause }) });
}

/** What the body throws is the caller's own, and no reason to try again. */
function attempt<T>(body: () => T): () => T {
  try {
    const value = body();
    return () => value;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}
