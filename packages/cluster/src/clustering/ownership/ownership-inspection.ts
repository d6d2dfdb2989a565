// What `inspect()` reports about the shard table and this node's lease.

import type { NodeId } from '@actor/core';

/** The nodes that can own entities and hold locks, according to this node's copy of the shard table. */
export interface OwnershipInspection {
  /** The nodes that are registered in the shard table, each with its registered incarnation. */
  readonly hosts: readonly { readonly nodeId: NodeId; readonly incarnation: number }[];
  /** The time left on this node's ownership lease, in milliseconds. It is 0 if the node holds no lease. */
  readonly leaseLeftMs: number;
  /** The number of lock requests in the cluster that hold a lock or are waiting for one. */
  readonly lockClaims: number;
  /** Set while this node has given up its entities and locks, because it keeps failing at work that other nodes complete. */
  readonly isWithdrawn?: true | undefined;
  /**
   * The number of shards that this node has moved as the leader, by reason: to balance the
   * `load`, to balance the shard `count`, or `forced` because the owner was lost or no longer eligible.
   */
  readonly moves?: { readonly load: number; readonly count: number; readonly forced: number } | undefined;
}
