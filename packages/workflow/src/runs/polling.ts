// Each ask that a function takes adds to its history. A caller that polls with asks must not be able to fill it and so stop the run.

import type { Bounds } from '../history/bounds.ts';
import type { History } from '../history/history.ts';
import { hasPageable, inlineBytesOf } from '../history/paged.ts';
import { WorkflowError } from '../workflow-error.ts';

/** The rest of the history is reserved for the function's own steps. */
const pollingShare = 0.8;
/** An ask that a round has taken this often counts as polling. */
const pollingMin = 100;

/** @throws WORKFLOW_TOO_LARGE if the history is nearly full and has many asks with this name. */
export function refusePolling(history: History, bounds: Bounds, name: string): void {
  const isNearlyFull =
    history.bytes > bounds.historyMaxBytes * pollingShare ||
    (inlineBytesOf(history) > bounds.inlineMaxBytes * pollingShare && !hasPageable(history));
  if (!isNearlyFull) return;
  const count = history.entries.filter(({ message }) => message?.name === name).length;
  if (count < pollingMin) return;
  const why = `The run has taken "${name}" ${count} times, and its history is nearly full. It takes more after run.again(). To poll a run, use run.progress() and status().`;
  throw new WorkflowError('WORKFLOW_TOO_LARGE', why);
}
