// What all parts of one hosted entity type share. The options of such a part extend this context, and declare only
// what is new.

import type { ActorRef, Logger } from '@actor/core';
import type { Envelope } from '@actor/core/internal';
import type { Semaphore } from '@actor/core/plugin';
import type { Ownership } from '../../clustering/ownership/ownership.ts';
import type { ShardSet } from '../shards/shard-set.ts';
import type { EngineContext } from './engine-context.ts';
import type { EntityTypeConfig } from './entity-options.ts';

/** @typeParam A - the type of an activation */
export interface TypeContext<A = unknown> extends EngineContext {
  /** The name of the entity type. */
  readonly type: string;
  /** The options at the time when hosting started. `Entities.applyOptions` passes on later changes. */
  readonly config: EntityTypeConfig;
  /** A logger that adds the entity type to each line. */
  readonly logger: Logger;
  readonly ownership: Ownership;
  readonly shards: ShardSet<A>;
  /** Limits the number of concurrent background loads from the store. Undefined if the type has no store. */
  readonly loadLimit: Semaphore | undefined;
  readonly refOf: (id: string) => ActorRef;
  /** Passes a message that the entity has not started to handle back to the router, which finds the current owner. */
  readonly resend: (id: string, envelope: Envelope) => void;
  /** Rejects a message because its entity can't be activated. */
  readonly refuse: (id: string, envelope: Envelope, why: unknown) => void;
}
