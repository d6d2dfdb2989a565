// Keeps a member that restarts without its data from running a cluster of its own. The other members dial it as soon as
// it returns. If it has already bootstrapped a cluster, it gives way to the older one that claims it.

import { formatAddress, type Member, type MembershipEvent, type NodeAddress } from '@actor/core';
import type { CompleteConfig } from '../config/config.ts';
import type { Coordination } from './coordination.ts';
import { ForeignNodes } from './foreign-nodes.ts';
import type { Incarnation } from './incarnation.ts';
import { SeedWatch, type SeedWatchOptions } from './seed-watch.ts';
import type { Seeds } from './seeds.ts';
import type { StrayNotice } from './stray-notices.ts';

export interface SplitGuardOptions extends Pick<SeedWatchOptions, 'join'> {
  readonly config: () => CompleteConfig;
  readonly seeds: Seeds;
  /** Returns the most recent incarnation that has started. */
  readonly incarnation: () => Incarnation | undefined;
  readonly coordination: () => Coordination | undefined;
}

export class SplitGuard {
  readonly foreignNodes: ForeignNodes;
  readonly #options: SplitGuardOptions;
  readonly #seedWatch: SeedWatch;
  #isStopped = false;

  constructor(options: SplitGuardOptions) {
    this.#options = options;
    const { config, join, incarnation, coordination } = options;
    const addresses = () => incarnation()?.components.host.addresses;
    this.#seedWatch = new SeedWatch({
      runtime: config().runtime,
      isRefused: async (address) => (await addresses()?.isRefused?.(address)) === true,
      join,
    });
    this.foreignNodes = new ForeignNodes({
      config,
      foundedMs: () => coordination()?.traits.foundedMs,
      isFounder: () => coordination()?.traits.isFounder === true,
      linkedNodeIds: () => coordination()?.traits.foreignNodeIds ?? [],
      connect: async (address) => addresses()?.connect(address),
      nodeAt: (address) => addresses()?.nodeAt(address),
      onStrayMember: (address) => this.#watchForReturn(address),
      onClaimed: (notice) => this.#giveWay(notice, () => incarnation()?.components.strayNotices.send(notice)),
    });
  }

  onMembershipEvent(event: MembershipEvent): void {
    if (event.kind === 'member-left' || event.kind === 'member-dead') this.#watchIfSeed(event.member);
    if (event.kind === 'member-up') this.foreignNodes.forget(event.member.nodeId);
  }

  onStrayNotice(notice: StrayNotice): void {
    if (notice.foundedMs === this.#options.coordination()?.traits.foundedMs) this.#giveWay(notice);
  }

  stop(): void {
    this.#isStopped = true;
    this.#seedWatch.stop();
    this.foreignNodes.stop();
  }

  /** Gives up this node's cluster for the older one, if it is provisional. */
  #giveWay({ foundedMs, address }: StrayNotice, tellMembers?: () => void): void {
    const { config, seeds } = this.#options;
    const [incarnation, coordination] = [this.#options.incarnation(), this.#options.coordination()];
    if (incarnation?.hasEnded !== false || this.#isStopped) return;
    if (coordination?.traits.isProvisional !== true) return;
    this.foreignNodes.recordStray(foundedMs);
    tellMembers?.();
    if (!coordination.giveWayTo(formatAddress(address))) return;
    // With this address, the node waits for the older cluster instead of bootstrapping again.
    seeds.addJoined([address]);
    incarnation.declareDead({ by: config().nodeId, incarnation: incarnation.number });
  }

  /** Dials a member as soon as it restarts, if the consensus would let it bootstrap a cluster of its own. */
  #watchForReturn(address: NodeAddress): void {
    if (this.#options.coordination()?.traits.isProvisional !== undefined && !this.#isStopped)
      this.#seedWatch.watch(address);
  }

  #watchIfSeed({ nodeId, address }: Member): void {
    const { config, seeds, incarnation } = this.#options;
    const { discovery, host } = incarnation()?.components ?? {};
    const { bootstrapExpect = 1 } = config();
    const discovered = discovery?.isComplete === true ? discovery.knownAddresses : [];
    // A seed that needs other nodes can wait for the periodic search, but that forgets the addresses of `join()`.
    for (const seed of bootstrapExpect > 1 ? seeds.joined : seeds.bootstrapCandidates(discovered))
      if (formatAddress(seed) === formatAddress(address) || host?.addresses.nodeAt(seed) === nodeId)
        this.#watchForReturn(seed);
  }
}
