// Handles the starts, cancellations, messages and replies that reach a workflow run through an outbox. The write that stores
// a request in the run also removes it from the queue, so it takes effect exactly once. If a request changes
// nothing, the cluster removes it after the handler returns.

import { isActorError } from '@actor/core';
import type { QueuedReply, TakenMessage } from '@actor/core/internal';
import { convertErrorToRefusal, type StartRequest } from '../handle/messages.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import { hasRoomForReply, withoutValue } from '../history/calls.ts';
import { mayEndWithoutCode } from '../replay/recorded-undo.ts';
import { hasEnded } from '../history/history.ts';
import { toEndListener } from '../runs/end-notification.ts';
import { applyWaitingCancel, type QueuedStartState } from './queued-starts.ts';
import { handleSendRequest, hasRoomFor, replyLater, type ReplyLater, serializePayload } from './requests.ts';
import type { Runner } from '../runs/runner.ts';
import { start } from './start.ts';

/** Starts the run as a new call of `start()` would, and resolves once the start is stored. */
export async function handleQueuedStart(
  runner: Runner,
  input: Pick<StartRequest, 'input' | 'isChecked'>,
  message: TakenMessage,
  entity: QueuedStartState,
): Promise<void> {
  const { journal, host } = runner;
  // Give the start a unique deduplication key. Without one, it would be ignored as a retry if a run with the
  // same id and input was deleted recently.
  const key = host.node.createUniqueToken();
  const { subject, label } = message.startOptions ?? {};
  const reply = start(runner, {
    ...input,
    subject,
    label,
    key,
    retryMs: 0,
    parent: toEndListener(message, key),
  });
  if (journal.history.starts?.current?.key === key) {
    message.consumeWithNextWrite();
    applyWaitingCancel(runner, entity);
  }
  await reply;
}

/**
 * Cancels the run with `cancel`. Unlike a direct request, it doesn't wait for a queued start. Its sender's earlier start
 * has already arrived, and a later one must not be cancelled.
 */
export function handleQueuedCancel(
  { journal }: Runner,
  message: TakenMessage,
  cancel: () => unknown,
): unknown {
  const { summary, cancellation, batch } = journal.history;
  if (summary.state === 'new') return undefined;
  const reply = cancel();
  // A batch stashes the request. Repeating it there is harmless.
  if (batch === undefined && journal.history.cancellation !== cancellation) message.consumeWithNextWrite();
  return reply;
}

/**
 * Stores a tell. Its sender can't know whether the run has just ended, so a tell that comes too late is unread, as it would
 * have been a moment earlier. Only a sender with `onFailure` is told instead.
 */
export async function handleQueuedTell(
  runner: Runner,
  name: string,
  payload: unknown,
  queued: TakenMessage,
): Promise<void> {
  try {
    await handleSendRequest(runner, { name, payload, sentMs: queued.sentMs }, queued);
  } catch (error) {
    const { history } = runner.journal;
    const isLate = error instanceof WorkflowError && error.code === 'WORKFLOW_ENDED';
    if (!isLate || queued.hasOnFailure || history.schedule !== undefined) throw error;
    const value = serializePayload(runner, name, payload, true);
    if (hasEnded(history.summary) && hasRoomFor(history, name, value)) {
      const message = { name, key: runner.host.node.createUniqueToken(), value, atMs: runner.nowMs };
      queued.consumeWithNextWrite();
      runner.submit({ is: 'message', message, isKeyed: false });
    } else
      runner.log.warn(
        { message: name },
        'dropped an unread message of a run that is over, and full or deleted',
      );
    await runner.flush({ isShared: true });
  }
}

/**
 * Stores the reply to a call. A reply that the run doesn't await is dropped. If the run has no room for it, the reply
 * stays in its queue until the workflow function has taken earlier ones.
 */
export function handleCallReply(
  runner: Runner,
  reply: QueuedReply,
  message: TakenMessage,
): Promise<void> | ReplyLater {
  message.requireUnconsumed();
  const { history } = runner.journal;
  const isFull = !hasRoomForReply(history);
  if (isFull && !mayEndWithoutCode(history)) {
    runner.journal.hasStashedReply = true;
    return replyLater;
  }
  // A cancelled run without an `undo` has no use for the value, and its function may never take a reply again.
  const change = runner.journal.acceptReply(isFull ? withoutValue(reply) : reply);
  if (change !== undefined) {
    runner.submit(change);
    message.consumeWithNextWrite();
  }
  return runner.flush({ isShared: true });
}

/**
 * Runs the handler of a queued message. An error about the request becomes a refusal, which fails the message at once.
 * After any other error, the message is delivered again.
 */
export async function runQueuedRequest(runner: Runner, request: () => unknown): Promise<unknown> {
  // While the store is not accepting writes, the message stays in its queue instead of adding to the unstored changes.
  if (runner.writeStall.isStalled) await runner.writeStall.rejectIfStalled(runner.flush());
  try {
    return await request();
  } catch (error) {
    // A refused message is never retried. So first store the history that led to the refusal, which a crash
    // could otherwise undo.
    await runner.flush();
    if (isActorError(error, 'ACTOR_MAILBOX_FULL')) throw error;
    throw convertErrorToRefusal(runner.host.workflow.protocol.name, error);
  }
}
