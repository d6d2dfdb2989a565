// Chooses the seeds of a test that has the option `seeds`. Other tests ignore the environment, because they may not be
// written to run twice.

import { optionsError } from '@actor/core/plugin';

/** Returns the first seed and the number of seeds, after applying the environment variables. */
export function chooseSeeds(first: number, count: number): readonly [first: number, count: number] {
  const only = readInteger('ACTOR_TEST_SEED');
  return only === undefined ? [first, Math.max(count, readInteger('ACTOR_TEST_SEEDS') ?? 0)] : [only, 1];
}

export const describeRerun = (seed: number): string =>
  `To run only this seed, set ACTOR_TEST_SEED=${seed}, or pass { seed: ${seed}, seeds: 1 }.`;

function readInteger(variable: string): number | undefined {
  // oxlint-disable-next-line no-restricted-globals -- it is read before the simulation starts
  const value = process.env[variable]?.trim() ?? '';
  if (value === '') return undefined;
  if (Number.isSafeInteger(Number(value))) return Number(value);
  throw optionsError([{ path: variable, message: `must be a whole number, not "${value}"`, value }]);
}
