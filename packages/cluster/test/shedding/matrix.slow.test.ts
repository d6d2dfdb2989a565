// A few cells of the matrix that `matrix.nightly.test.ts` runs in full.
import { test } from 'vitest';
import { type Cell, cellClaim, checkCell } from './matrix.ts';

test.each<Cell>([
  { handler: 'writes', entities: 1, factor: 3, seconds: 25 },
  { handler: 'writes', entities: 600, factor: 10, seconds: 5 },
  { handler: 'reads a collection', entities: 600, factor: 3, seconds: 25 },
  { handler: 'writes alone', entities: 600, factor: 3, seconds: 25 },
])(cellClaim, checkCell);
