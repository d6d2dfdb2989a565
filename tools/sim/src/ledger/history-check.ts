// Compares the replies of `history()` for one run. The history of a round only grows. `started` is not compared,
// because a step that waits for a slot loses its start record again.
import { isDeepStrictEqual } from 'node:util';
import type { RunHistory } from '@actor/workflow';
import type { Ledger, RunRecord } from './ledger.ts';

export function checkHistory(ledger: Ledger, run: RunRecord, history: RunHistory): void {
  // The run has not started yet, or has been deleted.
  if (history.round === 0) return;
  const earlier = run.history;
  run.history = history;
  if (earlier === undefined || earlier.round < history.round) return;
  ledger.count('histories compared');
  for (const text of findChanges(earlier, history)) ledger.violate('history', run, text);
}

function* findChanges(earlier: RunHistory, later: RunHistory): Generator<string> {
  if (later.round < earlier.round) yield `The run went back to round ${later.round}.`;
  if (later.replayOrder !== undefined) yield 'A replay skips or reorders entries.';
  if ((later.versionRead ?? 1) < (earlier.versionRead ?? 1))
    yield 'The version that the run has read went down.';
  for (const [at, entry] of earlier.entries.entries()) {
    const after = later.entries[at];
    if (!isDeepStrictEqual(entry, after))
      yield `Entry ${at} changed from ${JSON.stringify(entry)} to ${JSON.stringify(after)}.`;
  }
}
