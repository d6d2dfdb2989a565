// Keeps older workflow code from starting a step at a point of the run that newer code has already reached.
// For example, version 2 reaches a branch on `run.version`, and the deploy is then rolled back. If version 1
// started its own step there, the history would no longer match when version 2 is deployed again.

import { WorkflowError } from '../contract/workflow-error.ts';
import type { History } from '../history/history.ts';
import type { Replay, Step } from '../replay/replay.ts';
import { describeStep, stepIdOf } from '../history/step-id.ts';
import type { StuckReason } from '../replay/scheduler-types.ts';

export const hasStepStarted = ({ waits, spares }: History, { id, began }: Step): boolean =>
  began !== undefined || waits[id]?.start !== undefined || spares.some((one) => stepIdOf(one) === id);

/**
 * Returns the first pending step that this version of the code must not start, because a newer version has
 * already reached that point of the run.
 */
export function findNewerVersion(
  history: History,
  { pendingSteps, end }: Replay,
  version: number,
): StuckReason | undefined {
  if (end !== undefined) return undefined;
  for (const step of pendingSteps.values()) {
    if (step.version <= version || hasStepStarted(history, step)) continue;
    const why = `Version ${step.version} of the workflow has passed this point, so version ${version} can't start ${describeStep(step)}. The run continues when version ${step.version} is back.`;
    return { step: step.name, needsVersion: step.version, error: new WorkflowError('WORKFLOW_CHANGED', why) };
  }
  return undefined;
}
