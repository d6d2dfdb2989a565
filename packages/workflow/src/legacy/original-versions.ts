// Finds the right `undo` for steps whose recorded version was lowered after a rollback (see
// history/downgrade.ts). An `undo` may depend on `run.version`, so it must come from a replay in which the
// function reads the versions with which those steps ran.

import { Replay, type Step } from '../replay/replay.ts';
import { RunApi, type RunApiOptions } from '../replay/run-api.ts';
import type { SchedulerOptions } from '../replay/scheduler-types.ts';
import { stepIdOf } from '../history/step-id.ts';
import { noOpRunCallbacks } from './retried-paths.ts';

interface OriginalReplay {
  readonly replay: Replay;
  /** Returns the request for a step whose version was lowered, once the replay has caught up. */
  readonly findStep: (id: string) => Step | undefined;
}

/** Starts a replay up to the last entry whose version was lowered. Returns undefined if there is none. */
export function replayOriginalVersions(
  { history, workflow, bounds, changed }: SchedulerOptions,
  apiOptions: RunApiOptions,
): OriginalReplay | undefined {
  const end = history.entries.findLastIndex(({ originalVersion }) => originalVersion !== undefined) + 1;
  if (end === 0) return undefined;
  const entries = history.entries
    .slice(0, end)
    .map((entry) => ({ ...entry, version: entry.originalVersion ?? entry.version }));
  const { cancellation } = history;
  const replay = new Replay(
    { entries, cancellation, waits: {}, spares: [] },
    workflow.version,
    bounds,
    changed,
  );
  RunApi.start({ ...apiOptions, ...noOpRunCallbacks, replay });
  const ids = new Set(entries.map(stepIdOf));
  return { replay, findStep: (id) => (ids.has(id) ? replay.steps.get(id) : undefined) };
}
