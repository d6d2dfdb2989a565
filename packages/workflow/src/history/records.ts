// The parts of a stored history that describe an unfinished step, and the state of the whole run.

import type { ChildAddress, RunError, RunState } from '../status.ts';
import type { Kept } from './values.ts';

/** The record that a step may have run. It is stored before the step's body is called. */
export interface Start {
  /** What `run.version` was when the function asked for the step. */
  readonly version: number;
  /** How many entries the function had received when it asked for the step. Undefined if that was on a path that a retry has left. */
  readonly askedAt?: number | undefined;
  /** The process that runs an attempt. It is cleared when the attempt ends or its node shuts down, so it only remains after a crash. */
  readonly process?: string | undefined;
  /** How many earlier attempts in a row have ended with a crash. */
  readonly crashes?: number | undefined;
  /** How many earlier attempts in a row have ended because the run was reloaded after a failed write. */
  readonly reloads?: number | undefined;
  readonly child?: ChildAddress | undefined;
}

/** The state of a step that has no outcome yet. */
export interface Wait {
  readonly start?: Start | undefined;
  /** Why the engine couldn't finish the step. The run is stuck until it is retried. */
  readonly fault?: RunError | undefined;
  /** How many tries have failed. */
  readonly tries: number;
  readonly error?: RunError | undefined;
  readonly dueMs?: number | undefined;
  /** When `dueMs` was reckoned. */
  readonly setMs?: number | undefined;
  readonly limit?: string | undefined;
  readonly turn?: string | undefined;
}

/** What a run does, as far as anybody needs to know without a replay. */
export interface Summary {
  readonly state: RunState;
  readonly step?: string | undefined;
  readonly error?: RunError | undefined;
  readonly dueMs?: number | undefined;
  /** When to replay the function even if no wait has ended, because it may be awaiting something other than `run`. */
  readonly recheckMs?: number | undefined;
  readonly limit?: string | undefined;
  readonly turn?: string | undefined;
  readonly result?: Kept;
  /** The stack of a stuck run's error, for the console. */
  readonly stack?: string | undefined;
  /** Of a stuck run: `retry` repeats the steps that have failed from this entry on. */
  readonly retryFrom?: number | undefined;
  /** Replaces `retryFrom` if the key marker comes later. A retry by release 7561df54 would remove the marker. */
  readonly markedRetryFrom?: number | undefined;
  /** The run was cancelled without undo, and must cancel its children in the same way. */
  readonly abandonsChildren?: boolean | undefined;
  /** Of a run that is stuck in older code than has written it: code of this version goes on with it. */
  readonly needsVersion?: number | undefined;
}
