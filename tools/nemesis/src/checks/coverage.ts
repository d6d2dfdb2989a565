// Checks that a run did enough to prove anything.
import type { Violation } from './violation.ts';

/** @param minimums - how often each event must have happened */
export function checkCoverage(
  counts: ReadonlyMap<string, number>,
  minimums: readonly (readonly [event: string, minimum: number])[],
): Violation[] {
  return minimums.flatMap(([event, minimum]): Violation[] => {
    const count = counts.get(event) ?? 0;
    return count < minimum
      ? [{ rule: 'too-few', details: `${event}: ${count} instead of at least ${minimum}` }]
      : [];
  });
}
