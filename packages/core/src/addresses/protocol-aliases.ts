// Lets top-level actors without a name of their own be reached under the name of their protocol. An alias
// leads to the oldest such actor that is running. It reserves nothing: an actor that has the name comes first.

import type { LocalActor } from './local-path.ts';

type AliasedActor = LocalActor & { readonly isStoppingOrStopped: boolean };

export class ProtocolAliases {
  /** The actors of each alias that have not stopped, oldest first. No set is empty. */
  readonly #actorsByAlias = new Map<string, Set<AliasedActor>>();

  /** Adds an actor until it stops. */
  add(alias: string, actor: AliasedActor): void {
    const actors = this.#actorsByAlias.get(alias) ?? new Set();
    this.#actorsByAlias.set(alias, actors.add(actor));
    actor.watch({
      terminated: () => {
        actors.delete(actor);
        if (actors.size === 0) this.#actorsByAlias.delete(alias);
      },
    });
  }

  /** Returns an actor that is stopping only if the alias has no other, because it handles no more messages. */
  get(alias: string): LocalActor | undefined {
    const actors = this.#actorsByAlias.get(alias);
    for (const actor of actors ?? []) if (!actor.isStoppingOrStopped) return actor;
    return actors?.values().next().value;
  }
}
