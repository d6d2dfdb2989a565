// Handles step results that have been moved out of a run's history into history pages, which are separate
// entities. In memory, the history entries still contain these results. They are stripped from the entries
// whenever the history is written.

import type { HistoryEntry } from '../contract/status.ts';
import { bytesMovableToPage } from './bounds.ts';
import { isStrict } from './keys.ts';
import type { LoggedEntry } from './retry.ts';
import { stepIdOf } from './step-id.ts';
import { serializedByteLength } from './values.ts';

/** The values in one page, by step id. */
export type Page = Readonly<Record<string, string>>;

/** The fields of a history that paging reads or changes. */
interface History {
  entries: LoggedEntry[];
  spares: LoggedEntry[];
  bytes: number;
  pages?: readonly string[] | undefined;
  pagedBytes?: number | undefined;
}

/** The target size of a history page, in bytes. */
const pageTargetBytes = 300_000;

export const inlineBytesOf = ({ bytes, pagedBytes = 0 }: Readonly<History>): number => bytes - pagedBytes;

/**
 * Failures move like results, except in a non-strict round, where `retry()` replaces them.
 * `run.usage` still counts them as part of the state, because a replay must compute the value that the function has read.
 */
const canMoveToPage = (history: Readonly<History>, entry: LoggedEntry): boolean =>
  entry.isPaged !== true && bytesMovableToPage(entry, isStrict(history)) > 0;

const listPageableEntries = (history: Readonly<History>): LoggedEntry[] =>
  [...history.entries, ...history.spares].filter((entry) => canMoveToPage(history, entry));

export const hasPageableResults = (history: Readonly<History>): boolean =>
  listPageableEntries(history).length > 0;

/** Returns the oldest results that are not in a page yet. */
export function buildNextPage(history: Readonly<History>): Page {
  const page: Record<string, string> = {};
  let bytes = 0;
  for (const entry of listPageableEntries(history)) {
    if (bytes > 0 && bytes + serializedByteLength(entry.value) > pageTargetBytes) break;
    bytes += serializedByteLength(entry.value);
    page[stepIdOf(entry)] = entry.value ?? '';
  }
  return page;
}

function updateEntries(history: History, change: (entry: LoggedEntry) => LoggedEntry): void {
  for (const list of [history.entries, history.spares])
    for (const [at, entry] of list.entries()) list[at] = change(entry);
}

/** Records that the results of these steps are stored in the page with this id. */
export function addPage(history: History, id: string, steps: readonly string[]): void {
  const moved = new Set(steps);
  history.pages = [...(history.pages ?? []), id];
  updateEntries(history, (entry) => {
    if (!moved.has(stepIdOf(entry)) || !canMoveToPage(history, entry)) return entry;
    history.pagedBytes = (history.pagedBytes ?? 0) + serializedByteLength(entry.value);
    return { ...entry, isPaged: true };
  });
}

/**
 * Copies the values from the pages back into their entries. Returns an entry whose value is missing, if there
 * is one.
 */
export function restoreValues(history: History, values: Page): HistoryEntry | undefined {
  updateEntries(history, (entry) =>
    entry.isPaged === true ? { ...entry, value: entry.value ?? values[stepIdOf(entry)] } : entry,
  );
  return [...history.entries, ...history.spares].find(
    ({ isPaged, value }) => isPaged === true && value === undefined,
  );
}

/** Removes the values that are stored in pages from a copy of a history, and returns it. */
export function withoutPagedValues<H extends History>(copy: H): H {
  if (copy.pages !== undefined)
    updateEntries(copy, (entry) => (entry.isPaged === true ? { ...entry, value: undefined } : entry));
  return copy;
}
