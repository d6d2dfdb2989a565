// The messages that the nodes of a Raft group exchange. They are plain data, and the driver chooses their
// encoding.
import type { Entry, SnapshotMark } from './entry.ts';
import type { PeerId } from './peer.ts';

interface Addressed {
  readonly from: PeerId;
  readonly to: PeerId;
  /**
   * The sender's term. In a pre-vote request and in its grant, this is the term of the prospective election.
   */
  readonly term: number;
}

/** A message between the leader and one follower. The follower echoes `session` in its reply. */
interface Led extends Addressed {
  /**
   * The id of the leader's replication session with this follower. It changes when the follower is removed
   * and added again, so that the leader can ignore replies from the earlier membership.
   */
  readonly session: number;
}

export interface RequestVote extends Addressed {
  readonly kind: 'request-vote';
  /**
   * Whether this is a pre-vote, which tests if the candidate could win and doesn't bind the voter (thesis
   * §9.6).
   */
  readonly isPreVote: boolean;
  /**
   * Whether the leader requested this election. If so, voters respond even though they have a live leader.
   */
  readonly isTransfer: boolean;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

export interface VoteReply extends Addressed {
  readonly kind: 'vote-reply';
  readonly isPreVote: boolean;
  readonly isGranted: boolean;
}

export interface AppendEntries extends Led {
  readonly kind: 'append-entries';
  readonly prevIndex: number;
  readonly prevTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
}

export interface AppendReply extends Led {
  readonly kind: 'append-reply';
  /**
   * On success, the last index known to match the leader's log. On rejection, the `prevIndex` that did not
   * match.
   */
  readonly index: number;
  readonly isRejected: boolean;
  /** Whether the follower lost entries that it may have acknowledged. */
  readonly isDamaged: boolean;
  /**
   * On rejection, the last index at which the logs could match. `hintTerm` is the follower's term at that
   * index.
   */
  readonly hintIndex: number;
  readonly hintTerm: number;
}

export interface Heartbeat extends Led {
  readonly kind: 'heartbeat';
  readonly commit: number;
  /**
   * The sequence number of this heartbeat round. Replies from a majority prove that the sender was still the
   * leader when the round started.
   */
  readonly round: number;
}

export interface HeartbeatReply extends Led {
  readonly kind: 'heartbeat-reply';
  readonly round: number;
  /**
   * Whether the follower's disk has completed no write for an election timeout. Such a follower is reachable
   * but can't acknowledge entries.
   */
  readonly isStalled: boolean;
  /**
   * Whether the follower may have lost acknowledged entries, as in {@link AppendReply}. If so, the leader
   * probes its log again.
   */
  readonly isDamaged: boolean;
}

/**
 * Tells a follower to install a snapshot. The driver passes it to the core once all snapshot data has
 * arrived, and the core responds with an {@link AppendReply}.
 */
export interface InstallSnapshot extends Led {
  readonly kind: 'install-snapshot';
  readonly snapshot: SnapshotMark;
}

/** Tells the target of a leadership transfer to start an election immediately (thesis §3.10). */
interface TimeoutNow extends Addressed {
  readonly kind: 'timeout-now';
}

/** A follower's request for the commit index at which a read is linearizable (ReadIndex). */
export interface ReadRequest extends Addressed {
  readonly kind: 'read-request';
  readonly id: number;
}

export interface ReadReply extends Addressed {
  readonly kind: 'read-reply';
  readonly id: number;
  readonly index: number;
}

export type Message =
  | RequestVote
  | VoteReply
  | AppendEntries
  | AppendReply
  | Heartbeat
  | HeartbeatReply
  | InstallSnapshot
  | TimeoutNow
  | ReadRequest
  | ReadReply;

/**
 * Returns whether the message is a pre-vote request or a granted pre-vote. Such a message carries the term of
 * a possible future election, so the receiver must not adopt that term.
 */
export const isHypothetical = (message: Message): boolean =>
  (message.kind === 'request-vote' && message.isPreVote) ||
  (message.kind === 'vote-reply' && message.isPreVote && message.isGranted);

/** Returns whether the message is of a type that only the leader sends to a follower. */
export const isLeaders = (message: Message): message is AppendEntries | Heartbeat | InstallSnapshot =>
  message.kind === 'append-entries' || message.kind === 'heartbeat' || message.kind === 'install-snapshot';
