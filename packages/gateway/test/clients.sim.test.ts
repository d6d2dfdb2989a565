// Browsers call, stream and subscribe while users change, tokens expire, sockets are cut, and nodes fail and are deployed.
// `SEED=7` runs one seed, and `RUNS=500` runs that many, from `SEED` or else from a fresh seed.
// @module-tag long
import { randomInt } from 'node:crypto';
import { test } from 'vitest';
import { runSeed } from './clients-sim/run.ts';

/** Between them, these seeds have each kind of scenario, and one has Raft. */
const usualSeeds = [1, 2, 13, 22, 27, 44, 48];

function chosenSeeds({ SEED, RUNS }: NodeJS.ProcessEnv): readonly number[] {
  if (SEED === undefined && RUNS === undefined) return usualSeeds;
  const [first, count] = [Number(SEED ?? randomInt(2 ** 31)), Number(RUNS ?? 1)];
  if (!Number.isSafeInteger(first) || !Number.isSafeInteger(count) || count < 1)
    throw new Error(
      `SEED must be an integer and RUNS a positive integer, but they are "${SEED}" and "${RUNS}".`,
    );
  return Array.from({ length: count }, (_, at) => first + at);
}

test.each(chosenSeeds(process.env))(
  'calls run as their own user and in time, and no loss goes unreported: seed %i',
  (seed) => runSeed(seed),
);
