import { test } from 'vitest';
import { type Cell, cellClaim, checkCell } from './matrix.ts';

const cells: Cell[] = [];
for (const handler of ['writes', 'reads a collection', 'saves explicitly'] as const)
  for (const entities of [1, 600])
    for (const factor of [3, 10])
      for (const seconds of [5, 10, 40]) cells.push({ handler, entities, factor, seconds });

test.each(cells)(cellClaim, checkCell);

test.each(cells.filter(({ entities }) => entities > 1))(`${cellClaim}, while it loads them`, (cell) =>
  checkCell({ ...cell, isLoaded: false }),
);
