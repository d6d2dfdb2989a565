// Runs every stored feature through every operation. See "The table of features and operations" in testing.md.
import { describe, test } from 'vitest';
import { isNightly, seeds } from '../../../../packages/testkit/test/seeds.ts';
import { type StoreName, storeNames } from './database.ts';
import { runColumn } from './driver.ts';
import { operations } from './operations.ts';
import type { OperationName } from './row.ts';
import { selectRows } from './rows.ts';

const rows = selectRows(process.env['ROWS']);
const isWhole = isNightly || ['SEED', 'RUNS', 'ROWS'].some((name) => name in process.env);

/** Defines the tests of one store. Each store has its own test file, so that the two run in parallel. */
export function testColumns(store: StoreName): void {
  // CI leaves out the most expensive column, and alternates between the stores.
  const columns = (Object.keys(operations) as OperationName[]).filter(
    (operation, at) => isWhole || (operation !== 'size' && store !== storeNames[at % 2]),
  );
  describe.for(seeds({ first: 1, count: 3, always: 1 }))('with seed %i', (seed) => {
    for (const operation of columns)
      test(`${operation} on ${store}: every feature survives ${operations[operation].title}`, () =>
        runColumn(rows, { operation, store, seed, checksDaysLater: isWhole || operation === 'erasure' }));
  });
}
