// An entity type's record in the shard table. It is stored in the log and in snapshots, so nodes of several
// releases must be able to read it.

import type { Metadata } from '@actor/core';
import type { StoreBinding } from './store-binding.ts';

/** The settings of an entity type that all nodes must agree on. */
export interface EntityTypeSpec {
  readonly name: string;
  readonly shards: number;
  /** The metadata that a node must have to own shards of this entity type. */
  readonly where: Metadata;
  /**
   * The consensus group that stores the entities' states. Every node joins it, even one that hosts no
   * entities.
   */
  readonly group?: string | undefined;
  /** The store that holds the entities' data. */
  readonly binding?: StoreBinding | undefined;
}

/** The names of the entity types that a change affects, or undefined if it may affect all of them. */
export type ChangedTypes = ReadonlySet<string> | undefined;

export const noTypes: ReadonlySet<string> = new Set();
