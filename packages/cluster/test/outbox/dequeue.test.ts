import { expect, test, vi } from 'vitest';
import { type DequeueContext, dequeueFromSource } from '../../src/entity-engine/outbox/dequeue.ts';

test('a failed message that seems to have left its queue is still removed with a write', async () => {
  const update = vi.fn(() => Promise.resolve());
  const context = {
    queueOf: () => ({ read: () => Promise.resolve([]), update }),
  } as unknown as DequeueContext;
  const handled = { source: 'cart', sequence: 3, id: 'one', failure: '{}' };
  await dequeueFromSource(context, 'order/7', 'cart', [handled]);
  expect(update.mock.calls).toEqual([['order/7', [{ kind: 'delete', sequence: 3, id: 'one' }]]]);
});
