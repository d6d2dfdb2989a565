// Dials the addresses of nodes that may belong to this cluster. Each address is dialed until it responds, and
// again whenever there is no leader, because the nodes may have moved while the cluster was down.
import { formatAddress, isActorError, type NodeAddress, type NodeId } from '@actor/core';
import type { ConsensusContext } from '@actor/core/plugin';
import type { ListedNode } from '../members/bootstrap-message.ts';

export interface PeerDialerOptions {
  readonly context: ConsensusContext;
  readonly peers: readonly NodeAddress[];
  /** Aborts when dialing should stop. */
  readonly signal: AbortSignal;
  /** The delay between two attempts to dial one address. @defaultValue `discoveryIntervalMs` */
  readonly redialMs?: number;
}

interface DialState {
  readonly address: NodeAddress;
  /** The node that has last answered at the address. */
  nodeId?: NodeId;
  /** The time of the next attempt, or Infinity while an attempt is in progress. */
  nextDialMs: number;
}

export class PeerDialer {
  readonly #options: PeerDialerOptions;
  #dialStates = new Map<string, DialState>();

  constructor(options: PeerDialerOptions) {
    this.#options = options;
  }

  /**
   * Dials the addresses that are due: those that have never responded, or all of them if this node has no
   * leader.
   */
  dialDueAddresses(isLeaderless: boolean): void {
    const { context, peers } = this.#options;
    const dials = new Map<string, DialState>();
    for (const address of [...peers, ...(context.candidates?.() ?? [])]) {
      const key = formatAddress(address);
      if (dials.has(key)) continue;
      const dial = this.#dialStates.get(key) ?? { address, nextDialMs: 0 };
      dials.set(key, dial);
      const isDue =
        context.runtime.monotonicMs() >= dial.nextDialMs && (isLeaderless || dial.nodeId === undefined);
      if (isDue && !this.#isSelf(address)) void this.#dial(dial);
    }
    this.#dialStates = dials;
  }

  /** Makes every address due, because a node has started that may be at one of them. */
  skipDelays(): void {
    for (const dial of this.#dialStates.values()) if (dial.nextDialMs < Infinity) dial.nextDialMs = 0;
  }

  /** Whether discovery has reported the addresses, and each has responded or is this node's own. */
  get haveAllResponded(): boolean {
    if (this.#options.context.areCandidatesKnown?.() === false) return false;
    return this.listedNodes.every(({ nodeId }) => nodeId !== undefined);
  }

  get listedNodes(): readonly ListedNode[] {
    return Array.from(this.#dialStates, ([key, { address, nodeId }]) => ({
      address: key,
      nodeId: this.#isSelf(address) ? this.#options.context.nodeId : nodeId,
    }));
  }

  async #dial(dial: DialState): Promise<void> {
    const { context, signal } = this.#options;
    const { address } = dial;
    dial.nextDialMs = Infinity;
    try {
      dial.nodeId = (await context.addresses.connect(address, { signal })).nodeId;
    } catch (error) {
      if (isActorError(error))
        context.logger.debug(
          { err: error, address: formatAddress(address) },
          'failed to connect to a Raft peer address; will retry',
        );
    }
    const { redialMs = context.timing.discoveryIntervalMs } = this.#options;
    dial.nextDialMs = context.runtime.monotonicMs() + redialMs;
  }

  #isSelf(address: NodeAddress): boolean {
    const { addresses, nodeId } = this.#options.context;
    return formatAddress(address) === formatAddress(addresses.own()) || addresses.nodeAt(address) === nodeId;
  }
}
