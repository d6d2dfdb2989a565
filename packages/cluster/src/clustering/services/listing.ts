// The actors registered under one service name and protocol, in the same order on every node. Additions and
// removals are merged in lazily, on the next lookup.

import type { ActorRef, NodeId, Protocol } from '@actor/core';
import type { RegisteredActor } from './offer.ts';

interface ListingEntry {
  readonly offer: RegisteredActor;
  readonly ref: ActorRef;
}

export class Listing {
  readonly protocol: Protocol;
  readonly #refOf: (offer: RegisteredActor) => ActorRef;
  #entries: readonly ListingEntry[] = [];
  readonly #pendingAdditions: Set<RegisteredActor>;
  readonly #pendingRemovals = new Set<RegisteredActor>();
  #cachedAllRefs: readonly ActorRef[] | undefined;
  #cachedReachableRefs: readonly ActorRef[] | undefined;

  constructor(
    protocol: Protocol,
    offers: Iterable<RegisteredActor>,
    refOf: (offer: RegisteredActor) => ActorRef,
  ) {
    this.protocol = protocol;
    this.#refOf = refOf;
    this.#pendingAdditions = new Set(offers);
  }

  add(offer: RegisteredActor): void {
    if (!this.#pendingRemovals.delete(offer)) this.#pendingAdditions.add(offer);
    this.#cachedAllRefs = undefined;
  }

  remove(offer: RegisteredActor): void {
    if (!this.#pendingAdditions.delete(offer)) this.#pendingRemovals.add(offer);
    this.#cachedAllRefs = undefined;
  }

  /** Invalidates the cached list of reachable actors, after the set of suspects has changed. */
  invalidateReachable(): void {
    this.#cachedReachableRefs = undefined;
  }

  /** Returns all actors in order. The array is cached until the registrations change. */
  all(): readonly ActorRef[] {
    if (this.#cachedAllRefs !== undefined) return this.#cachedAllRefs;
    const retained = this.#entries.filter(({ offer }) => !this.#pendingRemovals.has(offer));
    const added = Array.from(this.#pendingAdditions, (offer) => ({ offer, ref: this.#refOf(offer) }));
    // The retained entries are already sorted, so the final sort only merges two runs.
    this.#entries =
      added.length === 0
        ? retained
        : [...retained, ...added.toSorted(compareEntries)].toSorted(compareEntries);
    this.#pendingAdditions.clear();
    this.#pendingRemovals.clear();
    this.#cachedReachableRefs = undefined;
    this.#cachedAllRefs = this.#entries.map(({ ref }) => ref);
    return this.#cachedAllRefs;
  }

  /** Like `all`, but omits actors on the suspect members, unless that would leave none. */
  reachableRefs(suspects: ReadonlySet<NodeId>): readonly ActorRef[] {
    const all = this.all();
    if (suspects.size === 0) return all;
    if (this.#cachedReachableRefs === undefined) {
      const reachable = all.filter((_, index) => !suspects.has(this.#entries[index]?.offer.nodeId ?? ''));
      this.#cachedReachableRefs = reachable.length === 0 ? all : reachable;
    }
    return this.#cachedReachableRefs;
  }
}

function compareEntries({ offer: one }: ListingEntry, { offer: other }: ListingEntry): number {
  if (one.nodeId !== other.nodeId) return one.nodeId < other.nodeId ? -1 : 1;
  if (one.path !== other.path) return one.path < other.path ? -1 : 1;
  return (one.uid ?? 0) - (other.uid ?? 0);
}
