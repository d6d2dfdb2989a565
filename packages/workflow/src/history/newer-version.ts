// After a rollback, newer code may have passed the line that leads to a step, and may take another step there once it has the run again.
// Older code must not start that step.

import { WorkflowError } from '../workflow-error.ts';
import type { History } from './history.ts';
import type { Replay, Step } from './replay.ts';
import { describe, idOf } from './step-id.ts';

interface NewerVersion {
  readonly step: string;
  readonly needsVersion: number;
  readonly error: WorkflowError;
}

/** Returns the first open step that code of this version must leave to a newer one. */
export function findNewerVersion(
  { waits, spares }: History,
  { open, end }: Replay,
  version: number,
): NewerVersion | undefined {
  if (end !== undefined) return undefined;
  const hasStarted = ({ id, began }: Step): boolean =>
    began !== undefined || waits[id]?.start !== undefined || spares.some((one) => idOf(one) === id);
  for (const step of open.values()) {
    if (step.version <= version || hasStarted(step)) continue;
    const why = `Version ${step.version} of the workflow has passed this point, so version ${version} can't start ${describe(step)}. The run continues when version ${step.version} is back.`;
    return { step: step.name, needsVersion: step.version, error: new WorkflowError('WORKFLOW_CHANGED', why) };
  }
  return undefined;
}
