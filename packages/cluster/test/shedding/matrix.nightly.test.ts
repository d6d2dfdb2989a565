import { test } from 'vitest';
import { tonightsShare } from '../../../testkit/test/rotation.mjs';
import { type Cell, cellClaim, checkCell } from './matrix.ts';

const sizes = [5, 10, 40].flatMap((seconds) => [3, 10].map((factor) => ({ factor, seconds })));
const cells: Cell[] = [];
for (const handler of ['writes', 'reads a collection', 'writes alone'] as const)
  for (const entities of [1, 600])
    for (const size of tonightsShare(sizes)) cells.push({ handler, entities, ...size });

test.each(cells)(cellClaim, checkCell);

test.each(cells.filter(({ entities }) => entities > 1))(`${cellClaim}, while it loads them`, (cell) =>
  checkCell({ ...cell, isLoaded: false }),
);
