// Tracks the lease lengths of nodes whose configs differ, as they do while a rolling deploy changes
// `leaseMs`. Ownership is safe as long as no host uses a longer lease than the leader waits for. Each host
// therefore writes its configured length to the shard table before it gets a lease, and the leader waits for
// the longest one.
//
// Nodes of older library releases neither write their length nor read those of others. So the leader also
// waits for the length that such a node reports. And because such a node may become the leader, no host uses
// a longer lease than that node would wait for.

import type { NodeId } from '@actor/core';
import { longestLeaseMs } from './agreement.ts';
import type { Host } from './host.ts';
import type { ShardTable } from './shard-table.ts';
import { setNewest } from '../../primitives/bounded-map.ts';

/**
 * The feature flag by which a node tells its peers that it records its lease length in the shard table, and
 * that as the leader it waits for the longest recorded lease.
 */
export const hostLeasesFeature = 'host-leases';
const legacyNodesMax = 1_024;

export interface LeaseLengthsOptions {
  readonly table: Pick<ShardTable, 'hosts' | 'agreement'>;
  /** The `leaseMs` of this node's config. */
  readonly configuredMs: number;
  /** Whether the node takes part in the consensus, and so may become the leader. */
  readonly mayLead: (nodeId: NodeId) => boolean;
  /**
   * Called when the lease length that this node may use has become shorter. The node should then renew its
   * lease immediately.
   */
  readonly onLeaseShortened: () => void;
}

export class LeaseLengths {
  readonly #options: LeaseLengthsOptions;
  /**
   * The lease lengths that nodes of earlier releases have reported. An entry is kept after its node is
   * upgraded, because the old process may stay in the shard table until its lease expires.
   */
  readonly #legacyLeases = new Map<NodeId, { readonly leaseMs: number; isUpgraded: boolean }>();

  constructor(options: LeaseLengthsOptions) {
    this.#options = options;
  }

  /** The longest lease that this node may use. */
  get ownMs(): number {
    const { table, configuredMs } = this.#options;
    return (
      table.agreement.settings.leaseMs ??
      Math.min(configuredMs, ...this.#leasesOfLegacyLeaderCandidates().values())
    );
  }

  /** The longest lease that any host may hold. */
  get longestMs(): number {
    const { table, configuredMs } = this.#options;
    const { settings, behind } = table.agreement;
    let longestMs = longestLeaseMs(table.agreement, configuredMs);
    for (const host of table.hosts.values())
      if (settings.leaseMs === undefined || behind.includes(host.id))
        longestMs = Math.max(longestMs, this.#leaseMsOf(host) ?? 0);
    return longestMs;
  }

  get warnings(): readonly string[] {
    const { table, configuredMs } = this.#options;
    if (table.agreement.settings.leaseMs !== undefined) return [];
    const others = this.#leasesOfLegacyLeaderCandidates();
    for (const host of table.hosts.values()) others.set(host.nodeId, this.#leaseMsOf(host) ?? configuredMs);
    const other = [...others].find(([, leaseMs]) => leaseMs !== configuredMs);
    if (other === undefined) return [];
    return [
      `leaseMs is ${configuredMs} on this node and ${other[1]} on "${other[0]}", so a failover takes as long as the longest lease. Give all nodes the same leaseMs.`,
    ];
  }

  /** Records the lease length of a node of an earlier release. */
  recordLegacyLease(nodeId: NodeId, leaseMs: number): void {
    setNewest(this.#legacyLeases, nodeId, { leaseMs, isUpgraded: false }, legacyNodesMax);
    if (leaseMs < this.#options.configuredMs) this.#options.onLeaseShortened();
  }

  /** Records that the node runs a release with {@link hostLeasesFeature}. */
  recordUpgrade(nodeId: NodeId): void {
    const known = this.#legacyLeases.get(nodeId);
    if (known !== undefined) known.isUpgraded = true;
  }

  #leaseMsOf({ leaseMs, nodeId }: Host): number | undefined {
    return typeof leaseMs === 'number' ? leaseMs : this.#legacyLeases.get(nodeId)?.leaseMs;
  }

  #leasesOfLegacyLeaderCandidates(): Map<NodeId, number> {
    const lengths = new Map<NodeId, number>();
    for (const [nodeId, { leaseMs, isUpgraded }] of this.#legacyLeases)
      if (!isUpgraded && this.#options.mayLead(nodeId)) lengths.set(nodeId, leaseMs);
    return lengths;
  }
}
