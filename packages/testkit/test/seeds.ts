// Which seeds a simulated test runs: a fixed range, so that a change is to blame for a test that fails. `npm test` runs the first few of
// them, and `pnpm test:nightly` the rest. SEED=7 runs that one alone, RUNS=1000 that many fresh ones, whose numbers are in the names of the
// tests.

interface Range {
  readonly first: number;
  readonly count: number;
  /** How many of them `npm test` runs. */
  readonly always: number;
}

export function seeds({ first, count, always }: Range): number[] {
  const { SEED, RUNS, SEEDS } = process.env;
  if (SEED !== undefined) return [Number(SEED)];
  if (RUNS !== undefined)
    return Array.from({ length: Number(RUNS) }, () => Math.floor(Math.random() * 2 ** 31));
  const all = Array.from({ length: count }, (_, index) => first + index);
  return SEEDS === 'rest' ? all.slice(always) : all.slice(0, always);
}
