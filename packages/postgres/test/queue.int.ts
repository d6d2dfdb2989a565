// The messages, items and protocols of the queue tests.

import { ask, protocol, type StandardSchema, type StateStore, tell } from '@actor/core';
import type { NewMessage, StateItems, StateQueue, WriteChanges } from '@actor/core/plugin';

export type Store = StateStore & { readonly queue: StateQueue; readonly items: StateItems };

export const bytes = (text: string) => new TextEncoder().encode(text);
export const page = { limit: 100, maxBytes: 1_000_000 };
export const allItems = { from: bytes('a'), to: bytes('z') };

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

const cents: StandardSchema<number> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value) =>
      Number(value) > 0 ? { value: 100 * Number(value) } : { issues: [{ message: 'too low' }] },
  },
};
export const Mail = protocol('mail', {
  run: ask<{ at: Date }, string>(),
  paid: tell(cents),
  note: tell<unknown>(),
  cancel: tell(),
});
export const Counter = protocol('counter', { add: tell<number>(), total: ask<void, number>() });
