import { test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { checkBulkCall, endings } from './bulk-model.ts';
import { checkTotal } from './total-model.ts';
import { checkRestores } from './total-restore-model.ts';

const range = { first: 1, count: 18, always: 1 };

test.each(seeds(range))(
  'a bulk call and its undo reach each match once, and nothing else (seed %i)',
  (seed) => checkBulkCall({ seed, size: 16, ending: endings[seed % endings.length] ?? 'undo' }),
);

test.each(seeds(range))('a total is exact through moves, deletions and faults (seed %i)', (seed) =>
  checkTotal({ seed, size: 8, changes: 12 }),
);

test.each(seeds({ first: 1, count: 40, always: 1 }))(
  'a total is exact through restores, outages and rollbacks, without a recount by hand (seed %i)',
  (seed) => checkRestores(seed),
);
