// The state of one key's queue, and the changes that the handlers of queue-entity.ts make to it.

import { collection, type DurableContext, message, type Protocol } from '@actor/core';
import { backpressureError, messageOf } from '@actor/core/plugin';
import type { UrgentCallers, WorkflowMessages } from '@actor/workflow';
import { type Holder, type HolderChecks, reminderTimeAfter, type RecentFailures } from './holder-checks.ts';
import { deletionsPerWriteMax, idleQueueKeepMs, itemKeyOf } from './hosting.ts';
import { isOlder, outboxStampOf, type Stamp } from './input-order.ts';
import type { Owner } from './owner.ts';
import {
  type FailedInput,
  type InputCount,
  type Job,
  type JobPage,
  type JobRange,
  type QueueMessages,
  type Resolution,
  type RunQueueStatus,
  unstoredRefusal,
} from './queue-protocol.ts';
import { readValue, type Versioned } from './stored-value.ts';

export interface QueueSettings extends Versioned<unknown> {
  readonly workflow: Protocol<WorkflowMessages>;
  readonly label?: ((input: unknown) => string) | undefined;
  readonly order?: ((input: unknown) => number) | undefined;
  readonly version: number;
  readonly waitingMax: number;
  readonly debounce?: { readonly waitMs: number; readonly waitMaxMs: number };
}

export interface State {
  waiting: number;
  /** The number of the newest input. */
  last: number;
  /** The number of the last item that was started or cleared. Only later items wait. */
  cursor: number;
  current?:
    | {
        job: Job;
        startError?: string;
        isCancelled?: boolean;
        isErased?: boolean;
        unreachable?: string | undefined;
      }
    | undefined;
  /**
   * The waiting input of a debounce. `sinceMs` is when the first of the inputs that it has replaced arrived.
   */
  delayed?: { runId: string; sinceMs: number; dueMs: number } | undefined;
  /** The newest input that a debounce has had, even if its run has ended. */
  newest?: Stamp & { runId: string };
}

export type Args = QueueSettings & {
  readonly checks: HolderChecks;
  readonly urgentCallers: UrgentCallers;
  /** The keys whose next input can't start. Their queues confirm that at each retry. */
  readonly failedInputs: RecentFailures;
  randomId(): string;
};
type Context = DurableContext<QueueMessages, State, Args>;

const Waiting = collection<Job>('waiting');
/** How long a handler waits for a run's answer, while the key's other messages wait for the handler. */
const handlerWaitMaxMs = 5_000;

export const statusOf = ({ waiting, current }: Readonly<State>): RunQueueStatus => ({
  waiting,
  runId: current?.job.runId,
  startError: current?.startError,
  ...(current?.unreachable !== undefined && { unreachable: current.unreachable }),
});

const numberOf = (runId: string): number => Number(runId.split('-').at(-1));

export const isRunning = ({ current }: State): boolean =>
  current !== undefined && current.startError === undefined;
export const isIdle = ({ current, waiting }: Readonly<State>): boolean =>
  current === undefined && waiting === 0;

/** Returns why the queue must not go back to an export, while its runs stay as they are. */
export function refuseRestore(exported: unknown, stored: unknown): string | undefined {
  const [before, now] = [exported, stored] as (State | undefined)[];
  if (before?.delayed !== undefined)
    return 'the waiting input in the export could run after a newer one. Add the newest input again instead';
  const runId = now && isRunning(now) ? now.current?.job.runId : undefined;
  if (runId === undefined || runId === before?.current?.job.runId) return undefined;
  return `the next run would not wait for "${runId}". Let the queue finish first, or call clear and cancel`;
}

/** Adds an input. It reads no item, so that it stays synchronous and concurrent calls share a write. */
export function add(
  ctx: Context,
  input: Omit<Job, 'runId'>,
  sent: Partial<Stamp>,
  Queue: Protocol<QueueMessages>,
): string {
  const { state, args } = ctx;
  const nowMs = Math.floor(ctx.now());
  const stamp = { ...sent, sentMs: Math.min(sent.sentMs ?? Infinity, nowMs) };
  if (args.debounce && state.newest && isOlder(stamp, state.newest, nowMs)) {
    if (stamp.isCorrectable !== true) return state.newest.runId;
    throw unstoredRefusal(Queue, ctx.self.address, 'older', { nowMs });
  }
  const runId = enqueue(ctx, input);
  if (args.debounce) state.newest = { ...stamp, runId };
  return runId;
}

/** Makes the sender wait while the queue is full, unless it is a run that must not wait. */
export function requireRoom({ args, state, sender }: Context, isCallOfRun = false): void {
  if (state.waiting < args.waitingMax) return;
  if (isCallOfRun && args.urgentCallers.check(sender?.address ?? '')) return;
  throw backpressureError(`The queue is full: ${state.waiting} inputs wait (waitingMax).`);
}

export const addFromOutbox = (
  ctx: Context,
  input: Omit<Job, 'runId'>,
  Queue: Protocol<QueueMessages>,
): string => add(ctx, input, outboxStampOf(ctx, ctx.args.order?.(readValue(input, ctx.args))), Queue);

function enqueue(ctx: Context, input: Omit<Job, 'runId'>): string {
  const { state, args } = ctx;
  const { waitMs = 0, waitMaxMs = 0 } = args.debounce ?? {};
  const replaced = args.debounce && state.delayed;
  const { runId = `${ctx.entityId}/${args.randomId()}-${++state.last}`, sinceMs = ctx.now() } =
    replaced ?? {};
  const job = { ...input, runId, addedMs: Math.floor(ctx.now()) };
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
export async function cancel(ctx: Context, runId: string): Promise<void> {
  const { state } = ctx;
  const [items, number] = [ctx.collection(Waiting), numberOf(runId)];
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

export async function list(ctx: Context, { after, limit }: JobRange): Promise<JobPage> {
  const start = Math.max(ctx.state.cursor, after === undefined ? 0 : numberOf(after));
  const { items, hasMore } = await ctx.collection(Waiting).range({ after: itemKeyOf(start), limit });
  return { jobs: items.map(({ value }) => value), hasMore };
}

const isOwnedBy = (ctx: Context, owner: Owner, job: Job): boolean =>
  owner.label === undefined
    ? job.subject === owner.startedBy
    : (ctx.args.label?.(readValue(ctx.copy(job), ctx.args)) ?? ctx.entityId) === owner.label;

export async function countInputs(
  ctx: Context,
  owner: Owner,
  after: string | undefined,
): Promise<InputCount> {
  const { current } = ctx.state;
  const { items, hasMore } = await ctx.collection(Waiting).range({ after, limit: deletionsPerWriteMax });
  const jobs = items.map(({ value }) => value);
  if (!hasMore && current !== undefined && current.isErased !== true) jobs.push(current.job);
  const count = jobs.filter((job) => isOwnedBy(ctx, owner, job)).length;
  return { count, next: hasMore ? items.at(-1)?.key : undefined };
}

export async function erase(
  ctx: Context,
  owner: Owner,
  after: string | undefined,
): Promise<string | undefined> {
  const { state } = ctx;
  const isOwned = (job: Job): boolean => isOwnedBy(ctx, owner, job);
  const { items, hasMore } = await ctx.collection(Waiting).range({ after, limit: deletionsPerWriteMax });
  const owned = items.filter(({ value }) => isOwned(value));
  for (const { key } of owned) {
    ctx.collection(Waiting).delete(key);
    if (Number(key) > state.cursor) state.waiting -= 1;
  }
  if (owned.length > 0) await advance(ctx);
  if (hasMore) return items.at(-1)?.key;
  // The current run goes last, because its end starts the next input.
  const { current } = state;
  if (current === undefined || current.isErased === true || !isOwned(current.job)) return undefined;
  Object.assign(current, { isErased: true, job: { ...current.job, value: undefined, subject: undefined } });
  await cancel(ctx, current.job.runId);
  return undefined;
}

export function holdersOf({ state: { current }, args }: Context): Holder[] {
  if (current === undefined || current.startError !== undefined) return [];
  const { job, unreachable } = current;
  return [{ workflow: args.workflow.name, runId: job.runId, unreachable, mayBeStarting: true }];
}

/**
 * Checks a run that is known to have started, in this transaction, so that the same write starts the next run. If the run
 * doesn't answer, the handler fails and its message is delivered again.
 */
export async function checkStarted(ctx: Context, runId: string): Promise<void> {
  if (ctx.state.current?.job.runId !== runId) return;
  const { checks, workflow } = ctx.args;
  const { hasEnded } = await checks.ask({ workflow: workflow.name, runId }, { timeoutMs: handlerWaitMaxMs });
  if (hasEnded === true) await release(ctx, runId);
}

/** Frees the key, and resolves with true, if this run holds it. */
export async function release(ctx: Context, runId: string): Promise<boolean> {
  if (ctx.state.current?.job.runId !== runId) return false;
  ctx.args.checks.forget(ctx.entityId, runId);
  ctx.state.current = undefined;
  await advance(ctx);
  return true;
}

/** Starts the next run if it is due. In a debounce, it replaces a run that could not start. */
export async function advance(ctx: Context, firings = 0): Promise<void> {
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
  setTimers(ctx, isDue || state.current?.startError !== undefined ? 0 : firings);
}

export function setTimers(ctx: Context, firings = 0): void {
  const { state } = ctx;
  if (state.current?.startError === undefined) ctx.args.failedInputs.delete(ctx.entityId);
  else ctx.args.failedInputs.add(ctx.entityId);
  ctx.deleteAfter(isIdle(state) ? idleQueueKeepMs : null);
  if (isIdle(state)) ctx.forget('retry');
  else ctx.remind('retry', reminderTimeAfter(firings), message('wake', firings + 1));
  // A reminder stores the headers of the input that has set it, so it must not outlast an erased one.
  if (state.delayed === undefined || isRunning(state)) ctx.forget('due');
  else ctx.remind('due', { at: state.delayed.dueMs }, message('wake', 0));
}

export function start(ctx: Context, job: Job): void {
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

export function recordStartError(ctx: Context, job: Job, why: string): void {
  ctx.state.current = { job, startError: why.slice(0, 1_000) };
  ctx.log.error({ runId: job.runId, why }, 'a queued run could not start; it is retried every minute');
}

export function failedInputOf({ state: { current } }: Context): FailedInput | undefined {
  if (current?.startError === undefined) return undefined;
  return { runId: current.job.runId, subject: current.job.subject, error: current.startError };
}

export async function resolveFailed(ctx: Context, { runId, discards }: Resolution): Promise<boolean> {
  const { current } = ctx.state;
  if (current?.startError === undefined || current.job.runId !== runId) return false;
  if (discards) ctx.state.current = undefined;
  else start(ctx, current.job);
  await advance(ctx);
  return true;
}

export async function deleteCleared(ctx: Context): Promise<void> {
  const before = itemKeyOf(ctx.state.cursor + 1);
  const { items, hasMore } = await ctx.collection(Waiting).range({ before, limit: deletionsPerWriteMax });
  for (const { key } of items) ctx.collection(Waiting).delete(key);
  if (hasMore) ctx.remind('clear', { afterMs: 0 }, message('deleteCleared'));
}
