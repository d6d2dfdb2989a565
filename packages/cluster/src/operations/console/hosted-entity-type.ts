// The context that the console needs to serve requests about an entity type that this node hosts.

import type { ActorRef, ActorSystem, NodeId, Protocol, Runtime } from '@actor/core';
import type { Activation } from '../../entity-engine/entities/activation.ts';
import type { StoreAdapter } from '../../entity-engine/persistence/store-adapter.ts';
import type { FindableEntities } from '../../entity-engine/entities/entity-handle.ts';
import type { QueryTargets } from '../../entity-engine/queries/finder.ts';
import type { AnyFields } from '../../entity-engine/indexes/query.ts';
import type { StateFormat } from '../../entity-engine/persistence/state-format.ts';
import type { CursorTokens } from './cursors.ts';
import type { InspectFilter } from './inspect-filter.ts';
import type { EntityTypeConfig } from '../../entity-engine/context/entity-options.ts';

export interface HostedEntityType {
  readonly config: EntityTypeConfig;
  readonly entities: FindableEntities<Protocol, AnyFields>;
  readonly filter: InspectFilter;
  readonly cursors: Pick<CursorTokens, 'get' | 'createToken'>;
  /** The store of the entity type, and the formats of its states and its items. Undefined if the type has no store. */
  readonly persistence:
    | { readonly store: StoreAdapter; readonly format: StateFormat; readonly payloads: StateFormat }
    | undefined;
  readonly nodeId: NodeId;
  readonly runtime: Runtime;
  readonly system: Pick<ActorSystem, 'ref'>;
  /**
   * Returns true if the console may show all data of an entity type: this node hosts the type, and the type
   * has no `inspect` option that redacts data.
   */
  readonly showsAll: (type: string) => boolean;
  readonly queryTargets: () => QueryTargets;
  ownerOf(ref: ActorRef): NodeId | undefined;
  /** Returns the entity's activation, or undefined if the entity is not active on this node. */
  findActivation(id: string): Activation | undefined;
}
