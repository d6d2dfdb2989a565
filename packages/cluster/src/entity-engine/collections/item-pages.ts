// Reads a page of an entity's collection items from the store, as if the entity's unsaved changes had already
// been written.

import type { ItemChange, ItemPage, ItemPageOptions, ItemRange, StateItems } from '@actor/core/plugin';

const itemsPerStoreReadMax = 2_000;

/**
 * Returns a page of a range, with `changes` applied to it. The page is empty only if the range is.
 * @param changes - at most one change for each name
 */
export async function readPageWithChanges(
  store: Pick<StateItems, 'range'>,
  range: ItemRange,
  options: ItemPageOptions,
  changes: readonly ItemChange[],
): Promise<ItemPage> {
  const { limit, reverse = false } = options;
  const compare = (a: Uint8Array, b: Uint8Array): number =>
    reverse ? Buffer.compare(b, a) : Buffer.compare(a, b);
  const deletions = changes.filter(({ value }) => value === undefined).length;
  for (let rest = range; Buffer.compare(rest.from, rest.to) < 0;) {
    const stored = await store.range(rest, {
      ...options,
      limit: Math.min(itemsPerStoreReadMax, limit + deletions),
    });
    // If the store has more items, apply only the unsaved changes up to the last item that it returned.
    // Including a change with a later name could skip stored items that have not been read yet.
    const end = stored.hasMore ? stored.items.at(-1)?.name : undefined;
    const { from, to } = rest;
    const isInPage = ({ name }: ItemChange): boolean =>
      Buffer.compare(name, from) >= 0 &&
      Buffer.compare(name, to) < 0 &&
      (end === undefined || compare(name, end) <= 0);
    const latest = new Map(
      [...stored.items, ...changes.filter(isInPage)].map((item) => [toMapKey(item.name), item]),
    );
    const items = [...latest.values()]
      .flatMap(({ name, value }) => (value === undefined ? [] : { name, value }))
      .sort((a, b) => compare(a.name, b.name));
    if (items.length > 0 || end === undefined)
      return { items: items.slice(0, limit), hasMore: stored.hasMore || items.length > limit };
    // Unsaved deletions have removed every item of this page, so read the next page. The loop ends, because
    // each repetition uses up at least one deletion.
    rest = reverse ? { from, to: end } : { from: Buffer.concat([end, Uint8Array.of(0)]), to };
  }
  return { items: [], hasMore: false };
}

/** Converts the binary name of a collection item to a string, so that it can be used as a `Map` key. */
export const toMapKey = (name: Uint8Array): string =>
  Buffer.from(name.buffer, name.byteOffset, name.length).toString('latin1');
