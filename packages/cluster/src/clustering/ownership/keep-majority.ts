// Decides which side of a partition keeps running when there is no consensus: the side that has a majority of
// the last stable member list. In an even split, the side with the lowest node id wins. If a majority of the
// nodes is lost at once, the remaining nodes stop running entities until enough nodes have joined to replace
// the lost ones.

import type { NodeId } from '@actor/core';

export class KeepMajority {
  readonly #stableAfterMs: number;
  /** The last member list that stayed unchanged for `stableMs`. The majority is counted against it. */
  #stableMembers: ReadonlySet<NodeId> = new Set();
  #currentMembers: ReadonlySet<NodeId> = new Set();
  #lastChangeMs = 0;
  #hasMajority = true;

  /**
   * @param stableMs - How long the member list must stay unchanged before the majority is counted against it.
   */
  constructor(stableMs: number) {
    this.#stableAfterMs = stableMs;
  }

  /** Records the current members. Returns false if the set of node ids is unchanged. */
  recordMembers(present: readonly NodeId[], nowMs: number): boolean {
    this.adoptMembersIfStable(nowMs);
    if (
      present.length === this.#currentMembers.size &&
      present.every((nodeId) => this.#currentMembers.has(nodeId))
    )
      return false;
    this.#currentMembers = new Set(present);
    this.#lastChangeMs = nowMs;
    if (this.#stableMembers.size === 0) this.#stableMembers = this.#currentMembers;
    this.#recomputeMajority();
    return true;
  }

  /** Removes a node that left gracefully, so that it no longer counts towards the majority. */
  recordLeave(nodeId: NodeId): void {
    const without = (members: ReadonlySet<NodeId>) => new Set([...members].filter((one) => one !== nodeId));
    this.#stableMembers = without(this.#stableMembers);
    this.#currentMembers = without(this.#currentMembers);
    this.#recomputeMajority();
  }

  /**
   * Makes the current member list the one against which majorities are counted, if it has been unchanged for
   * `#stableAfterMs`. A list that holds only a minority of the previous members is not used until new nodes have
   * replaced the lost ones.
   */
  adoptMembersIfStable(nowMs: number): void {
    if (
      nowMs < this.#lastChangeMs + this.#stableAfterMs ||
      !(this.#hasMajority || this.#areLostMembersReplaced)
    )
      return;
    this.#stableMembers = this.#currentMembers;
    this.#recomputeMajority();
  }

  /**
   * True if this side of the partition keeps running. It is cached, because it is checked for every message.
   */
  get hasMajority(): boolean {
    return this.#hasMajority;
  }

  /**
   * True if new nodes have replaced the lost ones: the current members outnumber the stable members that are
   * missing.
   */
  get #areLostMembersReplaced(): boolean {
    const missing = [...this.#stableMembers].filter((nodeId) => !this.#currentMembers.has(nodeId));
    return this.#currentMembers.size > missing.length;
  }

  #recomputeMajority(): void {
    const survivors = [...this.#stableMembers].filter((nodeId) => this.#currentMembers.has(nodeId));
    const lowest = [...this.#stableMembers].toSorted()[0];
    this.#hasMajority =
      survivors.length * 2 === this.#stableMembers.size
        ? lowest === undefined || this.#currentMembers.has(lowest)
        : survivors.length * 2 > this.#stableMembers.size;
  }
}
