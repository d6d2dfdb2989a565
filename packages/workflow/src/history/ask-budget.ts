// The budget for the asks that a round consumes. Callers decide how many asks arrive, so asks within this
// budget don't count towards the size limits of the history. Polling therefore takes no space from the
// workflow function's own steps.

import type { HistoryEntry } from '../contract/status.ts';
import { bytesMovableToPage, entryOverheadBytes, estimateEntryBytes, type HistoryBounds } from './bounds.ts';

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
