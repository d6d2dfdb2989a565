// Formats the error of a failed run, including the command that reproduces it.

import { promiseNames, type Violation } from './guarantees/violation.ts';
import type { SimulationResult } from './simulation-result.ts';

const shownViolationsMax = 8;

/**
 * Returns a readable report of a failed run: the violated guarantees, the violations, and the command that
 * reproduces the run.
 * @example
 * const result = await simulate({ seed: 7, onViolation: 'return' });
 * if (!result.ok) console.error(describeFailure(result, 'SEED=7 npm test'));
 */
export function describeFailure(result: SimulationResult, command: string): string {
  const { seed, violations, traceHash, stats } = result;
  const names = [...new Set(violations.map(({ promise }) => formatGuarantee(promise)))].join(', ');
  const lines = violations
    .slice(0, shownViolationsMax)
    .map(({ promise, text }) => `  ${formatGuarantee(promise)}: ${text}`);
  if (violations.length > shownViolationsMax)
    lines.push(`  … and ${violations.length - shownViolationsMax} more.`);
  return [
    `Seed ${seed} breaks ${names}:`,
    ...lines,
    `  ${stats.faults} faults in ${stats.virtualMs} virtual ms, trace ${traceHash}.`,
    `  To run it again: ${command}`,
  ].join('\n');
}

function formatGuarantee(promise: Violation['promise']): string {
  return /^G\d/.test(promise) ? `${promise} ${promiseNames[promise]}` : promiseNames[promise];
}
