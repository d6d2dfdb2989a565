// Lets newer workflow code follow a run that older code has continued, as it does after a rollback.
//
// For example, version 2 requests a step behind `run.version > 1`, but that step never starts. Version 1 skips the
// step and runs the next one. When version 2 is deployed again, it no longer matches the history, unless it reads
// `run.version` as 1 on that line. So the older code leaves a note in the history, and if the newer code then doesn't
// match, the recorded versions are lowered. Each entry retains its original version for its `undo`. Only a non-strict
// round is lowered, because its history may not record which version it has read.

import { isMarker } from './keys.ts';
import type { StepState } from './records.ts';
import type { LoggedEntry } from './retry.ts';

export interface OlderCodeNote {
  /** The workflow version that started a step after a newer version had written to the history. */
  continuedByVersion?: number | undefined;
}

export type DowngradeChange =
  | { readonly is: 'continued'; readonly version?: number | undefined }
  | { readonly is: 'downgrade'; readonly version: number };

interface History extends OlderCodeNote {
  readonly entries: LoggedEntry[];
  readonly waits: Record<string, StepState>;
}

export function applyDowngradeChange(history: History, change: DowngradeChange): void {
  history.continuedByVersion = change.is === 'continued' ? change.version : undefined;
  if (change.is === 'downgrade') lowerVersions(history, change.version);
}

function lowerVersions({ entries, waits }: History, version: number): void {
  for (const [at, entry] of entries.entries())
    if ((entry.version ?? 1) > version && !isMarker(entry))
      entries[at] = {
        ...entry,
        version: version === 1 ? undefined : version,
        originalVersion: entry.originalVersion ?? entry.version,
      };
  for (const [id, wait] of Object.entries(waits)) {
    const { start } = wait;
    // A step that `retry()` has rewound has no position, and only the newer code may request it again.
    if (start?.askedAt !== undefined && start.version > version)
      waits[id] = { ...wait, start: { ...start, version } };
  }
}
