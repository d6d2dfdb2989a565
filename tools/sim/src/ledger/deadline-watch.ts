// Checks the deadlines of runs. The ledger knows a start only within bounds: after the run's record was opened, and
// before the start was known to be stored. A deadline may pass from the first bound on, and must have passed at the second.
import type { Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { Workflows } from '@actor/workflow';
import type { Messages } from './interpreter.ts';
import { deadlineReason, type Ledger, type RunRecord } from './ledger.ts';
import { recoveryMs } from './provider.ts';
import { untilStored } from './store-outages.ts';

interface DeadlineWatchOptions {
  readonly ledger: Ledger;
  readonly runs: Workflows<Messages>;
  readonly runtime: Runtime;
  readonly deadlineMs: number;
}

/** It is shorter than every deadline. */
const pollMs = 100;
/** Without faults, a deadline's reminder takes effect within this time. */
const reminderMs = 1_000;

/** Follows the runs until the simulation ends. */
export async function watchDeadlines(options: DeadlineWatchOptions): Promise<never> {
  const { ledger, runtime, deadlineMs } = options;
  const known = new Set<RunRecord>();
  for (; ; await pause(runtime, pollMs))
    for (const run of ledger.runs.values()) {
      // The engine rounds its times down to a millisecond.
      if (!known.has(run))
        runtime.after(run.openedMs + deadlineMs - 2 - ledger.nowMs, () => allowCancellation(run));
      known.add(run);
      if (run.isStartStored !== true || run.overdueMs !== undefined) continue;
      run.overdueMs = ledger.nowMs + deadlineMs;
      void checkEnforced(options, run);
    }
}

function allowCancellation(run: RunRecord): void {
  if (run.end !== undefined) return;
  run.mayBeOverdue = true;
  run.cancels.add(true);
}

async function checkEnforced(
  { ledger, runs, runtime, deadlineMs }: DeadlineWatchOptions,
  run: RunRecord,
): Promise<void> {
  const latestMs = runtime.wallMs() + deadlineMs;
  const earliestMs = latestMs - (ledger.nowMs - run.openedMs) - 2;
  await pause(runtime, deadlineMs + reminderMs);
  // Read the index first, because a run also checks its deadline whenever it is asked. A fault can fail the query.
  const page = await runs.find({ limit: 1_000 }).catch(() => undefined);
  const row = page?.items.find(({ id }) => id === run.id);
  const wasIdle = row !== undefined && row.state !== 'running' && row.since.getTime() < earliestMs;
  const askedMs = ledger.nowMs;
  const { state, sinceMs, cancelled } = await untilStored({ ledger, runtime }, () =>
    runs.get(run.id ?? run.path).status({ timeoutMs: Infinity }),
  );
  // A run that can't write reports its stored status.
  const mustBeCancelled = state !== 'new' && !ledger.wasDisruptedSince(askedMs, 'store');
  if (state === 'done' ? sinceMs > latestMs : mustBeCancelled && cancelled === undefined)
    ledger.violate('deadline', run, `The run is ${state}, although it has missed its deadline.`);
  if (cancelled !== deadlineReason) return;
  ledger.count('runs cancelled by their deadline');
  if (wasIdle && !ledger.wasDisruptedSince(run.openedMs + deadlineMs - recoveryMs))
    ledger.violate('deadline', run, `The run stayed ${row.state} after its deadline, until it was asked.`);
}
