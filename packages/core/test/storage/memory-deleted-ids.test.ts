import { expect, test, vi } from 'vitest';
import { memoryStateStore } from '../../src/index.ts';
import { StateTable } from '../../src/plugin/index.ts';

test('the memory store erases a deleted entity’s id, but keeps its fencing token', async () => {
  using change = vi.spyOn(StateTable.prototype, 'change');
  await using store = memoryStateStore()();
  await store.start();
  for (const key of ['k/kept', 'k/deleted', 'k/read']) await store.load(key, 2);
  for (const key of ['k/kept', 'k/deleted'])
    await store.save(key, Uint8Array.of(1), { epoch: 2, version: 1 });
  await store.delete('k/deleted', { epoch: 2, version: 2 }, { times: { revision: 1 } });

  const table = change.mock.contexts[0] as StateTable;
  expect(JSON.stringify([...table.entries()]).match(/k\/(kept|deleted|read)/g)).toEqual(['k/kept']);
  await expect(store.load('k/read', 1)).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
  expect(await store.load('k/deleted', 3)).toMatchObject({ fence: { version: 2 }, times: { revision: 1 } });
});
