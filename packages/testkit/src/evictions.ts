// Detects when the cluster evicts a node from the ownership table, and records how much of that node's lease
// is left. The check runs as soon as any node applies the log entry with the eviction.

import type { ClusterConfig, ClusterManager, OwnershipInspection } from '@actor/cluster';
import type { LogPlace } from '@actor/core';

type Host = OwnershipInspection['hosts'][number];

export class EvictionDetector {
  readonly #getLeaseLeftMs: (host: Host) => number | undefined;
  readonly #onEvicted: (host: Host, leaseLeftMs: number) => void;
  /**
   * The nodes that the cluster has evicted. They are still monitored, because an evicted node must not obtain
   * a lease afterwards. A node is removed from this list when it obtains a lease, rejoins or stops.
   */
  #evictedHosts: readonly Host[] = [];
  /** The index of the latest consensus log entry that any node has applied. */
  #lastAppliedIndex = 0;
  #hosts: readonly Host[] = [];
  /** The longest lease duration that the cluster's settings have had during the run. */
  leaseMaxMs = 0;

  /**
   * Creates the detector.
   * @param leaseLeftMs - Returns the host's remaining lease time, or undefined if that incarnation has ended.
   * @param evicted - Called when a host is evicted, and again if it obtains a lease afterwards.
   */
  constructor(
    leaseLeftMs: (host: Host) => number | undefined,
    evicted: (host: Host, leaseLeftMs: number) => void,
  ) {
    this.#getLeaseLeftMs = leaseLeftMs;
    this.#onEvicted = evicted;
  }

  /** Wraps a node's consensus plugin so that every applied log entry is checked for evictions. */
  wrapConsensus(
    consensus: NonNullable<ClusterConfig['consensus']>,
    cluster: () => ClusterManager,
  ): NonNullable<ClusterConfig['consensus']> {
    // A basic consensus has no state machine, and evicts no node.
    if ('createBasic' in consensus) return consensus;
    const factory: typeof consensus = (context) => {
      const { machine } = context;
      const apply = machine.apply.bind(machine);
      machine.apply = (entry, at) => {
        const result = apply(entry, at);
        this.#onApplied(at, cluster());
        return result;
      };
      return consensus(context);
    };
    return Object.assign(factory, { order: consensus.order });
  }

  #onApplied({ index }: LogPlace, cluster: ClusterManager): void {
    if (index <= this.#lastAppliedIndex) return;
    this.#lastAppliedIndex = index;
    const { ownership, settings } = cluster.inspect();
    const { hosts = [] } = ownership ?? {};
    this.leaseMaxMs = Math.max(this.leaseMaxMs, settings?.leaseMs ?? 0);
    const isInTable = ({ nodeId, incarnation }: Host): boolean =>
      hosts.some((host) => host.nodeId === nodeId && host.incarnation === incarnation);
    const removed = this.#hosts.filter((host) => !isInTable(host));
    this.#evictedHosts = [...this.#evictedHosts, ...removed].filter((host) => {
      const leftMs = isInTable(host) ? undefined : this.#getLeaseLeftMs(host);
      if (leftMs !== undefined && (leftMs > 0 || removed.includes(host))) this.#onEvicted(host, leftMs);
      return leftMs === 0;
    });
    this.#hosts = hosts;
  }
}
