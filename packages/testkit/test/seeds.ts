// Chooses the seeds of a simulation test. The range is fixed, so that a new failure is caused by a code
// change. `.ci/run` runs the first few seeds, and `pnpm test:nightly` all of them within a week. SEED=7 runs only that
// seed, and RUNS=1000 runs that many random seeds, which appear in the test names.
import { tonightsShare } from './rotation.mjs';

interface Range {
  readonly first: number;
  readonly count: number;
  /** The number of seeds that `.ci/run` runs. A nightly file omits it. */
  readonly always?: number;
}

/** True in `pnpm test:nightly`, where some tests also run more combinations. */
export const isNightly: boolean = process.env['SEEDS'] === 'all';

export function seeds({ first, count, always }: Range): number[] {
  const { SEED, RUNS } = process.env;
  if (SEED !== undefined) return [Number(SEED)];
  if (RUNS !== undefined)
    return Array.from({ length: Number(RUNS) }, () => Math.floor(Math.random() * 2 ** 31));
  const all = Array.from({ length: count }, (_, index) => first + index);
  return isNightly ? tonightsShare(all) : all.slice(0, always);
}
