// Runs the hook `beforeRestore`, which sees the items of both the exported and the stored entity.

import { type Collection, isActorError } from '@actor/core';
import type { ItemChange, StoredState } from '@actor/core/plugin';
import { decodeItem, encodeItem } from '../../entity-engine/collections/item-format.ts';
import { ItemNames } from '../../entity-engine/collections/item-names.ts';
import { retryStoreCall } from '../../primitives/store-calls.ts';
import type { EntityEncoder } from './entity-encoder.ts';
import type { RestoreAdditions } from './entity-restore.ts';
import { type EntityRecord, hasState } from './records.ts';
import { outboxMetadataOf, type StoredType } from './stored-type.ts';

/** Resolves with what the hook adds to the restore. The export's items must have been written. */
export async function runBeforeRestore(
  type: StoredType,
  encoder: EntityEncoder,
  record: EntityRecord,
  stored: StoredState,
): Promise<RestoreAdditions> {
  const result = { addedItems: [] as ItemChange[], addedReminders: [] as string[] };
  const hook = type.config.hooks?.beforeRestore;
  if (hook === undefined || !hasState(record)) return result;
  const storedNames = itemNamesOf(type, encoder.key, stored);
  await hook({
    getItem: async (collection, key) => ({
      exported: await readItem(type, record.items && encoder.itemNames, collection, key),
      stored: await readItem(type, storedNames, collection, key),
    }),
    putItem(collection, key, item) {
      const value = encodeItem(type.typeStore.payloadFormat, collection, item);
      result.addedItems.push({ name: encoder.itemNames.of(collection.name, key), value });
    },
    remind: (name) => void result.addedReminders.push(name),
  });
  return result;
}

function itemNamesOf(type: StoredType, key: string, stored: StoredState): ItemNames | undefined {
  try {
    const { generation } = type.typeStore.isEntityState(stored) ? outboxMetadataOf(type, stored) : {};
    return generation === undefined ? undefined : new ItemNames(key, generation);
  } catch {
    // A state that can't be decoded is a reason to restore the entity.
    return undefined;
  }
}

async function readItem<T>(
  { runtime, typeStore }: StoredType,
  names: ItemNames | undefined,
  collection: Collection<T>,
  key: string,
): Promise<T | undefined> {
  const items = typeStore.store.queueStore?.items;
  if (names === undefined || items === undefined) return undefined;
  const [value] = await retryStoreCall(runtime, () => items.get([names.of(collection.name, key)])).catch(
    (error: unknown) => {
      if (isActorError(error, 'ACTOR_STORAGE_CORRUPT')) return [];
      throw error;
    },
  );
  try {
    return value && (decodeItem(typeStore.payloadFormat, collection, key, value) as T);
  } catch {
    // An item that can't be decoded is a reason to restore the entity.
    return undefined;
  }
}
