// Checks that a store wrapper which transforms states, for example by encrypting them, also transforms outbox
// messages and collection items. Otherwise the application's data would be stored in plain text without notice.
// The check writes through the wrapper, and compares what the wrapped store holds. It is possible only if the
// wrapped store has reported itself through `onCreated`.

import type { Runtime, StateStore } from '@actor/core';
import { newMessageId } from '@actor/core/internal';
import type { NewMessage, StateQueue } from '@actor/core/plugin';

export const probeValue: Uint8Array = new TextEncoder().encode('[null]');
const pageOptions = { limit: 10, maxBytes: 100_000 };

const isProbeValue = (bytes: Uint8Array | undefined): boolean =>
  bytes !== undefined && Buffer.compare(bytes, probeValue) === 0;

/** Returns the wrapped store that holds other bytes under the key than `probeValue`, which was just saved through the wrapper. */
export async function findStoreWithTransformedValue(
  wrappedStores: readonly StateStore[],
  key: string,
): Promise<StateStore | undefined> {
  for (const store of wrappedStores) {
    const stored = (await store.read(key)).value;
    if (stored !== undefined && !isProbeValue(stored)) return store;
  }
  return undefined;
}

/**
 * Returns the first method of the wrapper that stores a message or an item untransformed, or doesn't restore it
 * on a read. Returns undefined if there is none.
 */
export async function findMethodWithoutTransform(
  wrapper: StateStore,
  wrapped: StateStore,
  runtime: Runtime,
): Promise<string | undefined> {
  const { queue, items } = wrapper;
  if (queue === undefined || items === undefined) return undefined;
  const key = `$probe:${newMessageId(runtime)}`;
  const name = Buffer.from(key);
  const range = { from: name, to: Buffer.concat([name, Uint8Array.of(0)]) };
  const newMessage = (): NewMessage => ({
    id: newMessageId(runtime),
    receiver: key,
    sender: key,
    sentMs: Math.floor(runtime.wallMs()),
    content: probeValue,
  });
  // Read the wrapped store, because a wrapper that fails the check may throw on a read.
  const storedMessages = async (): ReturnType<StateQueue['read']> =>
    (await wrapped.queue?.read(key, pageOptions)) ?? [];
  const isStoredUnchanged = async (): Promise<boolean> =>
    (await storedMessages()).some(({ content }) => isProbeValue(content)) ||
    isProbeValue((await wrapped.items?.get([name]))?.[0]);
  let version = 0;
  await wrapper.load(key, 1);
  try {
    for (const method of ['save', 'append'] as const) {
      const changes = { send: [newMessage()], consume: [], items: [{ name, value: probeValue }] };
      await wrapper[method](
        key,
        probeValue,
        { epoch: 1, version: version + 1 },
        { changes, usesReserve: true },
      );
      version += 1;
      if (await isStoredUnchanged()) return `${method}()`;
    }
    await queue.update(
      key,
      (await storedMessages()).map(({ sequence, id }) => ({
        kind: 'replace',
        sequence,
        id,
        message: newMessage(),
      })),
    );
    if (await isStoredUnchanged()) return 'queue.update()';
    if (!(await queue.read(key, pageOptions)).every(({ content }) => isProbeValue(content)))
      return 'queue.read()';
    if (!isProbeValue((await items.get([name]))[0])) return 'items.get()';
    if (!isProbeValue((await items.range(range, pageOptions)).items[0]?.value)) return 'items.range()';
    return undefined;
  } finally {
    await queue.update(
      key,
      (await storedMessages()).map(({ sequence, id }) => ({ kind: 'delete', sequence, id })),
    );
    await items.clear(range, pageOptions.limit);
    await wrapper.delete(key, { epoch: 1, version: version + 1 });
  }
}
