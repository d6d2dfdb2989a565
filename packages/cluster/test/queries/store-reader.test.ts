// Tests an owner with a node-local store, which reads several pages for one result.

import { memoryStateStore, systemRuntime, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { IndexDefinition } from '../../src/entity-engine/indexes/index-definition.ts';
import { sortKeyRange } from '../../src/entity-engine/indexes/sort-keys.ts';
import { StoreReader } from '../../src/entity-engine/queries/store-reader.ts';
import { StoredRows } from '../../src/entity-engine/queries/stored-rows.ts';
import { typeContext } from '../type-context.ts';

test('an entity whose sort key changes between two page reads is counted once', async () => {
  await using store = memoryStateStore()();
  await store.start();
  const index = new IndexDefinition({ fields: (at) => ({ at: at as number }), lists: [['at']] });
  const save = async (id: number, at: number): Promise<void> => {
    const { fence } = await store.load(`k/${id}`, 1);
    const row = index.rowOf(`${id}`, index.fieldsOf(at));
    await store.save(`k/${id}`, Uint8Array.of(1), { epoch: 1, version: fence.version + 1 }, { row });
  };
  for (let id = 0; id < 1_100; id += 1) await save(id, id);
  const find = store.index.find.bind(store.index);
  store.index.find = async (...all) => {
    const page = await find(...all);
    await save(0, 2_000);
    return page;
  };
  const read = store.read.bind(store);
  const context = typeContext(protocol('k', {}), { runtime: systemRuntime() });
  const rows = new StoredRows({ ...context, index, store: store.index, read, stateOf: () => undefined });
  const reader = new StoreReader({ ...context, store: store.index, indexed: { rows, builder: {} as never } });
  expect(
    await reader.count({ list: 'at', ...sortKeyRange([]), descending: false }, { isWanted: () => true }),
  ).toBe(1_100);
});
