// The validated options of an entity type, in the form that the node uses.

import type { Actor } from '@actor/core';
import type { EntityTypeSpec } from '../../clustering/ownership/entity-type-spec.ts';
import type { IndexDefinition } from '../indexes/index-definition.ts';
import type { StoreAdapter } from '../persistence/store-adapter.ts';
import type { EntityParts } from '../context/entity-parts.ts';
import type { EntityTypeHooks } from '../context/entity-type-hooks.ts';

/** The application's configuration of an entity type that this node can host. */
export interface EntityTypeConfig extends EntityTypeSpec {
  readonly actor: Actor;
  readonly args: (id: string) => unknown;
  readonly passivateAfterMs: number;
  readonly handlerTimeoutMs?: number | undefined;
  readonly serializePayloads?: boolean | undefined;
  readonly store: StoreAdapter | undefined;
  readonly index?: IndexDefinition | undefined;
  readonly ignoresUnnamedStates?: boolean | undefined;
  /**
   * Whether an entity must never run on two nodes at once. Undefined means true if the cluster's consensus
   * supports that.
   */
  readonly isExclusive: boolean | undefined;
  readonly isRemembered: boolean;
  /**
   * How the shards are balanced across nodes. With `count`, their load is not measured, so the leader never
   * moves them because of load.
   */
  readonly balanceBy?: 'load' | 'count' | undefined;
  /** The id of the singleton, which is always active. Undefined for other entity types. */
  readonly singletonId: string | undefined;
  /**
   * The `inspect` option: a function that redacts a state for the console, or false to hide the entities. If
   * undefined, the console shows everything.
   */
  readonly inspect?: ((state: unknown) => unknown) | false | undefined;
  readonly refuseDelete?: ((id: string) => string | undefined) | undefined;
  readonly parts?: EntityParts | undefined;
  readonly hooks?: EntityTypeHooks | undefined;
  readonly deduplicateForMs?: number | undefined;
  readonly deduplicateBy?: 'time' | 'time-and-count' | undefined;
}
