// Runs every stored feature through every operation. See "The table of features and operations" in testing.md.
import { describe, test } from 'vitest';
import { isNightly, seeds } from '../../../../packages/testkit/test/seeds.ts';
import { type StoreName, storeNames } from './database.ts';
import { runColumn } from './driver.ts';
import { operations } from './operations.ts';
import type { OperationName } from './row.ts';
import { selectRows } from './rows.ts';

const rows = selectRows(process.env['ROWS']);
const isChosenByHand = ['SEED', 'RUNS', 'ROWS'].some((name) => name in process.env);
const isThorough = isNightly || isChosenByHand;

/** Defines the tests of one store. Each store has its own test file, so that the two run in parallel. */
export function testColumns(store: StoreName): void {
  describe.for(seeds({ first: 1, count: 6, always: 1 }))('with seed %i', (seed) => {
    for (const [at, operation] of (Object.keys(operations) as OperationName[]).entries()) {
      // CI leaves out the most expensive column. The columns alternate between the stores, also from seed to seed.
      if (operation === 'size' && !isThorough) continue;
      if (store !== storeNames[(at + seed) % 2] && !isChosenByHand) continue;
      test(`${operation} on ${store}: every feature survives ${operations[operation].title}`, () =>
        runColumn(rows, { operation, store, seed, checksDaysLater: isThorough || operation === 'erasure' }));
    }
  });
}
