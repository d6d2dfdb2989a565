// Selects between the two kinds of ownership. Exclusive entities use ownership by consensus, and all others
// use ownership computed from the membership.

import type { Unsubscribe } from '@actor/core';
import type { ChangedTypes } from './entity-type-spec.ts';
import type { Ownership } from './ownership.ts';

export class OwnershipSelector {
  readonly #agreedOwnership: Ownership | undefined;
  readonly #observedOwnership: Ownership;

  /** @param agreed - The consensus-based ownership, or undefined if the cluster has no consensus. */
  constructor(agreed: Ownership | undefined, observed: Ownership) {
    this.#agreedOwnership = agreed;
    this.#observedOwnership = observed;
  }

  /** True if the cluster has a consensus that decides the shard owners. */
  get hasConsensus(): boolean {
    return this.#agreedOwnership !== undefined;
  }

  /**
   * Returns the ownership implementation (by consensus or from the membership) in which the entity type is
   * registered.
   */
  of(type: string): Ownership {
    const isObserved =
      this.#agreedOwnership?.shardsOf(type) === undefined &&
      this.#observedOwnership.shardsOf(type) !== undefined;
    return (isObserved ? undefined : this.#agreedOwnership) ?? this.#observedOwnership;
  }

  /**
   * Returns the ownership implementation for a new entity type. Exclusive entities, which must never run on
   * two nodes at once, use the consensus if there is one.
   */
  for(isExclusive: boolean): Ownership {
    return (isExclusive ? this.#agreedOwnership : undefined) ?? this.#observedOwnership;
  }

  /** See {@link Ownership.entityTypes}. */
  entityTypes(): readonly string[] {
    return this.#allOwnerships.flatMap((ownership) => ownership.entityTypes?.() ?? []);
  }

  onChange(listener: (types: ChangedTypes) => void): Unsubscribe {
    const subscriptions = this.#allOwnerships.map((ownership) => ownership.onChange(listener));
    return () => {
      for (const unsubscribe of subscriptions) unsubscribe();
    };
  }

  /** Returns true if the owners of the entity type's shards are decided by consensus. */
  usesConsensusFor(type: string): boolean {
    return this.of(type) === this.#agreedOwnership;
  }

  /** Prepares both ownership implementations for this node to leave. See {@link Ownership.handOver}. */
  handOver(retained: ReadonlySet<string>): void {
    for (const ownership of this.#allOwnerships) ownership.handOver(retained);
  }

  async leave(deadlineMs: number): Promise<void> {
    await Promise.all(this.#allOwnerships.map((ownership) => ownership.leave(deadlineMs)));
  }

  get #allOwnerships(): readonly Ownership[] {
    return this.#agreedOwnership === undefined
      ? [this.#observedOwnership]
      : [this.#agreedOwnership, this.#observedOwnership];
  }
}
