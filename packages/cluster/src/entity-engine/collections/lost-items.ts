// Finds the items of an entity whose state is damaged. An item's name begins with the hash of the entity's key and
// a random generation. Only the damaged state held that generation, so the store is searched by the hash alone.

import type { ItemRange, StateItems } from '@actor/core/plugin';
import { ItemNames, replyGeneration } from './item-names.ts';

/** An entity has one generation, besides those of earlier deletions whose cleanup is still running. */
const generationsMax = 100;

/**
 * Returns the range of each generation of the entity's items. It leaves out the replies to reliable asks, which belong
 * to no state and expire by themselves.
 */
export async function findLostItems(items: StateItems, entityKey: string): Promise<readonly ItemRange[]> {
  const { to } = new ItemNames(entityKey, 'ff'.repeat(8)).allItemsRange;
  let from = new ItemNames(entityKey, replyGeneration).allItemsRange.to;
  const ranges: ItemRange[] = [];
  while (ranges.length < generationsMax) {
    const [first] = (await items.range({ from, to }, { limit: 1, maxBytes: 1 })).items;
    if (first === undefined) break;
    const range = new ItemNames(entityKey, ItemNames.generationOf(first.name)).allItemsRange;
    ranges.push(range);
    from = range.to;
  }
  return ranges;
}
