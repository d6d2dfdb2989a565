// Both ways to know an owner, side by side: exclusive entities belong to whom all have agreed on, the others to whom each node
// works out.

import type { Unsubscribe } from '@actor/core';
import type { ChangedKinds } from './kind.ts';
import type { Ownership } from './ownership.ts';

export class Ownerships {
  readonly #agreed: Ownership | undefined;
  readonly #observed: Ownership;

  /** @param agreed - undefined without a consensus */
  constructor(agreed: Ownership | undefined, observed: Ownership) {
    this.#agreed = agreed;
    this.#observed = observed;
  }

  /** Whether the nodes agree on anything. */
  get areAgreed(): boolean {
    return this.#agreed !== undefined;
  }

  /** The one that knows of the kind. */
  of(kind: string): Ownership {
    const isObserved =
      this.#observed.shardsOf(kind) !== undefined && this.#agreed?.shardsOf(kind) === undefined;
    return (isObserved ? undefined : this.#agreed) ?? this.#observed;
  }

  /** The one that decides about entities of that kind. */
  for(isExclusive: boolean): Ownership {
    return (isExclusive ? this.#agreed : undefined) ?? this.#observed;
  }

  onChange(listener: (kinds: ChangedKinds) => void): Unsubscribe {
    const endings = this.#all.map((ownership) => ownership.onChange(listener));
    return () => {
      for (const end of endings) end();
    };
  }

  /** Returns whether the nodes agree on the owners of that entity type. */
  isAgreed(kind: string): boolean {
    return this.of(kind) === this.#agreed;
  }

  /** See {@link Ownership.handOver}. */
  handOver(retained: ReadonlySet<string>): void {
    for (const ownership of this.#all) ownership.handOver(retained);
  }

  async leave(deadlineMs: number): Promise<void> {
    await Promise.all(this.#all.map((ownership) => ownership.leave(deadlineMs)));
  }

  get #all(): readonly Ownership[] {
    return this.#agreed === undefined ? [this.#observed] : [this.#agreed, this.#observed];
  }
}
