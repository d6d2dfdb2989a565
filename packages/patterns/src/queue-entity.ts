// The entity behind `oneAtATime` and `debounce`. It stores the inputs of one key, and starts a run only when
// the previous one has ended. In a debounce, a new input overwrites the one that waits, and is due after a
// delay.
//
// An input is retained until its run has ended. If the run can't start, no handler fails, and the start is
// repeated every minute, so a deploy of a fix is enough to continue.

import {
  ask,
  type AskSpec,
  collection,
  durable,
  type DurableContext,
  type Entity,
  message,
  type Protocol,
  protocol,
  refuse,
  type RunEnded,
  tell,
  type TellSpec,
  type Undelivered,
  view,
  type ViewSpec,
} from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import type { WorkflowMessages } from '@actor/workflow';
import { deletionsPerWriteMax, everyMinute, idleQueueKeepMs, itemKeyOf } from './hosting.ts';
import { readValue, type StoredValue, type Versioned } from './stored-value.ts';

/** The state of one key's queue. */
export interface RunQueueStatus {
  /** The number of inputs that wait behind the current run. */
  readonly waiting: number;
  /** The id of the current run, if there is one. */
  readonly runId?: string | undefined;
  /** The reason why that run could not start. It can quote the input, or an error of your code. */
  readonly startError?: string | undefined;
}

export interface QueueSettings extends Versioned<unknown> {
  readonly workflow: Protocol<WorkflowMessages>;
  readonly label?: ((input: unknown) => string) | undefined;
  readonly version: number;
  readonly waitingMax: number;
  readonly debounce?: { readonly waitMs: number; readonly waitMaxMs: number };
}

type QueueMessages = {
  /** The caller names the input's version, which can differ from the entity's during a deploy. */
  add: AskSpec<StoredValue, string, { full: void }>;
  submit: TellSpec<unknown, { full: void }>;
  cancel: AskSpec<string, void>;
  clear: AskSpec<void, void>;
  deleteCleared: TellSpec<void>;
  wake: TellSpec<void>;
  ended: TellSpec<RunEnded>;
  notStarted: TellSpec<Undelivered<unknown>>;
  status: ViewSpec<void, RunQueueStatus, { full: void }, false>;
};

/** An input with its run. The id is `KEY/RANDOM-NUMBER`, because a deleted entity starts to count again. */
type Job = StoredValue & { readonly runId: string; readonly subject: string | undefined };

interface State {
  waiting: number;
  /** The number of the newest input. */
  last: number;
  /** The number of the last item that was started or cleared. Only later items wait. */
  cursor: number;
  current?: { job: Job; startError?: string; isCancelled?: boolean } | undefined;
  /**
   * The waiting input of a debounce. `sinceMs` is when the first of the inputs that it has replaced arrived.
   */
  delayed?: { runId: string; sinceMs: number; dueMs: number } | undefined;
}

type Args = QueueSettings & { randomId(): string };
type Context = DurableContext<QueueMessages, State, Args>;

const Waiting = collection<Job>('waiting');

export const statusOf = ({ waiting, current }: Readonly<State>): RunQueueStatus => ({
  waiting,
  runId: current?.job.runId,
  startError: current?.startError,
});

export function queueEntity(
  name: string,
  { version, migrate }: QueueSettings,
): Entity<QueueMessages, State, Args> {
  const Queue = protocol<QueueMessages>(name, {
    add: ask<StoredValue, string, { full: void }>(),
    submit: tell<unknown, { full: void }>({ version, migrate }),
    cancel: ask<string>(),
    clear: ask(),
    deleteCleared: tell(),
    wake: tell(),
    ended: tell<RunEnded>(),
    notStarted: tell<Undelivered<unknown>>(),
    status: view<void, RunQueueStatus, { full: void }>(),
  });
  return durable(Queue, {
    state: (_: Args): State => ({ waiting: 0, last: 0, cursor: 0 }),
    views: { status: ({ state }) => statusOf(state) },
    on: {
      add: (ctx, input) => add(ctx, input, Queue),
      submit: (ctx, value) => void add(ctx, { value, version }, Queue),
      cancel,
      async clear(ctx) {
        Object.assign(ctx.state, { waiting: 0, cursor: ctx.state.last });
        await deleteCleared(ctx);
        await advance(ctx);
      },
      deleteCleared,
      async wake(ctx) {
        if (ctx.state.current?.startError !== undefined) start(ctx, ctx.state.current.job);
        await advance(ctx);
      },
      async ended(ctx, { id }) {
        if (ctx.state.current?.job.runId === id) ctx.state.current = undefined;
        await advance(ctx);
      },
      async notStarted(ctx, { to, failure }) {
        const { current } = ctx.state;
        if (current?.job.runId !== to) return;
        if (current.isCancelled === true) ctx.state.current = undefined;
        else recordStartError(ctx, current.job, failure.message);
        await advance(ctx);
      },
    },
  });
}

const isRunning = ({ current }: State): boolean => current !== undefined && current.startError === undefined;
const isIdle = ({ current, waiting }: State): boolean => current === undefined && waiting === 0;

/** Adds an input. It reads no item, so that it stays synchronous and concurrent calls share a write. */
function add(ctx: Context, input: StoredValue, Queue: Protocol<QueueMessages>): string {
  const { state, args } = ctx;
  if (state.waiting >= args.waitingMax) throw refuse(Queue, 'full');
  const { waitMs = 0, waitMaxMs = 0 } = args.debounce ?? {};
  const replaced = args.debounce && state.delayed;
  const { runId = `${ctx.entityId}/${args.randomId()}-${++state.last}`, sinceMs = ctx.now() } =
    replaced ?? {};
  const job = { ...input, runId, subject: ctx.headers?.['subject'] };
  const wasRunning = isRunning(state);
  if (isIdle(state) && waitMs === 0) start(ctx, job);
  else {
    ctx.collection(Waiting).put(itemKeyOf(state.last), job);
    if (replaced === undefined) state.waiting += 1;
    const dueMs = Math.min(ctx.now() + waitMs, sinceMs + waitMaxMs);
    state.delayed = args.debounce && { runId, sinceMs, dueMs };
  }
  if (!wasRunning) setTimers(ctx);
  return runId;
}

/** A cancelled run stays current until it has undone its steps. */
async function cancel(ctx: Context, runId: string): Promise<void> {
  const { state } = ctx;
  const [items, number] = [ctx.collection(Waiting), Number(runId.split('-').at(-1))];
  if (state.current?.job.runId === runId) {
    state.current.isCancelled = true;
    if (isRunning(state)) ctx.outbox(ctx.args.workflow, runId).cancel('cancelled in its queue');
    else state.current = undefined;
  } else if (number > state.cursor && (await items.get(itemKeyOf(number)))?.runId === runId) {
    items.delete(itemKeyOf(number));
    state.waiting -= 1;
  }
  await advance(ctx);
}

/** Starts the next run if it is due. In a debounce, it replaces a run that could not start. */
async function advance(ctx: Context): Promise<void> {
  const { state } = ctx;
  const { current, delayed } = state;
  const isDue = delayed ? delayed.dueMs <= ctx.now() && !isRunning(state) : current === undefined;
  if (isDue && state.waiting > 0) {
    const { items } = await ctx.collection(Waiting).range({ after: itemKeyOf(state.cursor), limit: 1 });
    for (const { key, value } of items) {
      ctx.collection(Waiting).delete(key);
      Object.assign(state, { waiting: state.waiting - 1, cursor: Number(key) });
      start(ctx, value);
    }
  }
  if (state.waiting === 0) state.delayed = undefined;
  setTimers(ctx);
}

function setTimers(ctx: Context): void {
  const { state } = ctx;
  ctx.deleteAfter(isIdle(state) ? idleQueueKeepMs : null);
  if (isIdle(state) || isRunning(state)) return ctx.forget('retry');
  ctx.remind('retry', everyMinute, message('wake'));
  if (state.delayed !== undefined) ctx.remind('due', { at: state.delayed.dueMs }, message('wake'));
}

function start(ctx: Context, job: Job): void {
  ctx.state.current = { job };
  try {
    const input = readValue(ctx.copy(job), ctx.args);
    ctx.outbox(ctx.args.workflow, job.runId).start(input, {
      subject: job.subject,
      label: ctx.args.label?.(input) ?? ctx.entityId,
      onEnd: 'ended',
      onFailure: 'notStarted',
    });
  } catch (error) {
    recordStartError(ctx, job, messageOf(error));
  }
}

function recordStartError(ctx: Context, job: Job, why: string): void {
  ctx.state.current = { job, startError: why.slice(0, 1_000) };
  ctx.log.error({ runId: job.runId, why }, 'a queued run could not start; it is retried every minute');
}

async function deleteCleared(ctx: Context): Promise<void> {
  const before = itemKeyOf(ctx.state.cursor + 1);
  const { items, hasMore } = await ctx.collection(Waiting).range({ before, limit: deletionsPerWriteMax });
  for (const { key } of items) ctx.collection(Waiting).delete(key);
  if (hasMore) ctx.remind('clear', { afterMs: 0 }, message('deleteCleared'));
}
