// Outlines a stored run for the console, which follows the children from run to run without activating any.

import type { RunOutline } from '@actor/cluster';
import { hasEnded, type History } from '../history/history.ts';
import { resolveChildRun } from '../replay/child-steps.ts';
import { listUnreportedChildren } from '../runs/children.ts';

export function outlineRun(workflow: string, id: string, history: Readonly<History>): RunOutline {
  const { state, step, error } = history.summary;
  const children = (hasEnded(history.summary) ? [] : listUnreportedChildren(history)).map((child) => ({
    kind: child.workflow,
    id: resolveChildRun(child, { workflow, id, key: child.key }).id,
  }));
  const { cancellation } = history;
  const isUndoing = cancellation !== undefined && cancellation.defersUndo !== true && state !== 'cancelled';
  return {
    state,
    step,
    error: error && { name: error.name, message: error.message },
    children,
    ...(isUndoing && { isUndoing }),
  };
}
