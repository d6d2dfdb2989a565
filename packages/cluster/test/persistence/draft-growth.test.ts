// Checks the size bound of core's drafts against the encoders that the stores use.

import { TaggedJson } from '@actor/core/plugin';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Draft, toState } from '../../../core/src/draft/draft.ts';
import { initialState, perform, transactions } from '../../../core/test/draft/random-transactions.ts';
import { msgpack } from '../../src/codec/msgpack.ts';
import { findRejection } from '../../src/codec/not-serializable.ts';

const serializers = [msgpack(), new TaggedJson()];

function expectWithinBound(base: unknown, draft: Draft): unknown {
  const { state, growthBytes } = draft.finish();
  expect(growthBytes).toBeLessThan(Infinity);
  expect(findRejection(state)).toBeUndefined();
  for (const serializer of serializers)
    expect(serializer.encode(state).length - serializer.encode(base).length).toBeLessThanOrEqual(growthBytes);
  return state;
}

test('a random transaction leaves a storable state that has grown by at most growthBytes', () => {
  fc.assert(
    fc.property(initialState, transactions, (initial, all) => {
      let committed = toState(initial);
      for (const { operations } of all) {
        const draft = new Draft(committed);
        for (const operation of operations) perform(draft, operation);
        if (draft.finish().growthBytes === Infinity) return;
        committed = expectWithinBound(committed, draft);
      }
    }),
    { numRuns: 200 },
  );
});

const long = 'k'.repeat(1_000);
const create = () => ({
  rows: [
    { [long]: 1, a: 1 },
    { [long]: 1, a: 1 },
  ] as Record<string, unknown>[],
  optional: { [long]: undefined as unknown },
  copy: undefined as unknown,
});

test.each<[string, (state: ReturnType<typeof create>) => unknown]>([
  ['an object stops sharing its list of keys', (state) => delete state.rows.at(1)!['a']],
  ['a field stops being undefined', (state) => (state.optional[long] = 1)],
  ['a part is put in a second place', (state) => (state.copy = state.rows)],
  ['an array gets holes', (state) => (state.rows.length = 1_000)],
  ['a string needs escapes', (state) => (state.copy = '\u0001'.repeat(1_000))],
  ['bytes are added', (state) => (state.copy = new BigUint64Array(1_000))],
])('growthBytes is enough when %s', (_name, change) => {
  const base = create();
  const draft = new Draft(base);
  change(draft.state as typeof base);
  expectWithinBound(base, draft);
});
