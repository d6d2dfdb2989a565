// Formats the result of a run.
import { peaksOf } from './checks/growth.ts';
import type { History, Tally } from './history.ts';

const examplesPerRule = 3;

export function listOf({ counts }: Tally): string {
  const entries = [...counts].sort(([a], [b]) => a.localeCompare(b));
  return entries.map(([name, count]) => `${count} ${name}`).join(', ') || 'none';
}

export function summaryOf({ faults, acknowledged, failures, observed, usages }: History): string {
  const lines = [
    `Faults: ${listOf(faults)}`,
    `Acknowledged: ${listOf(acknowledged)}`,
    `Failed calls: ${listOf(failures)}`,
    `Observed: ${listOf(observed)}`,
  ];
  if (usages.length > 0)
    for (const field of ['heapBytes', 'diskBytes', 'files'] as const)
      lines.push(`Peak ${field} in the third and last quarter: ${peaksOf(usages, field).join(', ')}`);
  return lines.join('\n');
}

export function violationsOf({ violations }: History): string {
  const lines: string[] = [];
  for (const rule of new Set(violations.map((violation) => violation.rule))) {
    const all = violations.filter((violation) => violation.rule === rule);
    lines.push(`VIOLATION ${rule} (${all.length})`);
    lines.push(...all.slice(0, examplesPerRule).map(({ details }) => `  ${details}`));
  }
  return lines.join('\n');
}
