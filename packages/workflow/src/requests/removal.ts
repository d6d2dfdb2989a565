// Decides whether `delete()` or `replace` may remove an ended run on which a cancellation still depends.

import { WorkflowError } from '../contract/workflow-error.ts';
import { stopChildrenMaxMs } from '../runs/children.ts';
import type { Runner } from '../runs/runner.ts';
import { describeRun } from './tombstones.ts';
import { sendTimeoutMs } from '../worker/workflow-node.ts';

/**
 * Prepares the removal of a run. A run that has tried for ten minutes to cancel its children stops trying.
 * @throws WORKFLOW_ACTIVE if the removal would keep a cancellation from reaching the run's children.
 */
export function prepareRemoval(runner: Runner): void {
  const { summary, sinceMs, isUntold, detachedChildren } = runner.journal.history;
  if (isUntold !== true) return;
  if (summary.state === 'done' && detachedChildren !== undefined) {
    const why = `${describeRun(runner)} is done, but its parent needs it to reach its unfinished children. Wait until they have ended, or cancel them.`;
    throw new WorkflowError('WORKFLOW_ACTIVE', why);
  }
  const forMs = runner.nowMs - sinceMs;
  if (summary.abandonsChildren !== true || forMs < sendTimeoutMs) return;
  if (forMs >= stopChildrenMaxMs) return runner.giveUpCancellingChildren();
  const why = `${describeRun(runner)} is cancelled, but has not reached all its children yet. Check that a node hosts them, or try again ten minutes after the cancellation.`;
  throw new WorkflowError('WORKFLOW_ACTIVE', why);
}
