// Whether the group of the replicated states may have names, rows and times. Earlier releases would misread them, so the gate opens only
// once their nodes are kept out: by itself in a new cluster, before the first key is loaded, and else by `upgrade`. It never closes.

import type { ConsensusGroup, ReadLevel } from '@actor/core';
import { notUpgraded, type StateStoreContext } from '@actor/core/plugin';
import { decodeIndexAnswer, encodeIndexQuestion, encodeUpgrade, type IndexStatus } from './index-codec.ts';
import { propose } from './state-proposal.ts';

type GateContext = Pick<StateStoreContext, 'runtime' | 'timing' | 'excludeEarlier'>;

export class UpgradeGate {
  readonly #context: GateContext;
  readonly #group: () => ConsensusGroup;
  readonly #question = encodeIndexQuestion({ call: 'status' });
  #isOpen = false;
  #isDecided = false;
  #deciding: Promise<void> | undefined;

  constructor(context: GateContext, group: () => ConsensusGroup) {
    this.#context = context;
    this.#group = group;
  }

  /** As far as this node has heard. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  get isDecided(): boolean {
    return this.#isDecided;
  }

  /** The group has answered as only an upgraded one does. */
  opened(): void {
    this.#isOpen = true;
  }

  /** Opens the gate if cluster and group are new. It is tried again after it has failed. */
  decide(): Promise<void> {
    this.#deciding ??= this.#decide().finally(() => (this.#deciding = undefined));
    return this.#deciding;
  }

  async isUpgraded(): Promise<boolean> {
    // It throws while the store does not run.
    this.#group();
    if (!this.#isDecided) await this.decide();
    return this.#isOpen || (await this.look('linearizable')).isUpgraded;
  }

  async upgrade(): Promise<{ readonly unnamed: number }> {
    if (!this.#isOpen) {
      await this.#context.excludeEarlier?.('now');
      await propose(this.#context, this.#group(), encodeUpgrade(false));
    }
    const { unnamed } = await this.look('linearizable');
    return { unnamed };
  }

  async countUnnamed(): Promise<number> {
    const { isUpgraded, unnamed } = await this.look('linearizable');
    if (!isUpgraded) throw notUpgraded('find entities');
    return unnamed;
  }

  async look(level: ReadLevel): Promise<IndexStatus> {
    const status = decodeIndexAnswer(
      await this.#group().read({ query: this.#question, level }),
    ) as IndexStatus;
    this.#isOpen ||= status.isUpgraded;
    return status;
  }

  async #decide(): Promise<void> {
    const { isUpgraded, unnamed } = await this.look('linearizable');
    if (!isUpgraded && unnamed === 0 && (await this.#context.excludeEarlier?.('if-new')) === true) {
      // A node that could not tell may have saved meanwhile.
      const [answer] = await propose(this.#context, this.#group(), encodeUpgrade(true));
      this.#isOpen ||= answer === 'taken';
    }
    this.#isDecided = true;
  }
}
