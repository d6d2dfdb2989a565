// Checks whether this node's code can continue with one stored entity. A rehearsal does that for each entity of an export.

import type { Collection } from '@actor/core';
import type { StoredState } from '@actor/core/plugin';
import { decodeItem } from '../../entity-engine/collections/item-format.ts';
import { ItemNames } from '../../entity-engine/collections/item-names.ts';
import type { EntityKey } from '../../entity-engine/context/entity-parts.ts';
import { findMissingFields } from '../../entity-engine/persistence/missing-fields.ts';
import { outboxMetadataOf, readKey, type StoredType } from './stored-type.ts';

/** The argument of {@link ClusterManager.checkEntity}. @experimental */
export interface EntityCheckRequest extends EntityKey {
  /** The collections whose items to read and migrate. */
  readonly collections: readonly Collection<unknown>[];
}

/** The result of {@link ClusterManager.checkEntity}. @experimental */
export interface EntityCheck {
  readonly hasState: boolean;
  /** The fields of the initial state that the migrated state lacks. */
  readonly missingFields?: readonly string[] | undefined;
  /** The state of a workflow run, such as `waiting`. */
  readonly runState?: string | undefined;
  /** Set if the code can't replay the run. */
  readonly mismatch?: { readonly step: string; readonly why: string } | undefined;
}

const itemPage = { limit: 1_000, maxBytes: 1_000_000 };

/** @param start - starts the entity and stops it again */
export async function checkEntity(
  type: StoredType,
  { id, collections }: EntityCheckRequest,
  start: () => Promise<void> | undefined,
): Promise<EntityCheck> {
  const { config, typeStore } = type;
  const key = `${type.name}/${id}`;
  const stored = await readKey(type, key);
  const initial = (): unknown => config.actor.definition.state?.(config.args(id));
  const decoded = typeStore.decodeState(stored, initial);
  if (decoded === undefined) return { hasState: false };
  const { state } = decoded;
  const runState = config.hooks?.outlineRun?.(state, id).state;
  if (runState !== undefined)
    return { hasState: true, runState, mismatch: await config.hooks?.replayRun?.(state, id) };
  // The entity's next write would fail if either of these throws. A state that is built from events may never be stored.
  if (stored.value !== undefined) typeStore.createStateFormat().encode(decoded, []);
  config.index?.rowOf(id, config.index.fieldsOf(state));
  for (const collection of collections) await readItems(type, key, stored, collection);
  await start();
  return { hasState: true, missingFields: findMissingFields(state, initial) };
}

async function readItems(
  type: StoredType,
  key: string,
  stored: StoredState,
  collection: Collection<unknown>,
): Promise<void> {
  const { store, payloadFormat } = type.typeStore;
  const { generation } = outboxMetadataOf(type, stored);
  if (generation === undefined || store.queueStore === undefined) return;
  const names = new ItemNames(key, generation);
  for (let after: string | undefined; ;) {
    const range = names.collectionRangeBetween(collection.name, after, undefined);
    const { items, hasMore } = await store.queueStore.items.range(range, itemPage);
    for (const { name, value } of items) {
      after = names.keyOf(collection.name, name);
      decodeItem(payloadFormat, collection, after, value);
    }
    if (!hasMore) return;
  }
}
