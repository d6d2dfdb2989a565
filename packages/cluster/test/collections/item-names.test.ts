import { expect, test } from 'vitest';
import { ItemNames, replyGeneration } from '../../src/entity-engine/collections/item-names.ts';

test("the names of an entity's items retain no block of the buffer pool", () => {
  expect(new ItemNames('cart/1', replyGeneration).allItemsRange.from.buffer.byteLength).toBe(16);
});
