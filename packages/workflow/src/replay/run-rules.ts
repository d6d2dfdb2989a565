// The decisions in which a strict run differs from a non-strict one. The scheduler makes all others.

import type { Replay, Step } from './replay.ts';
import type { RunApi, RunApiOptions } from './run-api.ts';
import type { SchedulerOptions, StuckReason } from './scheduler-types.ts';

export interface RunRules {
  /** The `run` object of the current call of the workflow function. */
  readonly runApi: RunApi;
  /**
   * The replays of the workflow function, of which the current one is the last. Each must catch up before the
   * next one receives any history entry.
   */
  readonly replays: readonly Replay[];
  /** Called first in each transition. Returns the reason why this code may not even replay the run, if any. */
  beginTransition(): StuckReason | undefined;
  /**
   * Called in each transition after the replays have caught up. Returns true if it has added an entry to the
   * history.
   */
  recordNotes?(): boolean;
  /** Returns the reason why the run can't continue with the function's requests or its end, if any. */
  findConflict?(): StuckReason | undefined;
  /** Called before the run executes the function's requests. */
  beforeNewWork?(): void;
  /** Returns true if the error is a final failure, which cancels the run if the function throws it. */
  isFinalFailure?(error: unknown): boolean;
  /** Describes the stuck run that results if the function throws an error that doesn't cancel the run. */
  describeThrow(error: unknown): StuckReason;
  /** Returns the version to which to lower a history that the code doesn't match, if any: see downgrade.ts. */
  chooseDowngradeVersion?(): number | undefined;
  /** Returns the function's request for a recorded step, which supplies the step's `undo`. */
  findRecordedStep(id: string): Step | undefined;
}

/** Creates the rules for a run, and immediately calls the workflow function. */
export type RunRulesFactory = (options: SchedulerOptions, apiOptions: RunApiOptions) => RunRules;
