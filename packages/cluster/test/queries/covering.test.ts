// The `covering` option of an index is a hint for the store, and changes nothing else about a row.

import { expect, test } from 'vitest';
import { IndexDefinition } from '../../src/entity-engine/indexes/index-definition.ts';

const fields = () => ({ status: 'open' });
const rowWith = (covering?: boolean) =>
  new IndexDefinition({ fields, lists: [['status']], covering }).rowOf('one', fields());

test('an index is covering by default', () => {
  expect(rowWith()).not.toHaveProperty('isCovering');
});

test('a non-covering index computes the same fields and sort keys, so stored index rows stay valid', () => {
  expect(rowWith(false)).toEqual({ ...rowWith(true), isCovering: false });
});
