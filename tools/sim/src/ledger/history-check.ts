// Compares the replies of `history()` for one run. The run keeps the mode of the release that started it, and
// the history of a strict round only grows. `started` is not compared, because a step that waits for a slot
// loses its start record again.
import type { RunHistory } from '@actor/workflow';
import type { Ledger, RunRecord } from './ledger.ts';

/** A release up to 0b41224a doesn't know this stored field, and so doesn't remove it from its reply. */
const withoutNewerFields = (history: RunHistory): RunHistory =>
  JSON.parse(
    JSON.stringify(history, (name, value: unknown) => (name === 'hasNoUndo' ? undefined : value)),
  ) as RunHistory;

export function checkHistory(ledger: Ledger, run: RunRecord, reply: RunHistory): void {
  const history = ledger.releasedUntilMs === -Infinity ? reply : withoutNewerFields(reply);
  // The run has not started yet, or has been deleted.
  if (history.round === 0) return;
  const earlier = run.history;
  const isStrict = history.strict === true;
  const modes = earlier ? [earlier.strict === true] : [...run.startReleases].map((one) => one.isStrict);
  if (!modes.includes(isStrict))
    ledger.violate('history', run, `The run must ${isStrict ? 'not ' : ''}be strict.`);
  run.history = history;
  if (!isStrict || earlier === undefined || earlier.round < history.round) return;
  ledger.count('histories compared');
  for (const text of findChanges(earlier, history)) ledger.violate('history', run, text);
}

function* findChanges(earlier: RunHistory, later: RunHistory): Generator<string> {
  if (later.round < earlier.round) yield `The run went back to round ${later.round}.`;
  if (later.replayOrder !== undefined) yield 'A replay skips or reorders entries.';
  if ((later.versionRead ?? 1) < (earlier.versionRead ?? 1))
    yield 'The version that the run has read went down.';
  for (const [at, entry] of earlier.entries.entries()) {
    const [before, after] = [entry, later.entries[at]].map((one) => JSON.stringify(one));
    if (before !== after) yield `Entry ${at} changed from ${before} to ${after}.`;
  }
}
