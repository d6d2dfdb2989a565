import { memoryStateStore } from '@actor/core';
import { expect, test } from 'vitest';
import { isPageFull, pageMaxBytes } from '../../src/entity-engine/outbox/queue-page.ts';

test('a page that does not count as full hides no message, even the largest one', async () => {
  const store = memoryStateStore()();
  await store.start();
  await store.load('a/1', 1);
  const send = [1_000_000, 1_400_000].map((length) => ({
    ...{ id: `${length}`, sender: 'a/1', receiver: 'b/1', sentMs: 0 },
    content: new Uint8Array(length),
  }));
  await store.save(
    'a/1',
    new Uint8Array(1),
    { epoch: 1, version: 1 },
    { changes: { send, consume: [], items: [] } },
  );
  const page = await store.queue.read('b/1', { limit: 10, maxBytes: pageMaxBytes });
  expect([isPageFull(page.slice(0, 1), 10), page.length]).toEqual([false, 2]);
});
