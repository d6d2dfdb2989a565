// Replays a stored run for a rehearsal. A waiting run would otherwise meet the new code only when its message arrives.

import type { ReplayedRun } from '@actor/core/internal';
import { replayHistory } from '../replay/fits.ts';
import { hasUndoOption } from '../replay/recorded-undo.ts';
import { undoNameOf } from '../replay/undo.ts';
import { hasEnded, type History } from '../history/history.ts';
import type { WorkflowHost } from '../worker/workflow-node.ts';

/** Resolves with undefined unless the run is open. */
export async function replayRun(
  { workflow, node }: WorkflowHost,
  id: string,
  { round, summary }: Readonly<History>,
): Promise<ReplayedRun | undefined> {
  if (round === undefined || hasEnded(summary)) return undefined;
  const { ask } = node.getRunRef(workflow.protocol.name, id);
  // Only the run's entity can load the pages of its history.
  const history = await ask['workflow-history']();
  let undos: readonly string[] = [];
  const fit = await replayHistory(workflow, history, { runtime: node.runtime }, ({ steps }) => {
    const finished = [...steps.values()].filter(({ settledAt }) => settledAt !== undefined);
    undos = finished.filter(({ request }) => hasUndoOption(request)).map(undoNameOf);
  });
  return { mismatch: fit.ok ? undefined : fit, undos, cancel: (why) => ask['workflow-cancel']({ why }) };
}
