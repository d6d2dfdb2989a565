// The deadline of a run, which is stored with its first round. It has a reminder of its own.

import { FinalError } from '../contract/final-error.ts';
import type { Workflow } from '../contract/workflow.ts';
import { type Change, hasEnded, type History, type WorkflowRunRound } from './history.ts';
import { timeMaxMs } from './step-options.ts';
import { writeShortError } from './values.ts';

export const deadlineCode = 'WORKFLOW_DEADLINE';

/** Returns the field to store for a run that begins at this time, or undefined if the workflow has no deadline. */
export const buildDeadline = (
  { deadlineMs }: Workflow,
  beganMs: number,
): Pick<WorkflowRunRound, 'deadlineAtMs'> | undefined =>
  deadlineMs === undefined
    ? undefined
    : { deadlineAtMs: Math.min(timeMaxMs, Math.ceil(beganMs + deadlineMs)) };

/** Returns the time at which to cancel the run, unless it has ended or is already cancelled. */
export const getPendingDeadlineMs = ({ first, round, summary, cancellation }: History): number | undefined =>
  cancellation !== undefined || hasEnded(summary) ? undefined : (first ?? round)?.deadlineAtMs;

export function buildDeadlineCancellation(): Change {
  const why = 'its deadline has passed';
  return { is: 'cancel', why, failure: writeShortError(new FinalError(why, { code: deadlineCode })) };
}
