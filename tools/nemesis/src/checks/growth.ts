// Checks that the memory and disk usage of the nodes level off.
import type { ResourceUsage } from '../messages.ts';
import type { Violation } from './violation.ts';

/** The highest allowed ratio between the peaks of the last and the third quarter of a run. */
const growthMax = 1.5;

/** Returns the peaks of the third and the last quarter of the measurements. */
export function peaksOf(usages: readonly ResourceUsage[], field: keyof ResourceUsage): [number, number] {
  const peak = (from: number, to: number): number =>
    Math.max(0, ...usages.slice(usages.length * from, usages.length * to).map((usage) => usage[field]));
  return [peak(0.5, 0.75), peak(0.75, 1)];
}

/** @param usages - the measurements of all nodes, in the order in which they were taken */
export function checkGrowth(usages: readonly ResourceUsage[]): Violation[] {
  return (['heapBytes', 'diskBytes', 'files'] as const).flatMap((field): Violation[] => {
    const [before, after] = peaksOf(usages, field);
    return after > growthMax * before
      ? [{ rule: 'growth', details: `${field} grew from ${before} to ${after}` }]
      : [];
  });
}
