// The addresses at which a node looks for peers: those in the config, those from discovery, and remembered
// ones. An address is remembered if it was passed to `join()` or belonged to a member. A stale address is
// harmless, because it only causes a failed connection attempt.

import { formatAddress, type NodeAddress } from '@actor/core';
import { setNewest } from '../primitives/bounded-map.ts';

/** The maximum number of remembered addresses, not counting those in the config. The least recently used one is evicted first. */
const rememberedMax = 64;

export interface SeedListOptions {
  readonly discovered: readonly NodeAddress[];
  readonly except: readonly NodeAddress[];
  /**
   * The maximum number of remembered addresses to include.
   * @defaultValue all
   */
  readonly rememberedMax?: number | undefined;
}

export class Seeds {
  readonly #configuredAddresses: readonly NodeAddress[];
  readonly #rememberedAddresses = new Map<string, NodeAddress>();

  constructor(configured: readonly NodeAddress[]) {
    this.#configuredAddresses = configured;
  }

  remember(addresses: readonly NodeAddress[]): void {
    for (const address of addresses)
      setNewest(this.#rememberedAddresses, formatAddress(address), address, rememberedMax);
  }

  forget(address: NodeAddress): void {
    this.#rememberedAddresses.delete(formatAddress(address));
  }

  /**
   * Returns the addresses of the initial nodes, which determine the bootstrap quorum. Remembered addresses
   * are left out. A discovery result with only one address is left out too, because it names an existing node
   * to join, and not the set of initial nodes.
   */
  bootstrapCandidates(discovered: readonly NodeAddress[]): readonly NodeAddress[] {
    return [...this.#configuredAddresses, ...(discovered.length > 1 ? discovered : [])];
  }

  /** Returns all known addresses without duplicates, leaving out those in `except`. */
  list(options: SeedListOptions): readonly NodeAddress[] {
    const remembered = [...this.#rememberedAddresses.values()].slice(
      0,
      options.rememberedMax ?? rememberedMax,
    );
    // Move the selected remembered addresses to the end of the list, so that successive calls rotate through
    // all of them.
    this.remember(remembered);
    const all = [...options.discovered, ...this.#configuredAddresses, ...remembered];
    const unique = new Map(all.map((address) => [formatAddress(address), address]));
    for (const address of options.except) unique.delete(formatAddress(address));
    return [...unique.values()];
  }
}
