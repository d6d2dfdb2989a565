// Keeps `cancel()` and `delete()` from overtaking a start that was committed to an outbox before they were
// called. Such a request waits until the start has been delivered. A waiting cancellation is stored in the
// same write as the start, so that no step runs.

import { mayHaveQueuedMessage } from '@actor/core/internal';
import { batchPositionOf, isBatchId } from '../handle/batch-ids.ts';
import type { CancelRequest } from '../handle/messages.ts';
import type { RunStatus } from '../contract/status.ts';
import type { RunContext } from '../runs/journal.ts';
import { recheckDelayMs, type RecheckState, retryStashedLater } from './polls.ts';
import { getCancelReason, handleCancelRequest, type ReplyLater } from './requests.ts';
import type { Runner } from '../runs/runner.ts';
import { recentTombstone, statusOfTombstone } from './tombstones.ts';

/** The in-memory state of a cancel request that is stashed until a queued start arrives. */
export interface QueuedStartState extends RecheckState {
  waitingCancel?: { readonly why: string; readonly untilMs: number; isApplied?: boolean } | undefined;
}

type Context = RunContext & { readonly args: QueuedStartState };

/** Resolves with true if the id has no run, and an outbox may hold a start for it. */
export async function mayHaveQueuedStart({ id, journal }: Runner, ctx: RunContext): Promise<boolean> {
  if (journal.history.summary.state !== 'new' || isBatchId(id) || batchPositionOf(id) !== undefined)
    return false;
  return mayHaveQueuedMessage(ctx, 'run');
}

/** Handles an application's cancel request for an id that has no run. */
export async function cancelUnstartedRun(
  runner: Runner,
  ctx: Context,
  request: CancelRequest,
): Promise<RunStatus | ReplyLater> {
  const { args } = ctx;
  const tombstone = args.waitingCancel?.isApplied === true ? recentTombstone(runner) : undefined;
  args.waitingCancel = undefined;
  if (await mayHaveQueuedStart(runner, ctx)) {
    // The stashed request renews this record each time it is handled. Once its caller has given up, the
    // record expires, so that it can't cancel a later start.
    const untilMs = runner.host.node.runtime.monotonicMs() + 2 * recheckDelayMs;
    args.waitingCancel = { why: getCancelReason(request), untilMs };
    return retryStashedLater(ctx);
  }
  // With a short `keepMs`, the run that this request has cancelled may already be deleted.
  return tombstone === undefined
    ? handleCancelRequest(runner, request)
    : statusOfTombstone(runner, tombstone);
}

/** Cancels the run that a queued start has just started, if a cancel request is waiting for that start. */
export function applyWaitingCancel(runner: Runner, { waitingCancel }: QueuedStartState): void {
  if (waitingCancel === undefined || waitingCancel.isApplied === true) return;
  if (waitingCancel.untilMs < runner.host.node.runtime.monotonicMs()) return;
  waitingCancel.isApplied = true;
  runner.cancel(waitingCancel.why, false);
}
