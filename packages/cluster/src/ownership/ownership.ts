// Who owns which shard, as far as this node may rely on it. With a consensus of total order the nodes have agreed on it;
// without one each node works it out from the members that it sees.

import type { ActorError, NodeId, Unsubscribe } from '@actor/core';
import type { ChangedKinds, Kind } from './kind.ts';

export interface Owner {
  readonly nodeId: NodeId;
  /** Where its actors are reached, scheme included. */
  readonly origin: string;
  /** Which ownership of the shard it is; undefined where nothing is agreed on. */
  readonly epoch: number | undefined;
  /** It is this node. */
  readonly isHere: boolean;
  /** It lets the shard go: to another node that is ready, or to itself in a higher epoch. */
  readonly isLeaving: boolean;
  /** True if this node is not leaving the cluster, and yet has to give the shard up or raise its epoch. Such a move has no deadline. */
  readonly isMoveVoluntary?: boolean;
  /** The epoch that other nodes know. It is higher than `epoch` if it was raised during a delayed move. */
  readonly announcedEpoch?: number;
}

export interface Ownership {
  /**
   * This node takes entities of the kind in, besides those that it takes already.
   * @param stateVersion - up to which its program can read their states; the first one by default
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID when the cluster has another number of shards for it.
   */
  host(kind: Kind, stateVersion?: number): Promise<void>;
  /**
   * Says at once what `host` would be refused for later.
   * @defaultValue nothing is known before the others have answered
   */
  admit?(kind: Kind, stateVersion: number): void;
  /** How many shards the kind has; undefined while no host is known here. */
  shardsOf(kind: string): number | undefined;
  /** Undefined when nobody is known here to own it. */
  ownerOf(kind: string, shard: number): Owner | undefined;
  /** Whether this node may act as an owner now. It is asked before each message of an entity, and costs little. */
  readonly isHeld: boolean;
  /** Why nobody can become the owner of anything now; undefined as long as somebody can. */
  readonly outage: ActorError | undefined;
  /**
   * Delays the voluntary move of a shard in which entities are running. The shard keeps its present epoch until it is released.
   * @defaultValue moves can't be delayed
   */
  delayMove?(kind: string, shard: number): void;
  /**
   * Sets whether a shard with a delayed move handles messages as if it stayed. Listeners are called before this returns. It has no effect once
   * the shard is released.
   */
  postponeMove?(kind: string, shard: number, isPostponed: boolean): void;
  /** Everything of the shard has ended here, which is to leave. False when this life of the node can't let it go, or only raises its epoch. */
  release(kind: string, shard: number, epoch: number | undefined): boolean;
  /**
   * The shard has a state that only a program with that version can read. True when it goes to a node with such a program; it
   * does so later, when there is none yet.
   */
  outgrown(kind: string, shard: number, epoch: number | undefined, stateVersion: number): boolean;
  /**
   * A store has seen a later epoch for that shard than the one in which this node owns it. Where that comes from an earlier log, the shard gets
   * an epoch above it. Until then it counts as leaving: its handlers finish, and `release` raises the epoch. Does not wait for that.
   */
  surpass(kind: string, shard: number, epoch: number, seen: number): Promise<void>;
  /** Called whenever an answer may have changed, with the kinds that it is about. `isHeld` is about all. */
  onChange(listener: (kinds?: ChangedKinds) => void): Unsubscribe;
  /**
   * The node is to leave: it gets nothing any more, and whatever it has is for others.
   * @param retained - entity types without agreed owners that the node keeps until a later call
   */
  handOver(retained?: ReadonlySet<string>): void;
  /** The node leaves, and its entities have ended. @param deadlineMs - for whatever else is done under its lease */
  leave(deadlineMs: number): Promise<void>;
  stop(): void;
}
