// Builds and saves the messages and items of the queue tests.

import type { StateStore } from '@actor/core';
import type { NewMessage, StateItems, StateQueue, WriteChanges } from '@actor/core/plugin';

export type Store = StateStore & { readonly queue: StateQueue; readonly items: StateItems };

export const bytes = (text: string) => new TextEncoder().encode(text);
export const page = { limit: 100, maxBytes: 1_000_000 };
export const allItems = { from: bytes('a'), to: bytes('z') };
export const notEnabled = { code: 'ACTOR_PROTOCOL_MISMATCH', outcome: 'none' };

export const messageTo = (receiver: string, id: string, content = bytes('{}')): NewMessage => ({
  ...{ id, receiver, content },
  sender: 'k/sender',
  sentMs: 1,
});
export const changesOf = (some: Partial<WriteChanges>): WriteChanges => ({
  send: [],
  consume: [],
  items: [],
  ...some,
});
export const messageAndItem = (id: string): WriteChanges =>
  changesOf({ send: [messageTo('k/to', id)], items: [{ name: bytes('item'), value: bytes(id) }] });

export async function save(store: Store, key: string, changes?: WriteChanges): Promise<void> {
  const { fence } = await store.load(key, 1);
  await store.save(key, bytes('[1]'), { epoch: 1, version: fence.version + 1 }, { changes, events: 0 });
}
export const idsOf = async ({ queue }: Store, receiver = 'k/to') =>
  (await queue.read(receiver, page)).map(({ id }) => id);
