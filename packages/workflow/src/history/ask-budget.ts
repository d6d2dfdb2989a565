// The budget for the asks that a round consumes. Callers decide how many asks arrive, so asks within this
// budget don't count towards the size limits of the history. Polling therefore takes no space from the
// workflow function's own steps. An ask that would exceed the budget is rejected.

import { ActorError } from '@actor/core';
import type { HistoryEntry } from '../contract/status.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import { bytesMovableToPage, entryOverheadBytes, estimateEntryBytes, type HistoryBounds } from './bounds.ts';
import type { History } from './history.ts';
import { inlineBytesOf } from './paged.ts';

interface AskBytes {
  total: number;
  /** The part of `total` that can't be moved to a history page. */
  inline: number;
}

/** The size of the budget within the run's own state, relative to `inlineMaxBytes`. */
const inlineFraction = 0.45;

const askBudgetOf = ({ historyMaxBytes, inlineMaxBytes }: HistoryBounds): AskBytes => ({
  total: historyMaxBytes,
  inline: inlineMaxBytes * inlineFraction,
});

/**
 * Returns the size of the entries that consumed an ask with one of these names, and of the entries that began
 * their waits.
 */
export function measureAsks(entries: readonly HistoryEntry[], names: readonly string[]): AskBytes {
  const bytes = { total: 0, inline: 0 };
  for (const entry of entries) {
    if (entry.message === undefined || !names.includes(entry.message.name)) continue;
    const size = estimateEntryBytes(entry) + entryOverheadBytes + entry.name.length;
    bytes.total += size;
    bytes.inline += size - bytesMovableToPage(entry);
  }
  return bytes;
}

/** Returns the part of the budget that asks of this size take, where 1 is all of it. */
export function askBudgetUsage({ total, inline }: AskBytes, bounds: HistoryBounds): number {
  const budget = askBudgetOf(bounds);
  return Math.max(total / budget.total, inline / budget.inline);
}

/** Returns how many bytes of a history are charged to the budget for asks. */
export function bytesInAskBudget(entries: readonly HistoryEntry[], bounds: HistoryBounds): AskBytes {
  const { total, inline } = measureAsks(entries, bounds.askNames);
  const budget = askBudgetOf(bounds);
  return { total: Math.min(total, budget.total), inline: Math.min(inline, budget.inline) };
}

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
