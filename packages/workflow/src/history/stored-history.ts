// Converts the stored state of a run, a schedule or a batch, of any release, to a `History`. No other file knows how
// releases differ. The result is itself a stored state, which the previous release can read and continue.
//
// Where a release didn't record something that can't be derived, the result says that it is unknown: see
// `History.untracked`. A round without the strict marker stays non-strict.

import { apply, type History, type HistoryEvent } from './history.ts';
import { buildIdempotencyKey, markerEntryVersion } from './keys.ts';
import type { CallRecord, StepState, Summary } from './records.ts';
import { allEntriesInOrder } from './retry.ts';
import { hasSideEffects, parseStepId } from './step-id.ts';

interface StoredSummary extends Summary {
  /** Releases up to 4187d223 store `retryFrom` under this name if a marker follows that entry. */
  readonly markedRetryFrom?: number | undefined;
}

export interface StoredHistory extends Omit<History, 'lives' | 'summary'> {
  summary: StoredSummary;
  /** A number if release 7561df54, which doesn't record the start of a step, has written last. */
  lives: number | null;
  /** Only releases up to 4187d223 write and read these messages. They are retained for a rollback. */
  lateMessages?: readonly unknown[] | undefined;
}

export type StoredChange =
  | HistoryEvent
  | { readonly is: 'life' }
  | { readonly is: 'late'; readonly messages: readonly unknown[] };

/** Applies a stored event to a stored state. Events are applied before {@link readHistory}, as their writer applied them. */
export function applyStoredChange(stored: StoredHistory, change: StoredChange): void {
  if (change.is === 'life') stored.lives = (stored.lives ?? 0) + 1;
  else if (change.is === 'late') stored.lateMessages = change.messages;
  else apply(stored as History, change);
}

/**
 * Returns the history that a stored state describes, and doesn't modify that state. The result is the same object if
 * nothing had to be converted. Otherwise it must be stored whole before an event is appended to it.
 */
export function readHistory(stored: Readonly<StoredHistory>): Readonly<History> {
  const summary = readSummary(stored);
  const untracked = readUntrackedPrefix(stored);
  const waits = readWaits(stored);
  const isCurrent =
    stored.lives === null &&
    summary === stored.summary &&
    untracked === stored.untracked &&
    waits === stored.waits;
  return isCurrent ? (stored as History) : { ...stored, lives: null, summary, untracked, waits };
}

/** Converts the changes with which a batch hands a run over. Release 4187d223 begins them with `life` if the batch is untracked. */
export function readHandoverChanges(changes: readonly StoredChange[]): readonly HistoryEvent[] {
  const known = changes.filter((change) => change.is !== 'life' && change.is !== 'late');
  return changes.some(({ is }) => is === 'life') ? [...known, { is: 'track' }] : known;
}

function readSummary({ summary, schedule }: Readonly<StoredHistory>): Summary {
  // Release 7561df54 retries a stuck schedule like a run, which starts nothing.
  if (schedule !== undefined && summary.state === 'running') return { ...summary, state: 'stuck' };
  // A release that doesn't know a marker takes it for the step of newer code. Every version can continue such a run.
  if (summary.needsVersion === markerEntryVersion) return { ...summary, needsVersion: 1 };
  if (summary.markedRetryFrom === undefined) return summary;
  const { markedRetryFrom: retryFrom, ...others } = summary;
  return { ...others, retryFrom };
}

function readUntrackedPrefix(stored: Readonly<StoredHistory>): History['untracked'] {
  const { round, batch, lives, entries, untracked } = stored;
  if (round !== undefined) return lives === null ? untracked : { upTo: entries.length };
  // The release that doesn't record the version of a batch doesn't record its first steps either.
  const isUntrackedBatch = batch !== undefined && batch.version === undefined && batch.inputs.length > 0;
  return isUntrackedBatch ? (untracked ?? { upTo: 0 }) : untracked;
}

const hasUnnumberedCall = ([id, { calls }]: [string, StepState]): boolean =>
  id.startsWith('undo ') && calls?.some(({ nth }) => nth === undefined) === true;

/** Numbers the calls of undos that were stored without `nth`, by their position among the calls with the same name. */
function readWaits(stored: Readonly<StoredHistory>): History['waits'] {
  const { waits, round, entries } = stored;
  const unnumbered = Object.entries(waits).filter(hasUnnumberedCall);
  if (unnumbered.length === 0 || round === undefined) return waits;
  // The id of such a call is `undo-KEY NUMBER HASH NAME`. The key of its step and the name can both contain spaces.
  const prefixes = [...allEntriesInOrder(stored), ...Object.keys(waits).map(parseStepId)]
    .filter(hasSideEffects)
    .map((step) => `undo-${buildIdempotencyKey(round.token, step, entries)} `)
    .sort((a, b) => b.length - a.length);
  const nameOf = ({ id }: CallRecord): string =>
    id.slice(prefixes.find((prefix) => id.startsWith(prefix))?.length).replace(/^\S+ \S+ /, '');
  const number = (call: CallRecord, at: number, calls: readonly CallRecord[]): CallRecord => ({
    ...call,
    nth: call.nth ?? calls.slice(0, at + 1).filter((one) => nameOf(one) === nameOf(call)).length,
  });
  const numbered = unnumbered.map(([id, wait]) => [id, { ...wait, calls: wait.calls?.map(number) }] as const);
  return { ...waits, ...Object.fromEntries(numbered) };
}
