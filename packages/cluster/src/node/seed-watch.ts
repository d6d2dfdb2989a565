// Waits for a seed node that has stopped, and joins it as soon as it listens again. A seed may know no addresses
// itself. If it returns without its data, it bootstraps a new cluster unless a member reaches it first.

import { formatAddress, type Member, type NodeAddress } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { CompleteConfig } from '../config/config.ts';
import type { Coordination } from './coordination.ts';
import type { Incarnation } from './incarnation.ts';
import { isFromOtherCluster, isRejection } from './peer-search.ts';
import type { Seeds } from './seeds.ts';

/** The parts of a node that outlive its incarnations, or lead to the current one. */
export interface NodeParts {
  readonly config: () => CompleteConfig;
  readonly seeds: Seeds;
  /** Returns the most recent incarnation that has started. */
  readonly incarnation: () => Incarnation | undefined;
  readonly coordination: () => Coordination | undefined;
  readonly join: (address: NodeAddress, signal: AbortSignal) => Promise<void>;
}

/** Well below the half second for which a Raft node without addresses waits before it bootstraps. */
const probeIntervalMs = 150;
/** After this time, only the periodic search looks for the seed. */
const watchMaxMs = 600_000;

export class SeedWatch {
  readonly #node: NodeParts;
  readonly #watches = new Map<string, AbortController>();
  #isStopped = false;

  constructor(node: NodeParts) {
    this.#node = node;
  }

  watchIfSeed({ nodeId, address }: Member): void {
    const { config, seeds, incarnation } = this.#node;
    const { discovery, host } = incarnation()?.components ?? {};
    const { bootstrapExpect = 1 } = config();
    const discovered = discovery?.isComplete === true ? discovery.knownAddresses : [];
    // A seed that needs other nodes can wait for the periodic search, but that forgets the addresses of `join()`.
    for (const seed of bootstrapExpect > 1 ? seeds.joined : seeds.bootstrapCandidates(discovered))
      if (formatAddress(seed) === formatAddress(address) || host?.addresses.nodeAt(seed) === nodeId)
        this.watch(seed);
  }

  /** Dials a member as soon as it restarts, if the consensus would let it bootstrap a cluster of its own. */
  watch(address: NodeAddress): void {
    if (this.#node.coordination()?.traits.isProvisional === undefined || this.#isStopped) return;
    const key = formatAddress(address);
    if (this.#watches.has(key)) return;
    const controller = new AbortController();
    this.#watches.set(key, controller);
    void this.#run(address, controller.signal).finally(() => this.#watches.delete(key));
  }

  stop(): void {
    this.#isStopped = true;
    for (const controller of this.#watches.values()) controller.abort();
  }

  async #run(address: NodeAddress, signal: AbortSignal): Promise<void> {
    const { config, incarnation, join } = this.#node;
    const { runtime } = config();
    const untilMs = runtime.monotonicMs() + watchMaxMs;
    while (runtime.monotonicMs() < untilMs) {
      await pause(runtime, probeIntervalMs, signal);
      if (signal.aborted) return;
      try {
        const isRefused = await incarnation()?.components.host.addresses.isRefused?.(address);
        if (isRefused !== true) return await join(address, signal);
      } catch (error) {
        // A seed that has formed another cluster will be emptied and restarted again.
        if (isRejection(error) && !isFromOtherCluster(error)) return;
      }
    }
  }
}
