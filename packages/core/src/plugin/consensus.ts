// How nodes agree. One interface for consensus that orders everything (Raft) and for replication that only converges
// (gossip): each says what it guarantees, and whoever needs a guarantee asks for it, never for a package.

import type { ActorError } from '../errors.ts';
import type { Feed, FeedOptions } from '../feed.ts';
import type { Reconfigurable } from './change.ts';
import type { PluginContext } from './context.ts';
import type { NodeAddress, NodeId } from '../runtime/node.ts';
import type { CapacitySource } from '../runtime/capacity.ts';
import type { Startable, StopOptions } from '../runtime/startable.ts';

/**
 * How fresh a read is. `linearizable`: it sees every write that was acknowledged before it began. `lease`: the same as long
 * as clocks run evenly, without asking anybody. `stale`: what this node has.
 */
export type ReadLevel = 'linearizable' | 'lease' | 'stale';

export interface Guarantees {
  /** `total`: every node applies the same values in the same order. `none`: they only converge. */
  readonly order: 'total' | 'none';
  /** Every other level is refused, never served by a weaker one. */
  readonly reads: readonly ReadLevel[];
  readonly leader: 'elected' | 'none';
  /** `agreed`: who counts is decided in the same order as everything else. */
  readonly membership: 'agreed' | 'observed';
}

/** An observer follows without a vote, and is a follower here. */
export type ConsensusStatus = 'follower' | 'candidate' | 'leader' | 'stopped';

/** Where a value stands in the order of all. */
export interface LogPlace {
  readonly index: number;
  readonly term: number;
  /**
   * Only in a log that has lost its last entries, as one in a database that was restored: everything that was made of an index or counted by
   * entries, also by the lost ones, is below this number. What is handed out from now on has to be above. Nobody acts any more by what was
   * handed out before.
   */
  readonly floor?: number | undefined;
}

/**
 * The state that every node keeps alike. All of it is deterministic: the same entries give the same state and the same
 * answers on every node, whatever its clock, its chance and its memory addresses are. What `apply` throws stops the node.
 */
export interface StateMachine {
  /** Changes the state, and returns the answer to whoever proposed the entry. The bytes may be kept. */
  apply(entry: Uint8Array, at: LogPlace): Uint8Array;
  /** Reads the state. It must not change it. What it throws is the reader's error. */
  query(query: Uint8Array): Uint8Array;
  /** The state as it is at the call; entries that are applied while it is read must not show in it. */
  snapshot(): AsyncIterable<Uint8Array>;
  /** Replaces the state by that of a snapshot. The chunks may be cut elsewhere than `snapshot` cut them. */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

/**
 * A client's place in a group that applies each of its commands once. `serial` counts its commands from 1; the same command
 * sent again, through whatever node, has the same serial and gets the first answer.
 */
export interface SessionCommand {
  readonly id: number;
  readonly serial: number;
}

export interface ProposeOptions {
  /** What the value is about. Needed where `order` is `none`: the last writer of a key wins. */
  readonly key?: string | undefined;
  /** Makes it safe to repeat, by the caller and by the plugin itself. */
  readonly session?: SessionCommand | undefined;
  readonly signal?: AbortSignal | undefined;
  /** @defaultValue 5000 */
  readonly timeoutMs?: number | undefined;
}

export interface ReadOptions {
  /** For the state machine's `query`. @defaultValue no bytes */
  readonly query?: Uint8Array | undefined;
  /** @defaultValue the strongest one of the guarantees */
  readonly level?: ReadLevel | undefined;
  readonly signal?: AbortSignal | undefined;
  /** @defaultValue 5000 */
  readonly timeoutMs?: number | undefined;
}

/** What became of a proposal. */
export type Receipt =
  /** It is applied, here or at the leader, and `result` is the state machine's answer. */
  | { readonly kind: 'committed'; readonly index: number; readonly term: number; readonly result: Uint8Array }
  /** It is merged at `seenBy` nodes, and on its way to the others. */
  | { readonly kind: 'accepted'; readonly version: string; readonly seenBy: number };

export type ConsensusEvent =
  | { readonly kind: 'status-changed'; readonly status: ConsensusStatus }
  | { readonly kind: 'leader-changed'; readonly leader: NodeId | undefined; readonly term: number }
  /** The change is committed. */
  | { readonly kind: 'nodes-changed'; readonly nodes: readonly ConsensusNode[] }
  /** There was no leader for `timing.leaderTimeoutMs`; `leader-changed` ends it. */
  | { readonly kind: 'quorum-lost' }
  /** The plugin has stopped by itself: its disk failed, or an invariant does not hold. */
  | { readonly kind: 'failed'; readonly error: Error };

export interface ConsensusNode {
  readonly nodeId: NodeId;
  readonly address: NodeAddress;
  /** False for an observer: it has everything and decides nothing. */
  readonly isVoter: boolean;
}

/** A group at one node, for people on call. */
export interface GroupInspection {
  readonly name: string;
  /** `leader`, `follower`, `candidate`, `observer`, or another word of the plugin. */
  readonly role: string;
  readonly leader: NodeId | undefined;
  readonly term: number;
  readonly voters: readonly NodeId[];
  /** Up to which place of the log this node knows it to be committed, and has applied it. */
  readonly committed: number;
  readonly applied: number;
}

/** One replicated state machine. */
export interface ConsensusGroup {
  /**
   * Offers a value to all. With total order it resolves once the value is applied.
   * @throws {@link ActorError} with `outcome: 'none'` when it certainly was not and never will be applied, as
   * ACTOR_PROPOSAL_DROPPED, ACTOR_NOT_LEADER, ACTOR_FRAME_TOO_LARGE; with `'unknown'` when it may be, as ACTOR_NO_QUORUM,
   * ACTOR_LEADERSHIP_LOST; ACTOR_SESSION_EXPIRED when the session is not known any more; the signal's reason.
   */
  propose(value: Uint8Array, options?: ProposeOptions): Promise<Receipt>;
  /**
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID for a level that is not guaranteed, ACTOR_NO_QUORUM when nobody could
   * confirm it in time, ACTOR_PROPOSAL_DROPPED when too many wait; the signal's reason.
   */
  read(options?: ReadOptions): Promise<Uint8Array>;
  status(): ConsensusStatus;
  leader(): NodeId | undefined;
  /** Events from now on. */
  events(options?: FeedOptions): Feed<ConsensusEvent>;
}

export interface Consensus<G extends Guarantees = Guarantees>
  extends ConsensusGroup, Startable, Reconfigurable, CapacitySource {
  readonly guarantees: G;
  /** Which founding of the cluster this node belongs to, as soon as it is known; nobody of another one may be a member. */
  readonly clusterId?: string | undefined;
  /**
   * When the log of the cluster began, in milliseconds since 1970 and the same on all nodes: an earlier one may have had the same indexes.
   * @defaultValue the indexes of a new log are above those of earlier ones
   */
  readonly foundedMs?: number | undefined;
  /**
   * The same time in microseconds. A log grows by less than one entry per microsecond, so this number is above every lock token and epoch
   * of an earlier log, and the cluster counts both from here.
   * @defaultValue tokens count from `foundedMs`, and epochs from 1
   */
  readonly foundedUs?: number | undefined;
  /** Those that take part, as this node knows it. */
  nodes(): readonly ConsensusNode[];
  /** Each group that this node takes part in, the cluster's own first. It costs little, as people look often. */
  inspect?(): readonly GroupInspection[];
  /**
   * With total order: false until this node is a member and no vote is missing that a node could take that is there. If another
   * node goes before that, there may be no majority left. It stays true when others are lost later.
   */
  readonly isSettled?: boolean | undefined;
  /**
   * Why this node can't do its part just now, as ACTOR_STORAGE_FULL. It goes on by itself when that is over, and the others do
   * without it meanwhile.
   */
  readonly trouble?: ActorError | undefined;
  /** Brings a node in. It first catches up as an observer, and becomes a voter when one is missing. */
  addNode(nodeId: NodeId, address: NodeAddress): Promise<void>;
  removeNode(nodeId: NodeId): Promise<void>;
  /**
   * With total order: before a stop for good, gives the vote of this node to others, so that they can go on without it. Never
   * rejects for want of a majority: it says so in the log, and the node goes with its vote.
   */
  leave?(options?: StopOptions): Promise<void>;
  /** The last process of this node is proven dead. If that one was the leader, nobody has to wait until its time is over. */
  formerRunEnded?(): void;
  /**
   * With total order: another group beside this one, on the same nodes, known by its name. Every node that is to keep it
   * calls this; the first call makes the group.
   */
  replicate?(name: string, machine: StateMachine): Promise<ConsensusGroup>;
  /** With total order: begins a session for {@link SessionCommand}; resolves with its id. */
  openSession?(options?: Pick<ProposeOptions, 'signal' | 'timeoutMs'>): Promise<number>;
}

export interface ConsensusContext extends PluginContext {
  readonly machine: StateMachine;
  /** Where the first nodes may be, as far as it is known now. @defaultValue nowhere */
  readonly candidates?: (() => readonly NodeAddress[]) | undefined;
  /** False while nobody has said yet where the first nodes are: then it is too early to count them. @defaultValue true */
  readonly areCandidatesKnown?: (() => boolean) | undefined;
  /**
   * False when there may be first nodes beside the candidates: then nobody can tell what their majority is.
   * @defaultValue true
   */
  readonly isComplete?: (() => boolean) | undefined;
  /** Whether that node has gone on purpose, and is not back: nobody has to wait for it. @defaultValue nobody has */
  readonly hasLeft?: ((nodeId: NodeId) => boolean) | undefined;
  /** How many nodes have to meet before a cluster is founded. @defaultValue the majority of the candidates */
  readonly bootstrapExpect?: number | undefined;
  /** For how long nodes may act by what was agreed, without a word of the leader, in milliseconds. */
  readonly leaseMs?: number | undefined;
  /**
   * Returns the longest lease that any node may count at present, in milliseconds. It exceeds `leaseMs` while the configs of the nodes differ.
   * @defaultValue all nodes have `leaseMs`
   */
  readonly longestLeaseMs?: (() => number) | undefined;
}
export type ConsensusFactory<G extends Guarantees = Guarantees> = ((
  context: ConsensusContext,
) => Consensus<G>) & {
  /** The guarantee, where the factory can tell it: a host that needs another one refuses the factory at once. */
  readonly order?: G['order'] | undefined;
  /** The lease that suits it, in milliseconds, for hosts whose user gives none. */
  readonly leaseMs?: number | undefined;
};
