// What callers are told of a history.

import type { History } from '../history/history.ts';
import type { Values } from '../history/values.ts';
import type { RunStatus } from '../status.ts';

/** @param running - the name of a step that is under way */
export function statusOf(
  { summary, sinceMs, cancellation }: Pick<History, 'summary' | 'sinceMs' | 'cancellation'>,
  values: Values,
  running: string | undefined,
): RunStatus {
  const { state, error, dueMs, limit } = summary;
  const step = (state === 'running' ? running : undefined) ?? summary.step;
  const result = values.read(summary.result);
  const status: { -readonly [K in keyof RunStatus]: RunStatus[K] } = { state, sinceMs };
  if (step !== undefined) status.step = step;
  if (error !== undefined) status.error = error;
  if (dueMs !== undefined) status.dueMs = dueMs;
  if (limit !== undefined) status.limit = limit;
  if (cancellation !== undefined) status.cancelled = cancellation.why;
  if (result !== undefined) status.result = result;
  return status;
}
