// Stores, sends and reports what history/detached-calls.ts decides.

import type { Logger } from '@actor/core';
import {
  advanceDetachedCalls,
  type DetachedCallsUpdate,
  nextDetachedCallMs,
} from '../history/detached-calls.ts';
import { restoreError } from '../history/values.ts';
import type { Journal } from './journal.ts';
import type { WorkflowHost } from './workflow-node.ts';

interface CallingRun {
  readonly host: WorkflowHost;
  readonly journal: Journal;
  readonly log: Logger;
}

const failedCallsMax = 20;

export function updateDetachedCalls(run: CallingRun, update: DetachedCallsUpdate): void {
  const { journal } = run;
  const { detachedCalls, failedCalls = [] } = journal.history;
  const { calls, failures, unsent = [], expired = [] } = update;
  if (detachedCalls === undefined && calls.length + failures.length === 0) return;
  journal.applyChange({
    is: 'detached-calls',
    calls,
    failedCalls: [...failedCalls, ...failures].slice(-failedCallsMax),
  });
  for (const call of unsent) journal.sendWithPendingChanges(call.id, call);
  for (const { name: step, error } of failures)
    run.log.warn(
      { err: restoreError(error), step },
      'a call that the workflow function did not await has failed; status() lists it in failedCalls',
    );
  for (const { name: step } of expired)
    run.log.warn(
      { step },
      'a call has no reply a day after the workflow function returned, and will not be retried',
    );
}

export function continueDetachedCalls(run: CallingRun, nowMs: number): void {
  const { history } = run.journal;
  if (history.detachedCalls === undefined || nextDetachedCallMs(history, nowMs) > nowMs) return;
  const { values, runtime } = run.host.node;
  updateDetachedCalls(run, advanceDetachedCalls(history, { nowMs, values, random: runtime.random() }));
}
