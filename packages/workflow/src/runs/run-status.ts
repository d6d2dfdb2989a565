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
  const given = { state, sinceMs, step, error, dueMs, limit, cancelled: cancellation?.why, result };
  for (const name of Object.keys(given) as (keyof typeof given)[])
    if (given[name] === undefined) delete given[name];
  return given;
}
