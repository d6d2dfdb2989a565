// Simulates browsers that call, stream, subscribe and watch views while users change, tokens expire, sockets drop, and
// nodes fail or are redeployed. `SEED=7` runs one seed. `RUNS=500` runs that many, starting from `SEED` or
// from a random seed.
import { randomInt } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { runSeed } from './clients-sim/run.ts';
import { createCounts } from './clients-sim/views/findings.ts';
import { runViewSeed } from './clients-sim/views/run.ts';

/** The default seeds. Together they cover every kind of scenario, and one uses Raft. */
const usualSeeds = [1, 2, 13, 22, 27, 44, 48];
/**
 * The default seeds for views. Together they check every rule and inject every fault. In the last one, a
 * full send queue ends a relayed connection.
 */
const usualViewSeeds = [17, 26, 34, 35, 49, 63, 1_472_516_545];
/** The number of random seeds that check every rule and inject every fault, with near certainty. */
const coveringSeedsMin = 200;

function chosenSeeds({ SEED, RUNS }: NodeJS.ProcessEnv): readonly number[] | undefined {
  if (SEED === undefined && RUNS === undefined) return undefined;
  const [first, count] = [Number(SEED ?? randomInt(2 ** 31)), Number(RUNS ?? 1)];
  if (!Number.isSafeInteger(first) || !Number.isSafeInteger(count) || count < 1)
    throw new Error(
      `SEED must be an integer and RUNS a positive integer, but they are "${SEED}" and "${RUNS}".`,
    );
  return Array.from({ length: count }, (_, at) => first + at);
}

const seeds = chosenSeeds(process.env);

test.each(seeds ?? usualSeeds)(
  'under random faults, client calls run as the right user and before their deadline, and every lost topic value is reported (seed %i)',
  (seed) => runSeed(seed),
);

describe('views', () => {
  const counts = createCounts();

  test.each(seeds ?? usualViewSeeds)(
    'under random faults, every reader sees only committed state, in order, and catches up (seed %i)',
    (seed) => runViewSeed(seed, counts),
  );

  test('the seeds have checked every rule and injected every fault', () => {
    if (seeds !== undefined) console.log([...counts].map(([name, count]) => `${name}: ${count}`).join('\n'));
    const missing = [...counts].filter(([, count]) => count === 0).map(([name]) => name);
    if (seeds === undefined || seeds.length >= coveringSeedsMin) expect(missing).toEqual([]);
  });
});
