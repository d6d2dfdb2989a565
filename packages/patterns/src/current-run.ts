// Starts and cancels the current run of a queue.
//
// The entity keeps an input until its run has ended. If the run can't start, the input stays and the start is repeated
// every minute, so no handler fails because of it, and a deploy of a fix is enough to continue.

import { message, type Undelivered } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { everyMinute } from './hosting.ts';
import type { Job, QueueContext, RunQueueOptions } from './run-queue.ts';
import { readValue } from './stored-value.ts';

/** Starts the run of a job, which becomes the current one. */
export function startJob(ctx: QueueContext, job: Job, options: RunQueueOptions): void {
  ctx.state.current = { job };
  try {
    const input = readValue(ctx.copy(job), options);
    ctx.outbox(options.workflow, job.runId).start(input, {
      subject: job.subject,
      label: options.label?.(input) ?? ctx.entityId,
      onEnd: 'ended',
      onFailure: 'notStarted',
    });
  } catch (error) {
    recordStartError(ctx, messageOf(error));
  }
}

function recordStartError(ctx: QueueContext, why: string): void {
  const { current } = ctx.state;
  if (current === undefined) return;
  current.startError = why.slice(0, 1_000);
  ctx.remind('retry', everyMinute, message('wake'));
  ctx.log.error(
    { runId: current.job.runId, why },
    'a queued run could not start; it is retried every minute',
  );
}

/** Repeats the start of the current run if it has failed. */
export function retryStart(ctx: QueueContext, options: RunQueueOptions): void {
  const { current } = ctx.state;
  ctx.forget('retry');
  if (current?.startError !== undefined) startJob(ctx, current.job, options);
}

/** Handles `notStarted`. A job that was cancelled meanwhile is discarded. */
export function handleFailedStart(ctx: QueueContext, { to, failure }: Undelivered<unknown>): void {
  if (ctx.state.current?.job.runId !== to) return;
  if (ctx.state.current.isCancelled === true) ctx.state.current = undefined;
  else recordStartError(ctx, failure.message);
}

/** Cancels the current run if it has this id. The run stays current until it has undone its steps. */
export function cancelCurrent(ctx: QueueContext, runId: string, { workflow }: RunQueueOptions): void {
  const { current } = ctx.state;
  if (current?.job.runId !== runId) return;
  current.isCancelled = true;
  if (current.startError === undefined) ctx.outbox(workflow, runId).cancel('cancelled in its queue');
  else ctx.state.current = undefined;
}
