// An index with `readsPlainData` takes the row of a save from the state in memory.

import { expect, test, vi } from 'vitest';
import { IndexDefinition } from '../../src/entity-engine/indexes/index-definition.ts';
import { StateRow } from '../../src/entity-engine/indexes/state-row.ts';

const value = new Uint8Array();
const fields = (state: unknown) => ({ origin: (state as { origin: string }).origin });

function save(index: IndexDefinition) {
  const replay = vi.fn<() => unknown>(() => ({ origin: 'store' }));
  const row = new StateRow({ index, id: 'one', replay, applyEvent: (state) => state });
  const write = () => {
    const written = row.rowForSnapshot(value, row.fieldsOf({ origin: 'memory' }));
    row.recordWrittenRow(written);
    return typeof written === 'string' ? written : written.fields['origin'];
  };
  return { rows: [write(), write()], isDecoded: replay.mock.calls.length > 0 };
}

test('with readsPlainData, the index row is computed from the in-memory state without decoding the saved one', () => {
  const index = new IndexDefinition({ fields, readsPlainData: true });
  expect(save(index)).toEqual({ rows: ['memory', 'same'], isDecoded: false });
});

test('without readsPlainData, the index row is computed from the saved state after decoding it again', () => {
  expect(save(new IndexDefinition({ fields })).rows).toEqual(['store', 'same']);
});

test('readsPlainData does not change the hash of the index definition, so stored index rows stay valid', () => {
  expect(new IndexDefinition({ fields, readsPlainData: true }).stampFieldName).toBe(
    new IndexDefinition({ fields }).stampFieldName,
  );
});
