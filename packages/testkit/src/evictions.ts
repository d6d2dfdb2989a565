// Detects when the cluster evicts a node from the ownership table, and records how much of that node's lease
// is left. The check runs as soon as any node applies the log entry with the eviction.

import type { ClusterConfig, ClusterManager, OwnershipInspection } from '@actor/cluster';
import type { LogPlace } from '@actor/core';
import type { SimulatedProcess } from './simulated-process.ts';

type Host = OwnershipInspection['hosts'][number];

export class EvictionDetector {
  readonly #findProcess: (host: Host) => SimulatedProcess | undefined;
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

  /** @param findProcess - Returns the host's process, or undefined if that incarnation has ended. */
  constructor(findProcess: (host: Host) => SimulatedProcess | undefined) {
    this.#findProcess = findProcess;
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
      const process = isInTable(host) ? undefined : this.#findProcess(host);
      const leaseLeftMs = process?.cluster.inspect().ownership?.leaseLeftMs;
      if (leaseLeftMs !== undefined && (leaseLeftMs > 0 || removed.includes(host)))
        process?.record({ kind: 'evicted', process: process.id, leaseLeftMs });
      return leaseLeftMs === 0;
    });
    this.#hosts = hosts;
  }
}
