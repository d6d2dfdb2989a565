// Finds the step because of which a stored run is stuck.

import type { History } from '../history/history.ts';
import { parseStepId } from '../history/step-id.ts';
import { restoreError } from '../history/values.ts';
import type { StuckReason } from './scheduler-types.ts';

/** Returns the fault of a step that waits for `retry()`. In a cancelled run, only that of an undo counts. */
export function findStoredFault({ waits, cancellation }: History): StuckReason | undefined {
  for (const [id, { fault }] of Object.entries(waits)) {
    if (fault === undefined) continue;
    const { kind, name } = parseStepId(id);
    if (cancellation === undefined || kind === 'undo') return { step: name, error: restoreError(fault) };
  }
  return undefined;
}
