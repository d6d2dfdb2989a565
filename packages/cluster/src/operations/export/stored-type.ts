// What an export or an import needs to know about one entity type that has a store.

import { ActorError, type Runtime } from '@actor/core';
import type { StateIndex, StoredState } from '@actor/core/plugin';
import type { EntityKey } from '../../entity-engine/context/entity-parts.ts';
import type { EntityTypeStore } from '../../entity-engine/entities/entity-type-store.ts';
import type { Replacement } from '../../entity-engine/entities/state-loader.ts';
import type { HandledMessage, OutboxMetadata } from '../../entity-engine/persistence/outbox-marker.ts';
import { readOutboxMetadata } from '../../entity-engine/queries/stored-entity.ts';
import { retryStoreCall } from '../../primitives/store-calls.ts';
import type { LineCodec } from './line-codec.ts';
import type { EntityTypeConfig } from '../../entity-engine/context/entity-options.ts';

export interface StoredType {
  readonly name: string;
  readonly config: EntityTypeConfig;
  readonly typeStore: EntityTypeStore;
  readonly shards: number;
  readonly codec: LineCodec;
  readonly runtime: Runtime;
  /** Stops an entity that this node owns, and replaces its stored data. Undefined in maintenance mode, where none runs. */
  readonly replaceRunning: ((id: string, replacement: Replacement) => Promise<void>) | undefined;
  /**
   * Removes the messages that an entity has handled from their queues, as the entity would. Undefined unless all nodes
   * are in maintenance mode.
   */
  readonly dequeueHandled: ((key: string, handled: readonly HandledMessage[]) => Promise<void>) | undefined;
}

/** An entity type whose `typeStore` reads the export's snapshot, if there is one. */
export interface ExportedType extends StoredType {
  /** False if entities can change between two reads. */
  readonly isFixed: boolean;
}

/** An entity type that is exported as a whole. */
export interface ListedType extends ExportedType {
  readonly index: StateIndex;
}

/** Creates the error for an export or import that can't succeed until the operator changes something. */
export const transferRefused = (why: string): ActorError =>
  new ActorError('ACTOR_CONFIG_INVALID', why, { outcome: 'none' });

/**
 * Reads a key without taking it from its owner. It retries, because a slow store can reject some of the many reads that
 * a page or a batch starts at once, and would do so again if the operator repeated the command.
 */
export const readKey = ({ typeStore, runtime }: StoredType, key: string): Promise<StoredState> =>
  retryStoreCall(runtime, () => typeStore.store.read(key));

type EncodedState = Pick<StoredState, 'value' | 'events'>;

/** Returns undefined if the entity has no state. @throws if the state can't be decoded. */
export const decodeState = (
  { typeStore }: StoredType,
  id: string,
  stored: EncodedState,
): { readonly state: unknown } | undefined => typeStore.decodeState(id, stored);

/** Returns the entities that the option `parts` names for a stored state. @throws if the state can't be decoded. */
export function partsOf(type: StoredType, id: string, stored: EncodedState): readonly EntityKey[] {
  const { parts } = type.config;
  if (parts === undefined) return [];
  const decoded = decodeState(type, id, stored);
  return decoded === undefined ? [] : parts.list(decoded.state, id);
}

export const outboxMetadataOf = ({ typeStore }: StoredType, stored: StoredState): OutboxMetadata =>
  readOutboxMetadata(typeStore.payloadFormat, stored);

/**
 * Resolves with an index that lists every entity of the type. A wrapper that encrypts values hides the index of its
 * store, but the ids in that index are still right unless the wrapper also changes keys.
 */
export async function requireCompleteIndex(type: StoredType): Promise<StateIndex> {
  const { name, typeStore, config } = type;
  const index = typeStore.store.index ?? (await findHiddenIndex(type));
  if (index === undefined)
    throw transferRefused(
      `The store of "${name}" can't list its entities, because it has no "index" or a wrapper changes its keys. Export them one by one, with --type and --id.`,
    );
  const unnamedStates = typeStore.createUnnamedStatesCheck();
  await unnamedStates?.updateCount();
  const unnamed = unnamedStates?.count ?? (await index.countUnnamed?.()) ?? 0;
  if (unnamed === 0 || config.ignoreUnnamedStates) return index;
  throw transferRefused(
    `An export of "${name}" could miss entities: an earlier release stored ${unnamed} of the store's states without their ids. Send each of those entities any message. If they belong to an entity type that you have removed, set ignoreUnnamedStates: true in the options of entities() or workflows().`,
  );
}

async function findHiddenIndex({ typeStore }: StoredType): Promise<StateIndex | undefined> {
  const [inner, ...others] = typeStore.store.backends;
  if (typeof inner?.index?.keys !== 'function' || others.length > 0) return undefined;
  const stored = await inner.read(typeStore.shardCountKey);
  return stored.value === undefined ? undefined : inner.index;
}
