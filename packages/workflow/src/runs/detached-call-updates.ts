// Stores, sends and reports what replay/detached-calls.ts decides.

import {
  advanceDetachedCalls,
  type DetachedCallsUpdate,
  nextDetachedCallMs,
} from '../replay/detached-calls.ts';
import { restoreError } from '../history/values.ts';
import type { LoadedRun } from './journal.ts';
import { logFailure } from '../worker/observed-run.ts';

const failedCallsMax = 20;

export function updateDetachedCalls(run: LoadedRun, update: DetachedCallsUpdate): void {
  const { journal } = run;
  const { round, detachedCalls, failedCalls = [] } = journal.history;
  const { calls, failures, unsent = [], expired = [] } = update;
  // A run that has been deleted must not be stored again.
  if (detachedCalls === undefined && (round === undefined || calls.length + failures.length === 0)) return;
  journal.applyChange({
    is: 'detached-calls',
    calls,
    failedCalls: [...failedCalls, ...failures].slice(-failedCallsMax),
  });
  for (const call of unsent) journal.sendWithPendingChanges(call.id, call);
  for (const { name: step, error } of failures)
    logFailure(
      run,
      { err: restoreError(error), step },
      'a call that the workflow function did not await has failed; status() lists it in failedCalls',
    );
  for (const { name: step } of expired)
    run.log.warn(
      { step },
      'a call has no reply a day after the workflow function returned, and will not be retried',
    );
}

export function continueDetachedCalls(run: LoadedRun, nowMs: number): void {
  const { history } = run.journal;
  if (history.detachedCalls === undefined || nextDetachedCallMs(history, nowMs) > nowMs) return;
  const { values, runtime } = run.host.node;
  updateDetachedCalls(run, advanceDetachedCalls(history, { nowMs, values, random: runtime.random() }));
}
