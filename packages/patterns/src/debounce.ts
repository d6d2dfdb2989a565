// Debounces a workflow for each key. The entity stores the newest input until a run has started with it, and starts a
// run only when the previous one has ended.

import { durable, message } from '@actor/core';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { InputOf, WorkflowMessages } from '@actor/workflow';
import { cancelCurrent, handleFailedStart, retryStart, startJob } from './current-run.ts';
import { idleQueueKeepMs } from './hosting.ts';
import {
  createRunQueue,
  type Job,
  type QueueArgs,
  type QueueContext,
  queueProtocol,
  type QueueState,
  type RunQueue,
  type RunQueueOptions,
  runQueueRows,
  statusOf,
} from './run-queue.ts';

/** The options of {@link debounce}. */
export interface DebounceOptions<M extends WorkflowMessages = WorkflowMessages> extends RunQueueOptions<M> {
  /** How long a key must get no new input before its run starts, in milliseconds. */
  readonly waitMs: number;
  /**
   * How long new inputs may keep postponing a run, in milliseconds, or `Infinity`.
   * @defaultValue ten times `waitMs`
   */
  readonly waitMaxMs?: number | undefined;
}

const debounceOptions: OptionTable<DebounceOptions, 'label' | 'migrate' | 'waitMaxMs'> = new OptionTable({
  ...runQueueRows,
  waitMs: { rule: rules.duration(0), required: true },
  waitMaxMs: { rule: rules.patience },
});

interface State extends QueueState {
  /** `sinceMs` is when the first of the inputs that `job` has replaced arrived. */
  next?: { job: Job; sinceMs: number; dueMs: number } | undefined;
}

/**
 * Defines a debounce for each key: a run starts with the newest input once the inputs pause, and the previous run has
 * ended. The newest input always runs last. Inputs that replace each other get the same run id.
 * @param name - The entity type of the keys. Their data is stored under this name.
 * @example
 * const Edits = debounce('edits', { workflow: Reindex, by: (edit) => edit.document, waitMs: 2_000 });
 * await Edits.host(cluster).add(edit);
 */
export function debounce<M extends WorkflowMessages>(
  name: string,
  options: DebounceOptions<M>,
): RunQueue<InputOf<M>>;
export function debounce(name: string, given: DebounceOptions): RunQueue<unknown> {
  const options = debounceOptions.read(given);
  const { version, waitMs, waitMaxMs = 10 * waitMs } = options;

  function add(ctx: QueueContext<State>, value: unknown): string {
    const { next } = ctx.state;
    const runId = next?.job.runId ?? `${ctx.entityId}/${ctx.args.randomId()}`;
    const sinceMs = next?.sinceMs ?? ctx.now();
    const dueMs = Math.min(ctx.now() + waitMs, sinceMs + waitMaxMs);
    ctx.state.next = { job: { runId, value, version, subject: ctx.headers?.['subject'] }, sinceMs, dueMs };
    advance(ctx, options);
    return runId;
  }

  const queue = durable(queueProtocol(name, options), {
    state: (_: QueueArgs): State => ({ waiting: 0 }),
    views: { status: ({ state }) => statusOf(state) },
    on: {
      add,
      submit: (ctx, value) => void add(ctx, value),
      ended(ctx, { id }) {
        if (ctx.state.current?.job.runId === id) ctx.state.current = undefined;
        advance(ctx, options);
      },
      notStarted(ctx, undelivered) {
        handleFailedStart(ctx, undelivered);
        advance(ctx, options);
      },
      cancel(ctx, runId) {
        if (ctx.state.next?.job.runId === runId) ctx.state.next = undefined;
        cancelCurrent(ctx, runId, options);
        advance(ctx, options);
      },
      clear(ctx) {
        ctx.state.next = undefined;
        advance(ctx, options);
      },
      wake(ctx) {
        retryStart(ctx, options);
        advance(ctx, options);
      },
    },
  });
  return createRunQueue(queue, options);
}

/** Starts the next run if it is due, or sets the reminder for it. It replaces a run that could not start. */
function advance(ctx: QueueContext<State>, options: RunQueueOptions): void {
  const { state } = ctx;
  const isRunning = state.current !== undefined && state.current.startError === undefined;
  if (state.next !== undefined && !isRunning) {
    if (state.next.dueMs > ctx.now()) ctx.remind('due', { at: state.next.dueMs }, message('wake'));
    else {
      startJob(ctx, state.next.job, options);
      state.next = undefined;
    }
  }
  state.waiting = state.next === undefined ? 0 : 1;
  ctx.deleteAfter(state.next === undefined && state.current === undefined ? idleQueueKeepMs : null);
}
