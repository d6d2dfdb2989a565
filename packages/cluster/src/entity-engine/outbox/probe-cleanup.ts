// Removes what the check of a store wrapper (change-check.ts) leaves behind if its node crashes halfway: a message,
// and the state under the same key.

import type { StoreAdapter } from '../persistence/store-adapter.ts';

/** The check itself uses epoch 1. */
const cleanupEpoch = 2;

export const isProbe = (receiver: string): boolean => receiver.startsWith('$probe:');

export async function removeProbe(store: StoreAdapter, key: string): Promise<void> {
  const queue = store.queueStore?.queue;
  if (queue === undefined) return;
  // The load makes the next write of a check that is merely slow fail. That check is then repeated, instead of
  // concluding from the missing message that the wrapper loses messages.
  const { fence } = await store.load(key, cleanupEpoch);
  await store.delete(key, { epoch: cleanupEpoch, version: fence.version + 1 });
  const messages = await queue.read(key, { limit: 10, maxBytes: 1_000 });
  await queue.update(
    key,
    messages.map(({ sequence, id }) => ({ kind: 'delete', sequence, id })),
  );
}
