// Reports that a run has ended to its parent, or that it is stuck to the application's `onStuck` callback.

import { childOutcomeMessageName } from '../history/history.ts';
import type { ChildOutcome } from '../history/run-api.ts';
import { retryAsk } from '../retry-ask.ts';
import type { RunStatus } from '../status.ts';
import { abandonChildren, type ParentRun } from './children.ts';
import type { Journal } from './journal.ts';
import { sendTimeoutMs } from './workflow-node.ts';

interface EndedRun extends ParentRun {
  readonly journal: Journal;
  status(): RunStatus;
}

/** Resolves with true if the parent still needs this run, which must then report again: see child-reports.ts. */
export async function sendEndNotification(run: EndedRun, signal: AbortSignal): Promise<unknown> {
  const { workflow, onStuck } = run.host;
  const { state, step, error } = run.status();
  if (state === 'stuck' && error !== undefined)
    return void (await onStuck?.({ workflow: workflow.protocol.name, id: run.id, step, error }));
  if (run.journal.stored.summary.abandonsChildren !== true) return reportToParent(run, signal);
  // Report even if a child can't be reached. The parent would otherwise wait for that child too.
  const [abandoned] = await Promise.allSettled([abandonChildren(run, signal)]);
  await reportToParent(run, signal);
  if (abandoned.status === 'rejected') throw abandoned.reason;
  return undefined;
}

async function reportToParent(run: EndedRun, signal: AbortSignal): Promise<unknown> {
  const { node, workflow } = run.host;
  const { state, result, cancelled, error } = run.status();
  const { parent, detachedChildren } = run.journal.stored;
  if (parent === undefined) return undefined;
  const payload: ChildOutcome = state === 'done' ? { result } : { cancelled, error };
  const { ask } = node.getRunRef(parent.workflow, parent.id);
  const request = {
    name: childOutcomeMessageName,
    key: parent.key,
    payload,
    ...(state === 'done' &&
      detachedChildren && { withDescendants: { workflow: workflow.protocol.name, id: run.id } }),
  };
  return retryAsk(node.runtime, { timeoutMs: sendTimeoutMs, signal }, (askOptions) =>
    ask['workflow-send'](request, askOptions),
  );
}
