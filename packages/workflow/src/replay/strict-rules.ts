// The rules of a strict run. Its history only grows, and its function sees only outcomes that never change.
// `retry()` therefore has nothing to match, and the function is known only by its calls on `run`.

import { FinalError } from '../contract/final-error.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import type { Replay, Step } from './replay.ts';
import { RunApi, type RunApiOptions } from './run-api.ts';
import type { RunRules } from './run-rules.ts';
import type { SchedulerOptions, StuckReason } from './scheduler-types.ts';

/**
 * Returns the error for code that is older than a `run.version` which the run has read. That code lacks the
 * branch that the run may have taken, and the `undo` that belongs to it.
 */
export function findVersionError(
  versionRead: number | undefined,
  version: number,
): WorkflowError | undefined {
  if (versionRead === undefined || versionRead <= version) return undefined;
  const why = `The run has read run.version as ${versionRead}, so version ${version} of the workflow can't continue or undo it. It resumes when version ${versionRead} or later is deployed.`;
  return new WorkflowError('WORKFLOW_CHANGED', why);
}

export class StrictRules implements RunRules {
  readonly runApi: RunApi;
  readonly replays: readonly Replay[];
  readonly #options: SchedulerOptions;
  readonly #replay: Replay;

  constructor(options: SchedulerOptions, apiOptions: RunApiOptions) {
    this.#options = options;
    this.#replay = apiOptions.replay;
    this.replays = [apiOptions.replay];
    this.runApi = RunApi.start(apiOptions);
  }

  beginTransition(): StuckReason | undefined {
    const { history, workflow, change } = this.#options;
    // A replay can return a higher version than that of this code, at a line that the newer code has removed.
    const version = Math.min(this.runApi.highestVersionRead, workflow.version);
    if (version > (history.versionRead ?? 1)) change({ is: 'version-read', version });
    const error = findVersionError(history.versionRead, workflow.version);
    return error && { error, needsVersion: history.versionRead };
  }

  isFinalFailure(error: unknown): boolean {
    return this.runApi.entryIndexOf(error) !== undefined || error instanceof FinalError;
  }

  describeThrow(error: unknown): StuckReason {
    return { error };
  }

  findRecordedStep(id: string): Step | undefined {
    return this.#replay.steps.get(id);
  }
}
