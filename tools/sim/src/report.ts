// Reports the results of the runs: each failure with its seed and replay command, and the overall speed.
import type { Outcome } from './job.ts';
import { shrink } from './shrink.ts';

export interface ReportOptions {
  /** True to search for a smaller run that also fails. */
  readonly isShrinking: boolean;
  /** True to print each outcome as one line of JSON. */
  readonly isJson: boolean;
}

/** The number of runs within which an expected situation must occur. */
const expectedWithinRuns = 20;

/** Prints the outcomes, and returns true if all runs passed and exercised what they should. */
export async function report(
  outcomes: AsyncIterable<Outcome>,
  { isShrinking, isJson }: ReportOptions,
): Promise<boolean> {
  const startedMs = performance.now();
  const totals = { runs: 0, failures: 0, virtualMs: 0, events: 0 };
  const counts = new Map<string, number>();
  const expectingRuns = new Map<string, number>();
  for await (const outcome of outcomes) {
    totals.runs += 1;
    totals.virtualMs += outcome.stats.virtualMs;
    totals.events += outcome.stats.events;
    for (const [name, count] of Object.entries(outcome.counts ?? {}))
      counts.set(name, (counts.get(name) ?? 0) + count);
    for (const name of outcome.expected ?? []) expectingRuns.set(name, (expectingRuns.get(name) ?? 0) + 1);
    const isFailure = outcome.failure !== undefined;
    if (isFailure) totals.failures += 1;
    const { story = [], ...printable } = isFailure && isShrinking ? await shrink(outcome) : outcome;
    for (const line of story) console.log(line);
    if (isJson || (isFailure && isShrinking)) console.log(JSON.stringify(printable));
    if (printable.summary !== undefined && !isJson) console.log(printable.summary);
    if (isFailure && !isJson) console.log(`${printable.failure}\n`);
  }
  const seconds = (performance.now() - startedMs) / 1_000;
  const rate = (count: number): string => (count / seconds).toFixed(count / seconds < 10 ? 2 : 0);
  if (!isJson) {
    for (const name of [...counts.keys()].sort())
      console.log(`${String(counts.get(name)).padStart(8)} ${name}`);
    console.log(
      `${totals.runs} seeds, ${totals.failures} failed. ${rate(totals.runs)} seeds/s, ` +
        `${rate(totals.virtualMs / 1_000)} virtual seconds per second, ${rate(totals.events)} events/s.`,
    );
  }
  const missing = [...expectingRuns].filter(
    ([name, runs]) => runs >= expectedWithinRuns && (counts.get(name) ?? 0) === 0,
  );
  for (const [name, runs] of missing) console.error(`The workload is too weak: ${runs} runs had no ${name}.`);
  return totals.failures === 0 && missing.length === 0;
}
