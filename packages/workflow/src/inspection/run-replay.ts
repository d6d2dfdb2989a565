// Replays a stored run for a rehearsal. A waiting run would otherwise meet the new code only when its message arrives.

import { type Fit, fits } from '../replay/fits.ts';
import { hasEnded, type History } from '../history/history.ts';
import type { WorkflowHost } from '../worker/workflow-node.ts';

/** Resolves with the mismatch between an open run and the hosted code, if there is one. */
export async function replayRun(
  { workflow, node }: WorkflowHost,
  id: string,
  { round, summary }: Readonly<History>,
): Promise<Extract<Fit, { ok: false }> | undefined> {
  if (round === undefined || hasEnded(summary)) return undefined;
  // Only the run's entity can load the pages of its history.
  const history = await node.getRunRef(workflow.protocol.name, id).ask['workflow-history']();
  const fit = await fits(workflow, history, { runtime: node.runtime });
  return fit.ok ? undefined : fit;
}
