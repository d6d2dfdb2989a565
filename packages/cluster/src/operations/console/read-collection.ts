// Reads an entity's saved collections for the console, without activating the entity. If the entity type has an
// `inspect` function, only the names of the collections are shown, because keys may be as sensitive as values.

import type { StateItems } from '@actor/core/plugin';
import { ItemNames, requireItemKey } from '../../entity-engine/collections/item-names.ts';
import { decodeOutboxMarker } from '../../entity-engine/persistence/outbox-marker.ts';
import { readStoredEntity } from './describe-entity.ts';
import type { HostedEntityType } from './hosted-entity-type.ts';
import { pageMaxBytes, readPageSize } from './page-size.ts';
import type { ConsoleReply, ConsoleRequest, Shown } from './questions.ts';

const collectionsMax = 100;

export async function readCollection(
  hosted: HostedEntityType,
  { id, name: requested, after, limit }: ConsoleRequest<'collection'>,
): Promise<ConsoleReply<'collection'>> {
  const { config, persistence, filter } = hosted;
  const options = { limit: readPageSize(limit), maxBytes: pageMaxBytes };
  if (after !== undefined) requireItemKey('after', after);
  const store = persistence?.store.queueStore?.items;
  if (persistence === undefined || store === undefined) return { names: [] };
  const stored = await readStoredEntity(hosted, id);
  if ('why' in stored) return { names: [], why: stored.why };
  const last = stored.events.at(-1) ?? stored.value;
  const { generation } = decodeOutboxMarker(last && stored.format.readOutboxMarker(last));
  if (generation === undefined) return { names: [] };
  const itemNames = new ItemNames(`${config.name}/${id}`, generation);
  const names = await listCollections(store, itemNames);
  const name = requested ?? names[0];
  if (name === undefined || !filter.isUnredacted) return { names, name };
  if (!names.includes(name)) return { names, name, items: [] };
  const page = await store.range(itemNames.collectionRangeBetween(name, after, undefined), options);
  const show = (value: Uint8Array): Shown => {
    try {
      return filter.showValue(persistence.payloads.decodeEvent(value));
    } catch {
      return { $opaque: "a value that can't be decoded" };
    }
  };
  const items = page.items.map((item) => ({
    key: itemNames.keyOf(name, item.name),
    value: show(item.value),
  }));
  return { names, name, items, next: page.hasMore ? items.at(-1)?.key : undefined };
}

/** Returns the names of the collections that have items. It reads one item of each, and skips the rest. */
async function listCollections(store: StateItems, itemNames: ItemNames): Promise<readonly string[]> {
  const names: string[] = [];
  const { from: start, to } = itemNames.allCollectionsRange;
  for (let from = start; names.length < collectionsMax;) {
    const [item] = (await store.range({ from, to }, { limit: 1, maxBytes: 1 })).items;
    if (item === undefined) break;
    const name = itemNames.collectionOf(item.name);
    names.push(name);
    from = itemNames.collectionRangeBetween(name, undefined, undefined).to;
  }
  return names;
}
