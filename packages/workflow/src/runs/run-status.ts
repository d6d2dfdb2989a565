// Builds the status that callers see from a run's history.

import type { Logger } from '@actor/core';
import { childOutcomeMessageName, hasEnded, type History } from '../history/history.ts';
import { listOldSteps, stepsAfterFailure } from '../history/retry.ts';
import type { ValueCodec } from '../history/values.ts';
import type { RunError, RunStatus, UnreadMessage } from '../contract/status.ts';
import { type HostedRun, reportRun } from '../worker/observed-run.ts';

/** Returns the messages that a finished run has accepted and never consumed. */
const listUnreadMessages = ({ summary, inbox }: Readonly<History>): History['inbox'] =>
  hasEnded(summary) ? inbox.filter(({ name }) => name !== childOutcomeMessageName) : [];

/** Reports a run's new summary to the log and to a rehearsal. `err` is the error that has made the run stuck. */
export function reportSummary(
  run: HostedRun & { readonly log: Logger },
  history: Readonly<History>,
  err: unknown,
): void {
  const { state, step } = history.summary;
  reportRun(run, history);
  if (state === 'stuck') run.log.error({ err, step }, 'a run is stuck');
  const unread = listUnreadMessages(history).map(({ name }) => name);
  if (unread.length > 0)
    run.log.info(
      { count: unread.length, names: [...new Set(unread)] },
      'a run ended with unread messages; status() lists them in unreadMessages',
    );
}

const toPublicMessages = (messages: History['inbox'], values: ValueCodec): readonly UnreadMessage[] =>
  messages.map(({ name, key, value }) => ({ name, key, payload: values.read(value) }));

/**
 * Returns the status of a run.
 * @param running - The name of a step that is in flight.
 */
export function buildRunStatus(
  history: Readonly<History>,
  { values, nowMs }: { readonly values: ValueCodec; readonly nowMs: number },
  running: string | undefined,
): RunStatus {
  const { summary, sinceMs, cancellation } = history;
  const { state, dueMs, limit } = summary;
  const failure = state === 'cancelled' ? values.read(cancellation?.failure) : undefined;
  const error = (failure as RunError | undefined) ?? summary.error;
  const step = (state === 'running' ? running : undefined) ?? summary.step;
  const result = values.read(summary.result);
  const status: { -readonly [K in keyof RunStatus]: RunStatus[K] } = { state, sinceMs };
  if (step !== undefined) status.step = step;
  if (error !== undefined) status.error = error;
  if (dueMs !== undefined) status.dueMs = dueMs;
  if (limit !== undefined) status.limit = limit;
  if (cancellation !== undefined) status.cancelled = cancellation.why;
  if (result !== undefined) status.result = result;
  if (history.progress !== undefined) status.progress = values.read(history.progress);
  if (history.droppedChildren !== undefined) status.droppedChildren = history.droppedChildren;
  if (history.failedCalls !== undefined) status.failedCalls = history.failedCalls;
  const after = stepsAfterFailure(history);
  if (after.length > 0) status.stepsAfterFailure = after;
  if (summary.reusableStep !== undefined) status.reusableStep = summary.reusableStep;
  const oldSteps = listOldSteps(history, nowMs);
  if (oldSteps.length > 0) status.oldSteps = oldSteps;
  const unread = listUnreadMessages(history);
  if (unread.length > 0) status.unreadMessages = toPublicMessages(unread, values);
  return status;
}
