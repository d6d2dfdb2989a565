// The types that describe a run to applications and tools. All of them are plain data.

/**
 * The state of a run.
 * - `new`: the run has not been started.
 * - `running`: a step is running or about to run.
 * - `queued`: a step is waiting for a slot of its limit.
 * - `waiting`: the run is waiting for a message, a child or the reply of an entity.
 * - `sleeping`: the run is waiting for a sleep, a delayed start or the backoff before a retry.
 * - `stuck`: a step has used up its attempts or the workflow function threw an error, and the run waits for `retry()` or `cancel()`.
 * - `done`, `cancelled`: the run has ended.
 * - `scheduled`: the id is a schedule, which starts a run at each scheduled time.
 */
export type RunState =
  | 'new'
  | 'running'
  | 'queued'
  | 'waiting'
  | 'sleeping'
  | 'stuck'
  | 'done'
  | 'cancelled'
  | 'scheduled';

export interface RunError {
  readonly name: string;
  /** The error's message, truncated to 1,000 characters. */
  readonly message: string;
  readonly code?: string | number | undefined;
  /** True for a {@link FinalError}. Like `fields` and `cause`, it is only set in the status of a cancelled run. */
  readonly isFinalError?: boolean | undefined;
  /** The error's other plain fields. */
  readonly fields?: Readonly<Record<string, unknown>> | undefined;
  readonly cause?: RunError | undefined;
}

export interface RunStatus<R = unknown> {
  readonly state: RunState;
  /**
   * The time at which the run entered this state, in milliseconds since 1970. It is 0 if nothing is stored
   * for the id.
   */
  readonly sinceMs: number;
  /** The name of the step that the run is executing, waiting for or stuck at, or whose failure cancelled it. */
  readonly step?: string | undefined;
  /** The error that made the run stuck, the final failure that cancelled it, or the error of the last failed attempt. */
  readonly error?: RunError | undefined;
  /**
   * The time at which the run continues automatically, in milliseconds since 1970. In the `status()` of a schedule,
   * it is the next occurrence.
   */
  readonly dueMs?: number | undefined;
  /** In the `status()` of a schedule, the input as it was passed to `every`. */
  readonly input?: unknown;
  /** The name of the limit that a step is queued for. */
  readonly limit?: string | undefined;
  /** The reason for the cancellation. The state becomes `cancelled` once all steps are undone. */
  readonly cancelled?: string | undefined;
  /** The result, if the run is done. */
  readonly result?: R | undefined;
  /** The last value that the function has passed to `run.progress`. */
  readonly progress?: unknown;
  /**
   * For a stuck non-strict run, the steps that completed after its failure, such
   * as a refund in a `catch`. Check them before `retry()`. Absent if none.
   */
  readonly stepsAfterFailure?: readonly string[] | undefined;
  /** If such a run is stuck until an operator confirms the reuse of a step, the name to pass as `retry({ reuse })`. */
  readonly reusableStep?: string | undefined;
  /**
   * The steps and undos of a stuck run that first ran over a day ago. An outside service may have forgotten their keys,
   * so check what they did before `retry()`. Absent if none.
   */
  readonly oldSteps?: readonly string[] | undefined;
  /** The messages that a finished run accepted but never consumed, oldest first. Absent if none. */
  readonly unreadMessages?: readonly UnreadMessage[] | undefined;
  /**
   * The number of unfinished children that the run has stopped tracking because it had too many. A
   * cancellation doesn't reach them. Absent if there are none.
   */
  readonly droppedChildren?: number | undefined;
  /**
   * The last 20 calls to entities that failed for good after the workflow function had returned or called `run.again`,
   * or whose promise it never used. None of them had an effect. Absent if there are none.
   */
  readonly failedCalls?: readonly FailedCall[] | undefined;
}

export interface FailedCall {
  /** The name of the call, such as `wallet.pay ann`. */
  readonly name: string;
  readonly error: RunError;
}

/** What a watch shows of a run. It contains only stored data, and no error texts. */
export interface RunView<R = unknown, P = unknown> {
  /** The state, which is `new` if the id has no run. */
  readonly state: RunState;
  /**
   * The names of the last 100 steps, calls and children that have finished in this round, oldest first. A call's
   * default name lacks the entity's id.
   */
  readonly steps: readonly string[];
  /** The last stored value of `run.progress`. */
  readonly progress?: P | undefined;
  /** The result, if the run is done. */
  readonly result?: R | undefined;
}

export interface UnreadMessage {
  readonly name: string;
  /** The deduplication key with which the message was sent. */
  readonly key: string;
  readonly payload?: unknown;
}

/** The indexed fields of a run, which `find` returns. */
export interface RunFields {
  readonly state: RunState;
  readonly since: Date;
  /**
   * The name of the step that the run is waiting for or stuck at. It is null while the run is running, and for up to
   * five seconds after it has called an entity.
   */
  readonly step: string | null;
  /** The first 200 characters of the error's message. */
  readonly error: string | null;
  readonly due: Date | null;
  /** The limit that the run is queued for, or `fairQueue/` while it keeps a slot of a fair queue between steps. */
  readonly limit: string | null;
  /** The run's sort key in the queue of its limit. The smallest key is next. */
  readonly turn: string | null;
  /** The user who started the run, its parent or its schedule. */
  readonly startedBy?: string | null | undefined;
  /** The `label` of the run's start, or of its parent or schedule. */
  readonly label?: string | null | undefined;
}

/**
 * The kind of a history entry. `call` asks or reads an entity, `child` starts a child, `result` waits for the child's outcome, and `undo`
 * undoes the step, call or child with that name.
 */
export type StepKind = 'step' | 'call' | 'sleep' | 'until' | 'child' | 'result' | 'undo';

/**
 * One event in the history of a run. Values are JSON strings, in which a date is written as `{"$date": "…"}`.
 */
export interface HistoryEntry {
  readonly kind: StepKind;
  readonly name: string;
  /**
   * Which use of this name in the round the entry belongs to: 2 for the second step with the name, and so on.
   * It is absent for the first.
   */
  readonly nth?: number | undefined;
  /** The type of the event. Only sleeps and waits for a message or a child have a `began` entry. */
  readonly is: 'began' | 'done' | 'failed';
  /** The time of the event, in milliseconds since 1970. */
  readonly atMs: number;
  /** The result, the error, or the payload of the message. */
  readonly value?: string | undefined;
  /** For a `began` entry, the deadline of the wait. */
  readonly dueMs?: number | undefined;
  /** For an `until` entry, the message that it consumed. */
  readonly message?: { readonly name: string; readonly key: string } | undefined;
  /** For an `until` entry, the user who sent the message. */
  readonly sentBy?: string | undefined;
  /** The duration of the last attempt, in milliseconds. */
  readonly tookMs?: number | undefined;
  /** The number of attempts, if there was more than one. */
  readonly tries?: number | undefined;
  /** The value of `run.version` when this entry was recorded. It is absent if the value was 1. */
  readonly version?: number | undefined;
  /** A hash of the payload of a `call` or the input of a `child`. */
  readonly payloadHash?: string | undefined;
  /** For a `call` entry, a hash of the entity's type, its id and the ask. */
  readonly receiverHash?: string | undefined;
  /** For the `call` entry of a read, a hash of the entity's type, its id and the parameters. */
  readonly readHash?: string | undefined;
  /** The run that a `child` entry has started. */
  readonly child?: ChildAddress | undefined;
  /** True if the step failed by throwing an error from `run.cancel()`. */
  readonly cancels?: boolean | undefined;
}

export interface ChildAddress {
  readonly workflow: string;
  /** The id of the child. It is absent if the child has the default id. */
  readonly id?: string | undefined;
}

/** A step or child that has started but has no outcome yet, and so may have taken effect. */
export interface StartedStep extends Pick<
  HistoryEntry,
  'kind' | 'name' | 'nth' | 'child' | 'payloadHash' | 'receiverHash'
> {
  /** The value of `run.version` when the workflow function requested the step. */
  readonly version: number;
  /**
   * The number of history entries that the workflow function had received when it requested the step.
   * `retry()` rewinds the history to the failure, and removes this field from steps that were requested after
   * that point.
   */
  readonly askedAt?: number | undefined;
}

/** An attempt of a step, a call or an undo that has failed. */
export interface FailedAttempt extends Pick<HistoryEntry, 'kind' | 'name' | 'nth' | 'atMs' | 'tookMs'> {
  /** The number of the attempt, which starts at 1 again after `retry()`. */
  readonly attempt: number;
  /** The error, after `redactError`, with the first 200 characters of its message. */
  readonly error: RunError;
}

/** The history of a run's current round. It survives `JSON.stringify` and `JSON.parse` unchanged. */
export interface RunHistory {
  readonly id: string;
  /**
   * The number of the round, starting at 1 and increased by `run.again`. It is 0 before the run is started.
   */
  readonly round: number;
  /** The input of the round as a JSON string. */
  readonly input?: string | undefined;
  /** The time at which the round started, in milliseconds since 1970. */
  readonly beganMs: number;
  /** The seed of the round's `run.random` and `run.uuid`. */
  readonly seed?: string | undefined;
  /** True unless the round is non-strict. */
  readonly strict?: boolean | undefined;
  /** The highest `run.version` that the run has read in this round. Absent if that is 1. */
  readonly versionRead?: number | undefined;
  /** The user who started the run. */
  readonly startedBy?: string | undefined;
  /** The `label` of the run. */
  readonly label?: string | undefined;
  /** The time for which a schedule started the run. */
  readonly scheduledMs?: number | undefined;
  /**
   * The entries in the order in which they were recorded. Entries are never removed, not even by `retry()`.
   */
  readonly entries: readonly HistoryEntry[];
  /**
   * After `retry()`, the indexes of the entries that a replay delivers to the workflow function, in order.
   */
  readonly replayOrder?: readonly number[] | undefined;
  /** The steps that have started but not finished. Absent if there are none. */
  readonly started?: readonly StartedStep[] | undefined;
  /**
   * The last 20 attempts after which a step was retried or stuck, oldest first. A final failure is in `entries`
   * instead. Absent if there are none.
   */
  readonly failedAttempts?: readonly FailedAttempt[] | undefined;
  /** Hashes of the replies that the function has given and the run still retains. Absent if there are none. */
  readonly replies?:
    | readonly { readonly name: string; readonly key: string; readonly hash: string }[]
    | undefined;
  /** The number of entries that the workflow function had received when the run was cancelled. */
  readonly cancelledAfter?: number | undefined;
  /**
   * The limits from which the run's node computes `run.usage`. `inlineMaxBytes` follows from the store's value limit.
   * Absent if the run has not started.
   */
  readonly limits?:
    | { readonly historyMaxBytes: number; readonly historyMaxSteps: number; readonly inlineMaxBytes: number }
    | undefined;
}

/** The description of a stuck run that `onStuck` receives. */
export interface StuckRun {
  /** The name of the workflow's protocol. */
  readonly workflow: string;
  readonly id: string;
  /** The name of the failed step, or undefined if the workflow function itself threw. */
  readonly step: string | undefined;
  readonly error: RunError;
}
