// What people and tools learn of a run. All of it is plain data.

/**
 * - `new`: nobody has started it.
 * - `running`: a step runs, or is about to.
 * - `queued`: a step waits for a place of its limit.
 * - `waiting`: for a message or a child.
 * - `sleeping`: until a time: a sleep, a delayed start, or the pause before a step is tried again.
 * - `stuck`: an error that nobody has caught; it waits for `retry()` or `cancel()`.
 * - `scheduled`: no run itself: it starts one at each time of its schedule.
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
  /** Its first 1,000 characters. */
  readonly message: string;
  readonly code?: string | number | undefined;
}

export interface RunStatus<R = unknown> {
  readonly state: RunState;
  /** Since when it is in this state, in milliseconds since 1970; 0 while nothing is kept of it. */
  readonly sinceMs: number;
  /** The step that it runs, waits for, or is stuck at. */
  readonly step?: string | undefined;
  /** Why it is stuck, or why the last try of the step has failed. */
  readonly error?: RunError | undefined;
  /** When it goes on by itself, in milliseconds since 1970. */
  readonly dueMs?: number | undefined;
  /** The limit that a step waits for. */
  readonly limit?: string | undefined;
  /** Why it was cancelled. The state is `cancelled` once everything is undone. */
  readonly cancelled?: string | undefined;
  /** Of a run that is done. */
  readonly result?: R | undefined;
  /** The last value that the function has passed to `run.progress`. */
  readonly progress?: unknown;
  /** The steps of a stuck run that completed after its failure, such as a refund in a `catch`. Check them before `retry()`. Absent if none. */
  readonly stepsAfterFailure?: readonly string[] | undefined;
  /** The messages that a finished run accepted but never consumed, oldest first. Absent if none. */
  readonly unreadMessages?: readonly UnreadMessage[] | undefined;
  /**
   * The last 20 messages that went to a branch which the function no longer awaited, such as an async function that had lost a race. The
   * function may never have used them. A payload of more than 1,000 bytes is left out. Absent if none.
   */
  readonly lateMessages?: readonly UnreadMessage[] | undefined;
}

export interface UnreadMessage {
  readonly name: string;
  /** The key with which it was sent. */
  readonly key: string;
  readonly payload?: unknown;
}

/** What `find` knows of a run. */
export interface RunFields {
  readonly state: RunState;
  readonly since: Date;
  /** Null while it runs. */
  readonly step: string | null;
  /** The message of the error. */
  readonly error: string | null;
  readonly due: Date | null;
  readonly limit: string | null;
  /** Its place in the queue of the limit: the smallest text is next. */
  readonly turn: string | null;
}

/** `child` starts a child, `result` waits for its end, and `undo` undoes the step or child of that name. */
export type StepKind = 'step' | 'sleep' | 'until' | 'child' | 'result' | 'undo';

/** One thing that has happened to a run. Values are JSON texts, in which a date is `{"$date": "…"}`. */
export interface HistoryEntry {
  readonly kind: StepKind;
  readonly name: string;
  /** Counts from 2 where the function uses a name again. */
  readonly nth?: number | undefined;
  /** Only what waits has `began`. */
  readonly is: 'began' | 'done' | 'failed';
  /** In milliseconds since 1970. */
  readonly atMs: number;
  /** The result, the error, or the payload of the message. */
  readonly value?: string | undefined;
  /** Of `began`: when the wait is over. */
  readonly dueMs?: number | undefined;
  /** Of an `until` that has got one. */
  readonly message?: { readonly name: string; readonly key: string } | undefined;
  /** How long the last try has taken. */
  readonly tookMs?: number | undefined;
  /** How many tries it has taken, where more than one. */
  readonly tries?: number | undefined;
  /** What `run.version` was just before this entry, if not 1. */
  readonly version?: number | undefined;
  /** The run that a `child` entry has started. */
  readonly child?: ChildAddress | undefined;
  /** True if the step has thrown the error of `run.cancel()`. */
  readonly cancels?: boolean | undefined;
}

export interface ChildAddress {
  readonly workflow: string;
  /** Absent if the child has the default id. */
  readonly id?: string | undefined;
}

/** A step or child that has started and has no outcome yet, so it may have had its effect. */
export interface StartedStep extends Pick<HistoryEntry, 'kind' | 'name' | 'nth'> {
  /** What `run.version` was when the function asked for the step. */
  readonly version: number;
  /** How many entries the function had received when it asked for the step. Absent if that was on a path that `retry()` has left. */
  readonly askedAt?: number | undefined;
}

/** The present round of a run. It is the same after `JSON.stringify` and `JSON.parse`. */
export interface RunHistory {
  readonly id: string;
  /** Counts from 1; `run.again` begins the next. 0 before the start. */
  readonly round: number;
  /** As JSON text. */
  readonly input?: string | undefined;
  /** When the round began, in milliseconds since 1970. */
  readonly beganMs: number;
  /** In the order in which they were recorded. The list only grows, also through `retry()`. */
  readonly entries: readonly HistoryEntry[];
  /** After `retry()`: the indexes of the entries that a replay gives to the function, in that order. */
  readonly replayOrder?: readonly number[] | undefined;
  /** Absent if no step is unfinished. */
  readonly started?: readonly StartedStep[] | undefined;
  /** How many entries the function had got when the run was cancelled. */
  readonly cancelledAfter?: number | undefined;
}

/** What `onStuck` is told. */
export interface StuckRun {
  /** The name of the protocol. */
  readonly workflow: string;
  readonly id: string;
  /** Undefined when the function itself has thrown. */
  readonly step: string | undefined;
  readonly error: RunError;
}
