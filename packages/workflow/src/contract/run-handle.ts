// The types through which an application calls a run: its handle, and the options of each call.

import type { Arguments, AskSpec, LiveOptions, LiveView, PayloadOf, ReplyOf, TellSpec } from '@actor/core';
import type { ClientTarget } from '@actor/core/internal';
import type { InputOf, MessageName, ProgressOf, ResultOf, StoredResultOf, WorkflowMessages } from './run.ts';
import type { RunHistory, RunStatus, RunView } from './status.ts';

export interface WaitOptions {
  /**
   * How long the call retries and waits, in milliseconds. `Infinity` disables the timeout. A timeout does not
   * affect the run.
   * @defaultValue 60_000
   */
  readonly timeoutMs?: number | undefined;
  /** Aborts the call, which then rejects with the signal's reason. The run is not affected. */
  readonly signal?: AbortSignal | undefined;
}

export interface StartOptions extends WaitOptions {
  /** Delays the start of the workflow function by this many milliseconds. */
  readonly afterMs?: number | undefined;
  /**
   * Delays the start of the workflow function until this time, given as a date or as milliseconds since 1970.
   */
  readonly at?: number | Date | undefined;
  /**
   * Replaces a run that has ended or is still waiting for its delayed start. Use it to
   * reschedule. The call waits while a step of the old run is running. It rejects with WORKFLOW_ACTIVE if the
   * old run has started and is sleeping, waiting, queued or stuck.
   * @defaultValue false
   */
  readonly replace?: boolean | undefined;
  /**
   * The user for whom you start the run, which becomes `run.startedBy`, also in its children. The call rejects with
   * WORKFLOW_ID_TAKEN if the id has a run that this user did not start.
   */
  readonly subject?: string | undefined;
  /** A label for `find`, of up to 256 characters. Children inherit it, and a repeated start can't change it. */
  readonly label?: string | undefined;
}

/** The options of `enqueue`. A batched workflow accepts only `timeoutMs` and `signal`. */
export type EnqueueOptions = Omit<StartOptions, 'replace'>;

/** The result of `start`: the status of the run, and whether this call started it. */
export interface StartResult<R = unknown> extends RunStatus<R> {
  /** True if this call started the run, and false if the id already had a run, even a cancelled one. */
  readonly started: boolean;
}

export interface SendOptions extends WaitOptions {
  /**
   * The deduplication key, from 1 to 256 characters. The run accepts one message per key and name, and a
   * repeated ask gets the same reply. An ask with another `subject` rejects with ACTOR_KEY_REUSED instead.
   * @defaultValue a new key for each call
   */
  readonly key?: string | undefined;
  /**
   * The user for whom you send the message, which becomes its `sentBy`. The call rejects with
   * WORKFLOW_NOT_STARTED if the run has not been started.
   */
  readonly subject?: string | undefined;
}

export interface RetryRunOptions extends WaitOptions {
  /**
   * Confirms that the step in `status().reusableStep` is the one that has already run after the failure, so that the run
   * reuses its outcome or its key. Only a non-strict run asks for this. The call
   * rejects with ACTOR_CONFIG_INVALID if the run is stuck for another reason or at another step.
   */
  readonly reuse?: string | undefined;
}

export interface CancelOptions extends WaitOptions {
  /**
   * If false, the run ends immediately and no step is undone. Use it for a run whose code no longer exists,
   * or whose undo can't succeed.
   * @defaultValue true
   */
  readonly undo?: boolean | undefined;
}

export interface DeleteOptions extends WaitOptions {
  /**
   * Cancels a run that has not ended, and waits for its undo. If the call times out, the run is not deleted later, so
   * repeat the call.
   * @defaultValue false
   */
  readonly cancel?: boolean | undefined;
}

/** A cron schedule for starting runs. It works like the schedule of a reminder. */
export interface Schedule {
  /**
   * A cron expression such as `0 9 * * MON-FRI`: minute, hour, day, month and weekday. With six fields, the
   * first one is the second. The day `31L` is the 31st, or the last day of a shorter month.
   */
  readonly cron: string;
  /**
   * The IANA time zone of the cron expression.
   * @defaultValue 'UTC'
   */
  readonly timezone?: string | undefined;
  /**
   * What to do at a scheduled time if the schedule's previous run is still in progress.
   * `allow` starts another run, and `skip` skips this occurrence. A stuck run does not count as in progress.
   * @defaultValue 'allow'
   */
  readonly overlap?: 'allow' | 'skip' | undefined;
}

export interface EveryOptions extends WaitOptions {
  /**
   * The user of the schedule, which becomes the `startedBy` of the schedule and of its later runs. The call rejects with
   * WORKFLOW_ID_TAKEN if the id has another user's schedule.
   * @defaultValue the schedule's current user, if any
   */
  readonly subject?: string | undefined;
  /**
   * A label for `find`, of up to 256 characters, for the schedule and its later runs.
   * @defaultValue the schedule's current label, if any
   */
  readonly label?: string | undefined;
}

/**
 * A handle to one run. Each call rejects with ACTOR_ASK_TIMEOUT when it times out. The call may still have
 * taken effect, and can safely be repeated.
 */
export interface RunHandle<M extends WorkflowMessages = WorkflowMessages> extends ClientTarget {
  readonly id: string;
  /**
   * Starts the run, and resolves once the start is stored. An id starts only once: repeating the call with
   * the same input does nothing and returns `started: false`, by default until seven days after the run's end. The return type includes
   * `void`, so that a function declared as `Promise<void>` can return this promise.
   *
   * A run that replaces a delayed one inherits its messages.
   * @throws WORKFLOW_ID_TAKEN if the run was started with a different input; WORKFLOW_TOO_LARGE;
   * ACTOR_PAYLOAD_INVALID
   * @example
   * const { started } = await orders.get('order-7').start({ cents: 900 });
   */
  start(...input: Arguments<InputOf<M>, StartOptions>): Promise<StartResult<StoredResultOf<M>> & void>;
  /**
   * Starts the run like `start`, and then waits for its result.
   * @example
   * const receipt = await orders.get('order-7').run({ cents: 900 });
   */
  run(...input: Arguments<InputOf<M>, StartOptions>): Promise<ResultOf<M>>;
  /**
   * Waits for the result of the run, even if the run has not been started yet.
   * @throws WORKFLOW_CANCELLED; WORKFLOW_STUCK, after which the run can still be retried; WORKFLOW_DELETED
   */
  result(options?: WaitOptions): Promise<ResultOf<M>>;
  /** Returns the stored status of the run, without replaying its function. */
  status(options?: WaitOptions): Promise<RunStatus<StoredResultOf<M>>>;
  /**
   * Returns a live view of the run's state, finished steps, progress and result. The run need not exist yet.
   * The watch fails if the stored progress or result doesn't match its schema.
   * @example
   * for await (const { state, progress } of orders.get('order-7').watch()) if (state === 'done') break;
   */
  watch(options?: LiveOptions): LiveView<RunView<ResultOf<M>, ProgressOf<M>>>;
  /** Returns the history of the run's current round as plain data. */
  history(options?: WaitOptions): Promise<RunHistory>;
  /**
   * Sends a message for `run.until`, and resolves once the message is stored. A message for a run that has not
   * started is stored for `keepMs`, but at least a day, and is then logged and dropped.
   * @throws WORKFLOW_ENDED if the run has ended.
   */
  readonly tell: {
    readonly [K in MessageName<M> as M[K] extends TellSpec<unknown> ? K : never]: (
      ...payload: Arguments<PayloadOf<M[K]>, SendOptions>
    ) => Promise<void>;
  };
  /**
   * Sends a request for `run.until`, and resolves with the run's reply.
   * @throws WORKFLOW_ENDED if the run ends without replying.
   */
  readonly ask: {
    readonly [K in MessageName<M> as M[K] extends AskSpec<unknown, unknown> ? K : never]: (
      ...payload: Arguments<PayloadOf<M[K]>, SendOptions>
    ) => Promise<ReplyOf<M[K]>>;
  };
  /**
   * Resumes a stuck run with the current code. The steps that made it stuck get a full set of attempts again.
   * Does nothing if the run is not stuck.
   */
  retry(options?: RetryRunOptions): Promise<RunStatus<StoredResultOf<M>>>;
  /**
   * Cancels the run, and resolves once the cancellation is stored. The undo follows in the background. For a
   * schedule, it ends the schedule, and for a batch, it cancels each of the batch's runs. Does nothing if the
   * run is new or has ended. A start that was already committed to an outbox is cancelled too.
   *
   * A cancellation ends a run even if it has reached its limit of unread messages, or its code has changed. The run
   * waits only for its running steps, its calls without a reply, its children, a start that waits ahead of the
   * cancellation, and an `undo` that is stuck. It also waits for matching code if a step that may have run has an
   * `undo`, or if the run is non-strict.
   */
  cancel(why?: string, options?: CancelOptions): Promise<RunStatus<StoredResultOf<M>>>;
  /**
   * Deletes the input, history, messages and result of an ended run, including any copy in its batch, and frees its id.
   * Succeeds if there is no such run. Delete its children separately. A child's result stays in its parent's history.
   * @throws WORKFLOW_ACTIVE if the run has not ended and `cancel` is not set; WORKFLOW_STUCK if its undo is stuck.
   */
  delete(options?: DeleteOptions): Promise<void>;
  /**
   * Turns this id into a schedule, or changes the schedule. At each scheduled time it starts a run whose id
   * begins with this id and a slash.
   *
   * A schedule that can't start its run is stuck, and keeps trying. Its later occurrences wait, and then each starts a
   * run. If its input has become invalid, call `every` again.
   * @throws ACTOR_CONFIG_INVALID for an invalid cron expression or time zone; WORKFLOW_ID_TAKEN if the id
   * belongs to a run.
   * @example
   * await mails.get('digest').every({ cron: '0 9 * * MON' }, { to: 'all' });
   */
  every(schedule: Schedule, ...input: Arguments<InputOf<M>, EveryOptions>): Promise<void>;
}
