// This node's view of all registered actors: its own registrations and those announced by other members. It
// is eventually consistent, so two nodes may disagree at any moment.

import type { ActorRef, ActorSystem, NodeId, Protocol, Unsubscribe } from '@actor/core';
import { Listing } from './listing.ts';
import { toServiceKey, type RegisteredActor } from './offer.ts';

export interface DirectoryChange {
  readonly removed?: Iterable<RegisteredActor>;
  readonly added?: Iterable<RegisteredActor>;
}

const emptyList: readonly never[] = Object.freeze([]);

export class Directory {
  readonly #system: Pick<ActorSystem, 'ref'>;
  readonly #registrationsByKey = new Map<string, Set<RegisteredActor>>();
  /**
   * The sorted list of actors for each service key. A list is created on its first lookup and then cached.
   */
  readonly #listings = new Map<string, Listing>();
  /** The cached ref of each registration, per protocol, so that repeated lookups return identical refs. */
  readonly #refs = new WeakMap<Protocol, WeakMap<RegisteredActor, ActorRef>>();
  readonly #nodeIdsByRef = new WeakMap<ActorRef, NodeId>();
  readonly #listeners = new Map<string, Set<() => void>>();
  #suspects: ReadonlySet<NodeId> = new Set();

  constructor(system: Pick<ActorSystem, 'ref'>) {
    this.#system = system;
  }

  /**
   * Returns the actors registered as the service, in the same order on every node. The array is cached until
   * the registrations change.
   */
  find<P extends Protocol>(service: string, protocol: P): readonly ActorRef<P>[] {
    return this.#getListing(service, protocol)?.all() ?? emptyList;
  }

  /** Like `find`, but omits actors on suspect members, unless that would leave none. */
  findReachable<P extends Protocol>(service: string, protocol: P): readonly ActorRef<P>[] {
    const listing = this.#getListing(service, protocol);
    return listing?.reachableRefs(this.#suspects) ?? emptyList;
  }

  /** Returns the node of a ref that this directory returned. */
  nodeOf(ref: ActorRef): NodeId {
    return this.#nodeIdsByRef.get(ref) ?? '';
  }

  applyChange({ removed = emptyList, added = emptyList }: DirectoryChange): void {
    const keys = new Set<string>();
    for (const offer of removed) {
      const offers = this.#registrationsByKey.get(offer.key);
      if (offers?.delete(offer) !== true) continue;
      if (offers.size === 0) this.#registrationsByKey.delete(offer.key);
      this.#listings.get(offer.key)?.remove(offer);
      keys.add(offer.key);
    }
    for (const offer of added) {
      const offers = this.#registrationsByKey.get(offer.key) ?? new Set();
      this.#registrationsByKey.set(offer.key, offers.add(offer));
      this.#listings.get(offer.key)?.add(offer);
      keys.add(offer.key);
    }
    for (const key of keys) if (!this.#registrationsByKey.has(key)) this.#listings.delete(key);
    for (const key of keys) for (const listener of [...(this.#listeners.get(key) ?? emptyList)]) listener();
  }

  /** Updates the set of members that the failure detector suspects. */
  setSuspects(suspects: ReadonlySet<NodeId>): void {
    if (suspects.size === 0 && this.#suspects.size === 0) return;
    this.#suspects = suspects;
    for (const listing of this.#listings.values()) listing.invalidateReachable();
  }

  onChange(service: string, protocol: Protocol, listener: () => void): Unsubscribe {
    const key = toServiceKey(service, protocol.name);
    const listeners = this.#listeners.get(key) ?? new Set();
    this.#listeners.set(key, listeners.add(listener));
    return () => {
      listeners.delete(listener);
      if (listeners.size === 0 && this.#listeners.get(key) === listeners) this.#listeners.delete(key);
    };
  }

  #getListing(service: string, protocol: Protocol): Listing | undefined {
    const key = toServiceKey(service, protocol.name);
    const known = this.#listings.get(key);
    if (known?.protocol === protocol) return known;
    const offers = this.#registrationsByKey.get(key);
    if (offers === undefined) return undefined;
    const refs = this.#refs.get(protocol) ?? new WeakMap<RegisteredActor, ActorRef>();
    this.#refs.set(protocol, refs);
    const listing = new Listing(protocol, offers, (offer) => {
      const ref = refs.get(offer) ?? this.#system.ref(protocol, offer.address, { uid: offer.uid });
      refs.set(offer, ref);
      this.#nodeIdsByRef.set(ref, offer.nodeId);
      return ref;
    });
    this.#listings.set(key, listing);
    return listing;
  }
}
