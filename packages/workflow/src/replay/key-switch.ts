// Decides whether a round can still switch to idempotency keys that contain a hash of the step's name: see keys.ts.

import type { History } from '../history/history.ts';
import { isHashedKeysMarker, needsHashedStepName } from '../history/keys.ts';
import { allEntriesInOrder } from '../history/retry.ts';
import { parseStepId, type StepIdentity } from '../history/step-id.ts';

/** Returns false if the round has switched, or if that would change the key of a step that may already have run. */
export function maySwitchToHashedKeys(history: History, active: Iterable<StepIdentity>): boolean {
  const { entries, waits, untracked } = history;
  if (entries.some(isHashedKeysMarker) || untracked !== undefined) return false;
  const started = Object.entries(waits).flatMap(([id, { start }]) =>
    start === undefined ? [] : parseStepId(id),
  );
  return ![...active, ...allEntriesInOrder(history), ...started].some(needsHashedStepName);
}
