// The nodes that may be of one cluster with this one. Each address is dialled until somebody answers there, and again as long
// as there is no leader: a whole cluster may have moved while it was down.
import { formatAddress, isActorError, type NodeAddress } from '@actor/core';
import type { ConsensusContext } from '@actor/core/plugin';

export interface CandidatesOptions {
  readonly context: ConsensusContext;
  readonly peers: readonly NodeAddress[];
  /** Nobody needs to be found any more. */
  readonly signal: AbortSignal;
  /** The pause between two dials of one address. @defaultValue `discoveryIntervalMs` */
  readonly redialMs?: number;
}

interface Dial {
  readonly address: NodeAddress;
  hasAnswered: boolean;
  /** Infinity while it is under way. */
  againMs: number;
}

export class Candidates {
  readonly #options: CandidatesOptions;
  #dials = new Map<string, Dial>();

  constructor(options: CandidatesOptions) {
    this.#options = options;
  }

  /** Dials whatever is due: who has never answered, and all others while this node knows of no leader. */
  look(isAlone: boolean): void {
    const { context, peers } = this.#options;
    const dials = new Map<string, Dial>();
    for (const address of [...peers, ...(context.candidates?.() ?? [])]) {
      const key = formatAddress(address);
      if (dials.has(key)) continue;
      const dial = this.#dials.get(key) ?? { address, hasAnswered: false, againMs: 0 };
      dials.set(key, dial);
      const isDue = context.runtime.monotonicMs() >= dial.againMs && (isAlone || !dial.hasAnswered);
      if (isDue && !this.#isSelf(address)) void this.#reach(dial);
    }
    this.#dials = dials;
  }

  /** Each address is known to be another node's, or this one's. */
  get areKnown(): boolean {
    return [...this.#dials.values()].every(
      ({ address, hasAnswered }) => hasAnswered || this.#isSelf(address),
    );
  }

  /** How many nodes there may be, this one included. */
  get count(): number {
    return 1 + [...this.#dials.values()].filter(({ address }) => !this.#isSelf(address)).length;
  }

  async #reach(dial: Dial): Promise<void> {
    const { context, signal } = this.#options;
    const { address } = dial;
    dial.againMs = Infinity;
    try {
      await context.addresses.connect(address, { signal });
      dial.hasAnswered = true;
    } catch (error) {
      if (isActorError(error))
        context.logger.debug({ err: error, address: formatAddress(address) }, 'No node answers there yet');
    }
    const { redialMs = context.timing.discoveryIntervalMs } = this.#options;
    dial.againMs = context.runtime.monotonicMs() + redialMs;
  }

  #isSelf(address: NodeAddress): boolean {
    const { addresses, nodeId } = this.#options.context;
    return formatAddress(address) === formatAddress(addresses.own()) || addresses.nodeAt(address) === nodeId;
  }
}
