// The state versions that a node announces for an entity type.

import { readableSince, versionAfter } from '@actor/core/internal';
import type { EntityTypeConfig } from '../context/entity-options.ts';

/** Returns the highest state version that this application can read. */
export function stateVersionOf({ store, actor }: EntityTypeConfig): number {
  return store === undefined ? 1 : versionAfter(actor.definition.migrate);
}

/** Returns the lowest state version that can read what this application stores. */
export function readerVersionOf({ store, actor }: EntityTypeConfig): number {
  return store === undefined ? 1 : readableSince(actor.definition.migrate);
}
