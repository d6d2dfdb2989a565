// Filters, retries and discards failed work of every kind: reminders, dead letters, queued inputs and stuck runs.

import type { CallOutcome, ConsoleQuestions, PendingWork } from '@actor/cluster';
import { applyToEach, type BulkOptions, type FailedResult } from './bulk.ts';
import { type FailureFilter, matchesError, matchesTime } from './failure-filter.ts';
import { formatList, pluralize } from './format.ts';
import { groupBy } from './group-by.ts';
import {
  type ActionResult,
  applyRunAction,
  describeResult,
  type RunAction,
  toFailedResult,
} from './run-actions.ts';

export type AskConsole = <N extends keyof ConsoleQuestions>(
  name: N,
  question: ConsoleQuestions[N]['question'] & { readonly confirm: string },
) => Promise<ConsoleQuestions[N]['answer']>;

export const failedKinds: readonly string[] = ['reminder', 'dead-letter', 'inputs', 'run'];

const nouns = ['reminder', 'dead letter', 'queued input', 'stuck run'];

/** Returns a phrase such as `1 reminder and 3 dead letters`, or an empty string if there are no items. */
export const describeWorkCounts = (count: (kind: string) => number): string =>
  formatList(
    failedKinds.flatMap((kind, at) => (count(kind) > 0 ? pluralize(count(kind), nouns[at] ?? kind) : [])),
  );

export const describeWork = (items: readonly Pick<PendingWork, 'kind'>[]): string =>
  describeWorkCounts((kind) => items.filter((item) => item.kind === kind).length);

export interface FailedWorkFilter extends FailureFilter {
  readonly kind?: string | undefined;
  /** One item as {@link workIdOf} names it, or `TYPE/ID` for all items of that entity. */
  readonly id?: string | undefined;
}

export type WorkAction = { readonly name: 'discard' } | RunAction;
export type WorkResult = (ActionResult | { readonly is: 'applied' | 'skipped' }) & { readonly id: string };

/** Returns `TYPE/ID`, followed by `#` and a reminder's name or a dead letter's id. */
export function workIdOf(item: PendingWork): string {
  const part =
    item.kind === 'reminder' ? item.name : item.kind === 'dead-letter' ? item.failure?.key : undefined;
  return `${item.type}/${item.id}${part === undefined ? '' : `#${part}`}`;
}

export function matchesWork(filter: FailedWorkFilter, item: PendingWork): boolean {
  const { error, sinceMs } = item.failure ?? {};
  const hasTimes = (filter.sinceMs ?? filter.beforeMs) !== undefined;
  return (
    (filter.kind ?? item.kind) === item.kind &&
    (filter.id === undefined || [workIdOf(item), `${item.type}/${item.id}`].includes(filter.id)) &&
    matchesError(filter, error) &&
    (!hasTimes || matchesTime(filter, sinceMs ?? NaN))
  );
}

/** Applies the action to each item, and never rejects. The dead letters of one sender and receiver keep their order. */
export async function applyToWork(
  ask: AskConsole,
  items: readonly PendingWork[],
  action: WorkAction,
  options: BulkOptions,
): Promise<readonly (WorkResult & { readonly item: PendingWork })[]> {
  const byRoute = groupBy([...items.entries()], ([, { type, id, failure }]) =>
    JSON.stringify([type, id, failure?.sender]),
  );
  const itemAt = (index: string): PendingWork => items[Number(index)] as PendingWork;
  const groups = Array.from(byRoute.values(), (group) => group.map(([index]) => `${index}`));
  const results = await applyToEach(groups, (index) => applyToItem(ask, itemAt(index), action), options);
  return results.map((result) => ({ ...result, id: workIdOf(itemAt(result.id)), item: itemAt(result.id) }));
}

async function applyToItem(
  ask: AskConsole,
  item: PendingWork,
  action: WorkAction,
): Promise<ActionResult | { readonly is: 'applied' | 'skipped' }> {
  const { type: kind, id, failure: { key = '', store = '' } = {} } = item;
  const [entity, discards] = [{ kind, id, confirm: id }, action.name === 'discard'];
  if (item.kind === 'reminder')
    return toResult(await ask('resolveReminder', { ...entity, name: item.name, occurrence: key, discards }));
  if (item.kind === 'dead-letter')
    return toResult(
      await ask(discards ? 'deleteDeadLetter' : 'retryDeadLetter', { store, messageId: key, confirm: key }),
    );
  if (item.kind === 'inputs')
    return toCallResult(
      await ask('call', { ...entity, message: 'resolveFailed', payload: { runId: key, discards } }),
    );
  if (action.name !== 'discard') return applyRunAction((question) => ask('call', question), entity, action);
  return toCallResult(await ask('call', { ...entity, message: 'workflow-discard' }));
}

export const describeWorkResult = (result: WorkResult): string =>
  result.is === 'failed' || result.is === 'unconfirmed' || 'status' in result
    ? describeResult(result)
    : 'It has succeeded, or was discarded, since it was listed.';

const toResult = (wasFound: boolean) => ({ is: wasFound ? 'applied' : 'skipped' }) as const;

const toCallResult = (outcome: CallOutcome): FailedResult | ReturnType<typeof toResult> =>
  outcome.kind === 'failed'
    ? toFailedResult(outcome)
    : toResult(outcome.kind === 'answered' && outcome.answer === true);
