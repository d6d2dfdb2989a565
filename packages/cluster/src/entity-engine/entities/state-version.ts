// The state version that a node announces for an entity type.

import { versionAfter } from '@actor/core/internal';

interface VersionedType {
  readonly store?: object | undefined;
  readonly actor: { readonly definition: { readonly migrate?: Parameters<typeof versionAfter>[0] } };
}

/** Returns the highest state version that this application can read. */
export function stateVersionOf({ store, actor }: VersionedType): number {
  return store === undefined ? 1 : versionAfter(actor.definition.migrate);
}
