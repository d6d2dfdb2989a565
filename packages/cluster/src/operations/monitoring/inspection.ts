// The types of the snapshots that `inspect()` and `inspectAll()` return. Nodes of different releases exchange them, so fields may be added
// but never removed.

import type {
  CapacityUsage,
  GroupInspection,
  Member,
  NodeId,
  SystemInspection,
  SystemStats,
} from '@actor/core';
import type {
  EntitiesInspection,
  ShardsInspection,
} from '../../entity-engine/entities/entities-inspection.ts';
import type { Health } from './health.ts';
import type { ClusterStatus, NodeRole } from './cluster-event.ts';
import type { LongRun } from './long-runs.ts';
import type { TrendInspection } from './trend.ts';
import type { OutboxInspection } from '../../entity-engine/outbox/outbox-inspection.ts';
import type { OwnershipInspection } from '../../clustering/ownership/ownership-inspection.ts';

/** A snapshot of one node. See {@link ClusterManager.inspect}. */
export interface Inspection extends SystemInspection {
  readonly nodeId: NodeId;
  readonly appVersion: string | undefined;
  /** The version of the node's release of the library. A node of the previous release has version 8, and omits it. */
  readonly releaseVersion?: number | undefined;
  /**
   * The cluster's committed version, which {@link ClusterManager.upgrade} raises to `releaseVersion`. Undefined until the
   * node knows it, and if no consensus is configured.
   */
  readonly clusterVersion?: number | undefined;
  readonly status: ClusterStatus;
  readonly health: Health;
  /** True if the node is paused, and absent otherwise. See {@link ClusterManager.resume}. */
  readonly isPaused?: boolean | undefined;
  /** The time since `start()` was called, in milliseconds. */
  readonly uptimeMs: number;
  /** The longest event loop delay in roughly the last ten seconds. Undefined before the node has started. */
  readonly eventLoopDelayMs: number | undefined;
  /** The event loop utilization over the last few seconds, from 0 to 1. Undefined while the node is not running. */
  readonly load?: number | undefined;
  readonly role: NodeRole;
  readonly leader: NodeId | undefined;
  readonly address: string | undefined;
  readonly members: readonly Member[];
  /** The state of the link to each other member. */
  readonly links: readonly LinkInspection[];
  readonly actors: SystemStats;
  /** Statistics for each entity type that this node hosts. */
  readonly entities: readonly EntitiesInspection[];
  /** The shards that this node owns, for each entity type that it hosts. */
  readonly shards: readonly ShardsInspection[];
  /** The outbox messages in each store, as far as this node scans it. Absent if no store of the node has a queue. */
  readonly outbox?: readonly OutboxInspection[] | undefined;
  /** Up to 100 handlers that have been running for several seconds, the longest-running first. */
  readonly longRuns: readonly LongRun[];
  /** Message throughput and latency over the last five minutes. */
  readonly trend?: TrendInspection | undefined;
  /** The state of shard ownership. Undefined if no consensus is configured. */
  readonly ownership?: OwnershipInspection | undefined;
  /** The cluster-wide settings that the node uses. Undefined if no consensus is configured. */
  readonly settings?: SettingsInspection | undefined;
  /** The consensus groups on this node, starting with the cluster's own. Empty if no consensus is configured. */
  readonly groups: readonly GroupInspection[];
  /** The components that were started with `cluster.open()` and have not stopped, at most 20. */
  readonly parts?: readonly PartInspection[] | undefined;
  /** The usage of each capacity limit, the fullest first. */
  readonly capacity?: readonly CapacityUsage[] | undefined;
  /**
   * True if the snapshot came from another node that truncated its lists and strings to fit the size limit of
   * the reply.
   */
  readonly isShortened?: boolean | undefined;
}

/** The cluster-wide settings, as one node currently uses them. */
export interface SettingsInspection {
  /**
   * The version of the latest `reconfigureCluster()` change that the node has applied. It is 0 while the node
   * uses the values of its own config.
   */
  readonly version: number;
  readonly leaseMs: number;
  readonly electionTimeoutMs: number;
}

/** The state of the link to another node. */
export interface LinkInspection {
  readonly nodeId: NodeId;
  readonly isUp: boolean;
  /** The size of the actor messages that the other node has not yet acknowledged, in bytes. */
  readonly queuedBytes: number;
  /** The number of times that the link has reconnected. */
  readonly reconnects: number;
}

/** The state of one {@link NodePart}. */
export interface PartInspection {
  readonly name: string;
  /** The lifecycle status of the part. `failed` means that the part failed to start. */
  readonly status: 'starting' | 'running' | 'stopping' | 'failed';
  /** The result of the part's `inspect()` method. Empty unless the part is running. */
  readonly details: Readonly<Record<string, string | number | boolean>>;
  /** The error message if the part's `start()` or `inspect()` failed. */
  readonly error?: string | undefined;
}

/** A snapshot of all nodes. See {@link ClusterManager.inspectAll}. */
export interface ClusterInspection {
  readonly clusterName: string;
  /** The start time of the collection, as a Unix timestamp in milliseconds on the collecting node's clock. */
  readonly atMs: number;
  /** The node that collected the snapshots. */
  readonly by: NodeId;
  /** The snapshot of each node that replied, sorted by `nodeId`. */
  readonly nodes: readonly Inspection[];
  /** The expected nodes for which there is no snapshot, sorted by `nodeId`. */
  readonly missing: readonly MissingNode[];
}

export interface MissingNode {
  readonly nodeId: NodeId;
  /**
   * Why the snapshot is missing. `lost`: the node was declared dead. `silent`: the node is unreachable or did
   * not reply in time. `untold`: the node was not asked, because its release is too old or the cluster has
   * too many members.
   */
  readonly kind: 'lost' | 'silent' | 'untold';
  /** A human-readable explanation. */
  readonly why: string;
}
