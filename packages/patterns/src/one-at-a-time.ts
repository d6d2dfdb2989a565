// A FIFO queue of workflow runs for each key. The waiting inputs are numbered items of a collection, and none waits
// while the queue has no current run.

import { collection, durable, message, refuse } from '@actor/core';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { InputOf, WorkflowMessages } from '@actor/workflow';
import { cancelCurrent, handleFailedStart, retryStart, startJob } from './current-run.ts';
import { deletionsPerWriteMax, idleQueueKeepMs, itemKeyOf } from './hosting.ts';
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

/** The options of {@link oneAtATime}. */
export interface OneAtATimeOptions<M extends WorkflowMessages = WorkflowMessages> extends RunQueueOptions<M> {
  /**
   * The maximum number of inputs that wait for one key. Further inputs get the refusal `full`.
   * @defaultValue 10_000
   */
  readonly waitingMax?: number | undefined;
}

const oneAtATimeOptions: OptionTable<OneAtATimeOptions, 'label' | 'migrate'> = new OptionTable({
  ...runQueueRows,
  waitingMax: { rule: rules.whole(1), default: 10_000 },
});

interface State extends QueueState {
  /** The number of the newest input. */
  last: number;
  /** The key of the last item that was started or cleared. Only later items wait. */
  cursor: string;
}

const Waiting = collection<Job>('waiting');

/**
 * Defines a FIFO queue for each key: runs with the same key execute one at a time, in the order in which they were
 * added. The next run starts when the previous one is done, or is cancelled and has undone its steps.
 * @param name - The entity type of the queues. Their data is stored under this name.
 * @example
 * const Deliveries = oneAtATime('deliveries', { workflow: Deliver, by: (event) => event.endpoint });
 * const runId = await Deliveries.host(cluster).add(event);
 */
export function oneAtATime<M extends WorkflowMessages>(
  name: string,
  options: OneAtATimeOptions<M>,
): RunQueue<InputOf<M>>;
export function oneAtATime(name: string, given: OneAtATimeOptions): RunQueue<unknown> {
  const options = oneAtATimeOptions.read(given);
  const Queue = queueProtocol(name, options);

  function add(ctx: QueueContext<State>, value: unknown): string {
    const { state } = ctx;
    if (state.waiting >= options.waitingMax) throw refuse(Queue, 'full');
    const runId = `${ctx.entityId}/${ctx.args.randomId()}-${++state.last}`;
    const job = { runId, value, version: options.version, subject: ctx.headers?.['subject'] };
    if (state.current === undefined) {
      ctx.deleteAfter(null);
      startJob(ctx, job, options);
    } else {
      ctx.collection(Waiting).put(itemKeyOf(state.last), job);
      state.waiting += 1;
    }
    return runId;
  }

  const queue = durable(Queue, {
    state: (_: QueueArgs): State => ({ waiting: 0, last: 0, cursor: itemKeyOf(0) }),
    views: { status: ({ state }) => statusOf(state) },
    on: {
      add,
      submit: (ctx, value) => void add(ctx, value),
      async ended(ctx, { id }) {
        if (ctx.state.current?.job.runId === id) ctx.state.current = undefined;
        await startNext(ctx, options);
      },
      async notStarted(ctx, undelivered) {
        handleFailedStart(ctx, undelivered);
        await startNext(ctx, options);
      },
      async cancel(ctx, runId) {
        await discardWaiting(ctx, runId);
        cancelCurrent(ctx, runId, options);
        await startNext(ctx, options);
      },
      async clear(ctx) {
        Object.assign(ctx.state, { waiting: 0, cursor: itemKeyOf(ctx.state.last) });
        await deleteCleared(ctx);
      },
      async wake(ctx) {
        retryStart(ctx, options);
        await deleteCleared(ctx);
      },
    },
  });
  return createRunQueue(queue, options);
}

async function startNext(ctx: QueueContext<State>, options: RunQueueOptions): Promise<void> {
  const { state } = ctx;
  if (state.current !== undefined) return;
  const waiting = ctx.collection(Waiting);
  const [next] = state.waiting === 0 ? [] : (await waiting.range({ after: state.cursor, limit: 1 })).items;
  if (next === undefined) return ctx.deleteAfter(idleQueueKeepMs);
  waiting.delete(next.key);
  state.cursor = next.key;
  state.waiting -= 1;
  startJob(ctx, next.value, options);
}

async function discardWaiting(ctx: QueueContext<State>, runId: string): Promise<void> {
  const key = itemKeyOf(Number(runId.split('-').at(-1)));
  if (key <= ctx.state.cursor || (await ctx.collection(Waiting).get(key))?.runId !== runId) return;
  ctx.collection(Waiting).delete(key);
  ctx.state.waiting -= 1;
}

async function deleteCleared(ctx: QueueContext<State>): Promise<void> {
  const before = itemKeyOf(Number(ctx.state.cursor) + 1);
  const { items, hasMore } = await ctx.collection(Waiting).range({ before, limit: deletionsPerWriteMax });
  for (const { key } of items) ctx.collection(Waiting).delete(key);
  if (hasMore) ctx.remind('clear', { afterMs: 0 }, message('wake'));
}
