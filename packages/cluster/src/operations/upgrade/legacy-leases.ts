// Finds out the `leaseMs` of peers that run an earlier release. Those releases don't record the value in the
// replicated shard table, so this class requests the peer's `inspect()` snapshot and reads the value from
// there.

import type { NodeId, Runtime, Timer } from '@actor/core';
import type { PeerFeatures } from '@actor/core/plugin';
import type { Inspection } from '../monitoring/inspection.ts';
import { hostLeasesFeature, type LeaseLengths } from '../../clustering/ownership/lease-lengths.ts';

export interface LegacyLeasesOptions {
  readonly features: PeerFeatures;
  readonly lengths: Pick<LeaseLengths, 'recordLegacyLease' | 'recordUpgrade'>;
  readonly runtime: Runtime;
  /** Requests the inspection of a node. Returns false if the node is gone, or its release doesn't support inspections. */
  readonly request: (nodeId: NodeId) => boolean;
}

const retryDelayMs = 500;

export class LegacyLeases {
  readonly #options: LegacyLeasesOptions;
  readonly #retryTimers = new Map<NodeId, Timer>();
  #isStopped = false;

  constructor(options: LegacyLeasesOptions) {
    this.#options = options;
    options.features.onIntroduced((nodeId, names) => {
      this.#cancelRetry(nodeId);
      if (names.includes(hostLeasesFeature)) options.lengths.recordUpgrade(nodeId);
      else this.#requestInspection(nodeId);
    });
  }

  /**
   * Records the `leaseMs` from a peer's inspection. Ignores inspections of peers whose value is not being
   * requested.
   */
  handleInspection({ nodeId, settings }: Inspection): void {
    if (!this.#retryTimers.has(nodeId)) return;
    this.#cancelRetry(nodeId);
    const leaseMs = settings?.leaseMs;
    if (typeof leaseMs === 'number' && leaseMs > 0) this.#options.lengths.recordLegacyLease(nodeId, leaseMs);
  }

  stop(): void {
    this.#isStopped = true;
    for (const nodeId of this.#retryTimers.keys()) this.#cancelRetry(nodeId);
  }

  #requestInspection(nodeId: NodeId): void {
    const { request, runtime } = this.#options;
    this.#retryTimers.delete(nodeId);
    if (this.#isStopped || !request(nodeId)) return;
    const retry = runtime.after(retryDelayMs, () => this.#requestInspection(nodeId));
    this.#retryTimers.set(nodeId, retry);
  }

  #cancelRetry(nodeId: NodeId): void {
    this.#retryTimers.get(nodeId)?.cancel();
    this.#retryTimers.delete(nodeId);
  }
}
