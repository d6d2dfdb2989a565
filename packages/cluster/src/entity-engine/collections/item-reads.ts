// Reads the items of one entity's collections, including the changes that the store may not have yet.

import type { Collection, CollectionPage, CollectionRange } from '@actor/core';
import type { ItemChange, StateItems } from '@actor/core/plugin';
import type { StateFormat } from '../persistence/state-format.ts';
import { decodeItem } from './item-format.ts';
import { type ItemNames, requireItemKey } from './item-names.ts';
import { readPageWithChanges, toMapKey } from './item-pages.ts';

/** The items of one entity at the start of a read. */
export interface ItemSource {
  readonly payloads: StateFormat;
  /** Throws if the entity's store has no items. */
  requireItems(): StateItems;
  /** Undefined if the entity has never had an item. */
  readonly names: ItemNames | undefined;
  readonly unsaved: ReadonlyMap<string, ItemChange> | undefined;
}

export type PageRequest = CollectionRange & { readonly limit: number; readonly reverse: boolean };

export async function readItem(
  source: ItemSource,
  collection: Collection<unknown>,
  key: string,
): Promise<unknown> {
  const items = source.requireItems();
  requireItemKey('key', key);
  if (source.names === undefined) return undefined;
  const name = source.names.of(collection.name, key);
  const unsaved = source.unsaved?.get(toMapKey(name));
  const [value] = unsaved === undefined ? await items.get([name]) : [unsaved.value];
  return value && decodeItem(source.payloads, collection, key, value);
}

export async function readItemPage(
  source: ItemSource,
  collection: Collection<unknown>,
  { after, before, limit, reverse }: PageRequest,
  maxBytes: number,
): Promise<CollectionPage<unknown>> {
  const { names, payloads, unsaved } = source;
  const items = source.requireItems();
  if (after !== undefined) requireItemKey('after', after);
  if (before !== undefined) requireItemKey('before', before);
  if (names === undefined) return { items: [], hasMore: false };
  const range = names.collectionRangeBetween(collection.name, after, before);
  const page = await readPageWithChanges(items, range, { limit, reverse, maxBytes }, [
    ...(unsaved?.values() ?? []),
  ]);
  return {
    items: page.items.map(({ name, value }) => {
      const key = names.keyOf(collection.name, name);
      return { key, value: decodeItem(payloads, collection, key, value) };
    }),
    hasMore: page.hasMore,
  };
}
