// Checks that the cluster recovers in time.
import { pollUntil } from '../clock.ts';
import type { Violation } from './violation.ts';

/** Waits until there are no problems, and reports those that remain after the timeout. */
export async function checkProgress(
  summary: string,
  findProblems: () => readonly string[] | Promise<readonly string[]>,
  timeoutMs: number,
): Promise<Violation[]> {
  let problems: readonly string[] = [];
  const hasRecovered = await pollUntil(async () => (problems = await findProblems()).length === 0, timeoutMs);
  return hasRecovered ? [] : [{ rule: 'progress', details: `${summary}: ${problems.join('; ')}` }];
}
