// The interface that tells a node who owns each shard. With a total-order consensus, the nodes agree on the
// owners. Without one, each node computes them from its own view of the membership.

import type { ActorError, NodeId, Unsubscribe } from '@actor/core';
import type { ChangedTypes, EntityTypeSpec } from './entity-type-spec.ts';
import type { Host, StoredFormat } from './host.ts';
import type { StoreBindings } from './store-binding.ts';

export interface Owner {
  readonly nodeId: NodeId;
  /** The URL origin at which the owner's actors are reached, including the scheme. */
  readonly origin: string;
  /**
   * The shard's epoch, a fencing number that increases with each change of owner. It is undefined without a
   * consensus.
   */
  readonly epoch: number | undefined;
  /** True if the owner is this node. */
  readonly isHere: boolean;
  /** True if the owner is releasing the shard, either to another node or to itself in a higher epoch. */
  readonly isLeaving: boolean;
  /**
   * True if this node has to release the shard although it stays in the cluster, for example for rebalancing
   * or to raise the epoch. Unlike a move during shutdown, such a move has no deadline.
   */
  readonly isMoveVoluntary?: boolean;
  /**
   * The shard's epoch in the shard table, which other nodes use. It is higher than `epoch` if the table
   * raised it while this node was delaying the shard's move.
   */
  readonly announcedEpoch?: number;
}

export interface Ownership {
  /**
   * Registers an additional entity type that this node can host.
   * @param stateVersion - The highest state version that the application can read. The default is 1.
   * @param readerVersion - The lowest state version that can read what it stores. The default is `stateVersion`.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the cluster uses a different shard count for the
   * entity type.
   */
  host(spec: EntityTypeSpec, stateVersion?: number, readerVersion?: number): Promise<void>;
  /**
   * Checks an entity type before it is registered, and throws synchronously for problems that would make
   * `host` reject later. Implementations that need a reply from other nodes omit this method.
   * @defaultValue problems are reported only by `host`
   */
  admit?(spec: EntityTypeSpec, stateVersion: number): void;
  /**
   * Announces whether this node accepts shards of an entity type. While it doesn't, they go to nodes that
   * do. It may be called before `host`.
   */
  setAcceptsShards(type: string, isAccepting: boolean): void;
  /**
   * Announces that this node reads and writes a version of a format, so that the type's shards don't move to older code
   * that lacks it. It may be called before `host`, and is cheap to repeat.
   * @defaultValue placement ignores formats
   */
  announceFormat?(type: string, format: StoredFormat, version: number): void;
  /** The store of each entity type. Undefined without a consensus. */
  readonly storeBindings?: StoreBindings;
  /** Subscribes to the evictions of this node. The listener is called before the node registers again. */
  onEvicted?(listener: () => void): Unsubscribe;
  /**
   * Subscribes to the hosts that lose their shards without a handover. The listener is called after those of `onChange`.
   * A host that leaves gracefully is not reported, because it still forwards the calls that it has received.
   */
  onHostLost?(listener: (host: Host) => void): Unsubscribe;
  /** Returns the names of the entity types that any node is known to host. A name may occur more than once. */
  entityTypes?(): readonly string[];
  /** Returns the entity type's shard count, or undefined if this node knows no host of that type. */
  shardsOf(type: string): number | undefined;
  /** Returns the shard's owner, or undefined if this node knows of none. */
  ownerOf(type: string, shard: number): Owner | undefined;
  /**
   * True if this node may act as an owner right now. It is checked before every entity message, so it must be
   * cheap.
   */
  readonly isHeld: boolean;
  /** Returns true if the consensus lists another node as a host, whether or not the membership knows that node. */
  hasHostOtherThan?(nodeId: NodeId): boolean;
  /** The reason why no shard can get an owner right now, or undefined if shards can be assigned. */
  readonly outage: ActorError | undefined;
  /** The reason why this node has left its shards to other nodes. It may learn their new owners late, or never. */
  readonly withdrawal?: ActorError | undefined;
  /**
   * Delays a move of a shard until its running handlers finish. It applies only while this node stays in the
   * cluster. The shard keeps its current epoch until it is released.
   * @defaultValue moves can't be delayed
   */
  delayMove?(type: string, shard: number): void;
  /**
   * Suspends or resumes a delayed move. While the move is suspended, the shard handles new messages normally.
   * Listeners are called before this method returns. It has no effect once the shard is released.
   */
  postponeMove?(type: string, shard: number, isPostponed: boolean): void;
  /**
   * Gives up a shard that is moving, after all its entities have stopped. Returns false if the shard stays on
   * this node. That happens if this incarnation is not its owner in the given epoch, or if the shard only
   * needs a higher epoch.
   */
  release(type: string, shard: number, epoch: number | undefined): boolean;
  /**
   * Reports that the shard holds a state that needs a newer application version. Returns true if the shard
   * now moves to a node that can read it. If there is no such node yet, the shard moves when one joins.
   */
  reportUnreadableState(
    type: string,
    shard: number,
    epoch: number | undefined,
    stateVersion: number,
  ): boolean;
  /**
   * Requests a higher epoch for a shard, because a state store has rejected this node's
   * `epoch` and has already `seen` a higher one. This happens after the consensus log was recreated.
   *
   * The shard is first marked as leaving, so that its handlers finish. The later call of
   * `release` then raises the epoch above `seen`. The returned promise doesn't wait for that.
   */
  surpass(type: string, shard: number, epoch: number, seen: number): Promise<void>;
  /**
   * Subscribes to ownership changes. The listener receives the affected entity types; a change of `isHeld`
   * affects all of them.
   */
  onChange(listener: (types?: ChangedTypes) => void): Unsubscribe;
  /**
   * Prepares this node to leave: it gets no new shards, and its current shards move to other nodes.
   * @param retained - Entity types that this node keeps hosting until `handOver` is called again. It has no
   * effect on types whose owners are decided by consensus.
   */
  handOver(retained?: ReadonlySet<string>): void;
  /**
   * Gives up ownership after all entities have stopped, with retries until the deadline. Lock holders get half of that
   * time to release their locks.
   */
  leave(deadlineMs: number): Promise<void>;
  stop(): void;
}
