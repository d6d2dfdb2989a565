// Gives the hook `readStored` an entity's stored state and items, without activating the entity.

import type { ActorError } from '@actor/core';
import type { StoredState } from '@actor/core/plugin';
import { type ItemSource, readItem, readItemPage } from '../collections/item-reads.ts';
import { ItemNames } from '../collections/item-names.ts';
import type { StoredEntity } from '../context/entity-type-hooks.ts';
import { decodeOutboxMarker, type OutboxMetadata } from '../persistence/outbox-marker.ts';
import type { StateFormat } from '../persistence/state-format.ts';
import type { StoreAdapter } from '../persistence/store-adapter.ts';
import { outboxMarkerPrefix } from '../persistence/stored-entry.ts';

/** What queries need of an `EntityTypeStore`. */
export interface QueriedStore {
  readonly store: StoreAdapter;
  readonly payloadFormat: StateFormat;
  ifOpen(body: () => Promise<unknown>): Promise<unknown>;
  isEntityState(stored: StoredState): boolean;
  decodeState(id: string, stored: StoredState): { readonly state: unknown } | undefined;
}

const pageMaxBytes = 1_000_000;

/** Returns the outbox metadata, which is stored with the last snapshot or event. */
export function readOutboxMetadata(payloads: StateFormat, { value, events }: StoredState): OutboxMetadata {
  const last = events.at(-1) ?? value;
  const [, ...strings] = last === undefined ? [undefined] : payloads.decodeEntry(last);
  return decodeOutboxMarker(strings.findLast((text) => text.startsWith(outboxMarkerPrefix)));
}

/** Resolves with undefined if the entity has no stored state. */
export async function readStoredEntity(
  typeStore: QueriedStore,
  type: string,
  id: string,
): Promise<StoredEntity | undefined> {
  const { store, payloadFormat: payloads } = typeStore;
  const key = `${type}/${id}`;
  const stored = await store.read(key);
  if (!typeStore.isEntityState(stored)) return undefined;
  const { generation } = readOutboxMetadata(payloads, stored);
  const source: ItemSource = {
    payloads,
    requireItems() {
      if (store.queueStore !== undefined) return store.queueStore.items;
      throw store.itemsError as ActorError;
    },
    names: generation === undefined ? undefined : new ItemNames(key, generation),
    unsaved: undefined,
  };
  return {
    readState: () => typeStore.decodeState(id, stored)?.state,
    getItem: (collection, name) => readItem(source, collection, name) as Promise<never>,
    readItems: (collection, { after, limit }) =>
      readItemPage(source, collection, { after, limit, reverse: false }, pageMaxBytes) as Promise<never>,
  };
}
