// Sees whom the nodes take out of those that may own anything, at the moment at which the first of them knows, and how much of his
// lease is left then.

import type { ClusterConfig, ClusterManager, OwnershipInspection } from '@actor/cluster';
import type { LogPlace } from '@actor/core';

type Host = OwnershipInspection['hosts'][number];

export class Evictions {
  readonly #leaseLeftMs: (host: Host) => number | undefined;
  readonly #evicted: (host: Host, leaseLeftMs: number) => void;
  /** Who has been taken out, and is not back. */
  #out: readonly Host[] = [];
  /** The last entry of the log that any node has applied, and who was in the table then. */
  #index = 0;
  #hosts: readonly Host[] = [];
  /** The longest lease that a node had when it was the first to apply an entry. */
  leaseMaxMs = 0;

  /**
   * @param leaseLeftMs - for how long the host would still act; undefined when that life of its node is over
   * @param evicted - called when a host is taken out, and again when it gets a lease afterwards
   */
  constructor(
    leaseLeftMs: (host: Host) => number | undefined,
    evicted: (host: Host, leaseLeftMs: number) => void,
  ) {
    this.#leaseLeftMs = leaseLeftMs;
    this.#evicted = evicted;
  }

  /** The consensus of a node, whose log is looked at from now on. */
  watched(
    consensus: NonNullable<ClusterConfig['consensus']>,
    cluster: () => ClusterManager,
  ): NonNullable<ClusterConfig['consensus']> {
    const factory: typeof consensus = (context) => {
      const { machine } = context;
      const apply = machine.apply.bind(machine);
      machine.apply = (entry, at) => {
        const answer = apply(entry, at);
        this.#applied(at, cluster());
        return answer;
      };
      return consensus(context);
    };
    return Object.assign(factory, { order: consensus.order });
  }

  #applied({ index }: LogPlace, cluster: ClusterManager): void {
    if (index <= this.#index) return;
    this.#index = index;
    const { ownership, settings } = cluster.inspect();
    const { hosts = [] } = ownership ?? {};
    this.leaseMaxMs = Math.max(this.leaseMaxMs, settings?.leaseMs ?? 0);
    const isThere = ({ nodeId, incarnation }: Host): boolean =>
      hosts.some((host) => host.nodeId === nodeId && host.incarnation === incarnation);
    const gone = this.#hosts.filter((host) => !isThere(host));
    this.#out = [...this.#out, ...gone].filter((host) => {
      const leftMs = isThere(host) ? undefined : this.#leaseLeftMs(host);
      if (leftMs !== undefined && (leftMs > 0 || gone.includes(host))) this.#evicted(host, leftMs);
      return leftMs === 0;
    });
    this.#hosts = hosts;
  }
}
