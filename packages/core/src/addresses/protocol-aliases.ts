// Lets top-level actors without a name of their own be reached under the name of their protocol. An alias
// leads to the oldest such actor that is running. It reserves nothing: an actor that has the name comes first.

import type { LocalActor } from './local-path.ts';

export class ProtocolAliases {
  /** The running actors of each alias, oldest first. No set is empty. */
  readonly #actorsByAlias = new Map<string, Set<LocalActor>>();

  /** Adds an actor until it stops. */
  add(alias: string, actor: LocalActor): void {
    const actors = this.#actorsByAlias.get(alias) ?? new Set();
    this.#actorsByAlias.set(alias, actors.add(actor));
    actor.watch({
      terminated: () => {
        actors.delete(actor);
        if (actors.size === 0) this.#actorsByAlias.delete(alias);
      },
    });
  }

  get(alias: string): LocalActor | undefined {
    return this.#actorsByAlias.get(alias)?.values().next().value;
  }
}
