// Protects a run from callers that poll it with asks. Every ask that the workflow function consumes grows the
// history, so asks are rejected before they exceed their budget: see history/ask-budget.ts.

import { ActorError } from '@actor/core';
import { askBudgetUsage, measureAsks } from '../history/ask-budget.ts';
import type { HistoryBounds } from '../history/bounds.ts';
import type { History } from '../history/history.ts';
import { inlineBytesOf } from '../history/paged.ts';
import type { HistoryEntry } from '../contract/status.ts';
import { WorkflowError } from '../contract/workflow-error.ts';

type Ask = Omit<History['inbox'][number], 'atMs'>;

/**
 * The fraction of the budget that any asks may fill. The rest is divided among the names, so that polling
 * with one name can't block an ask with another.
 */
const sharedFraction = 0.9;

/**
 * Rejects an ask that would exceed the round's budget for asks. The history's pages must be loaded.
 * @throws WORKFLOW_TOO_LARGE if the consumed asks leave no room; ACTOR_MAILBOX_FULL if the unconsumed asks
 * take the rest, because the workflow function may still start a new round.
 */
export function rejectExcessivePolling(history: History, bounds: HistoryBounds, ask: Ask): void {
  const { entries, inbox, bytes } = history;
  const { askNames } = bounds;
  // The whole history is an upper bound for its asks, so a small history needs no scan.
  const pending = measureAsks([...inbox, ask].map(toEntry), askNames);
  const most = { total: bytes + pending.total, inline: inlineBytesOf(history) + pending.inline };
  if (askBudgetUsage(most, bounds) <= sharedFraction) return;
  const withAsks = (asks: readonly Ask[]): HistoryEntry[] => [...entries, ...asks.map(toEntry)];
  const exceedsBudget = (all: readonly HistoryEntry[]): boolean => {
    const usage = (names: readonly string[]): number => askBudgetUsage(measureAsks(all, names), bounds);
    if (usage(askNames) <= sharedFraction) return false;
    const names = all.flatMap(({ message }) =>
      message && askNames.includes(message.name) ? message.name : [],
    );
    const isFirst = names.indexOf(ask.name) === names.length - 1;
    return !isFirst && usage([ask.name]) > (1 - sharedFraction) / askNames.length;
  };
  if (!exceedsBudget(withAsks([...inbox, ask]))) return;
  if (!exceedsBudget(withAsks([ask])))
    throw new ActorError(
      'ACTOR_MAILBOX_FULL',
      'The run has too many asks that it has not consumed yet. Retry later.',
    );
  const why = `The run has no room for another "${ask.name}" in this round. It accepts more after run.again(). To poll a run, use run.progress() and status().`;
  throw new WorkflowError('WORKFLOW_TOO_LARGE', why);
}

/** Returns the entry that a message becomes when the workflow function consumes it. */
const toEntry = ({ name, key, value }: Ask): HistoryEntry => ({
  kind: 'until',
  name,
  is: 'done',
  atMs: 0,
  value,
  message: { name, key },
});
