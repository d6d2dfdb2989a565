// Reports that a run has ended to its parent, or that it is stuck to the application's `onStuck` callback.
//
// An entity that has started a run with `onEnd` is stored as its parent, under a name that no workflow can have. The write
// that ends the run also queues that message and removes the entity's address, so the message is sent exactly once.

import type { RunEnded } from '@actor/core';
import { stageQueuedMessage, type TakenMessage } from '@actor/core/internal';
import {
  childOutcomeMessageName,
  hasEnded,
  messageOriginOf,
  type ParentRunAddress,
} from '../history/history.ts';
import type { ChildOutcome } from '../replay/child-steps.ts';
import type { RunStatus } from '../contract/status.ts';
import { Attempt } from '../steps/attempt.ts';
import { sendTimeoutMs } from '../worker/workflow-node.ts';
import { logFailure } from '../worker/observed-run.ts';
import type { ValueCodec } from '../history/values.ts';
import { abandonChildren, type ParentRun } from './children.ts';
import type { Journal, RunContext } from './journal.ts';
import { buildRunStatus } from './run-status.ts';

interface EndedRun extends ParentRun {
  status(): RunStatus;
}

/** Makes one attempt at a time. After a failure, the run's reminder allows the next one. */
export class EndNotifier {
  readonly #run: EndedRun;
  readonly #onAttemptEnded: () => void;
  #attempt: Attempt | undefined;
  #mayAttempt = true;
  #isClosed = false;

  constructor(run: EndedRun, onAttemptEnded: () => void) {
    this.#run = run;
    this.#onAttemptEnded = onAttemptEnded;
  }

  get isSending(): boolean {
    return this.#attempt !== undefined;
  }

  allowAttempt(): void {
    this.#mayAttempt = true;
  }

  /** Sends the notification, unless an attempt is in flight or the next one has not been allowed yet. */
  async attempt(): Promise<void> {
    if (!this.#mayAttempt || this.#attempt !== undefined) return;
    const run = this.#run;
    const { summary } = run.journal.stored;
    const name = summary.state === 'stuck' ? 'onStuck' : 'reporting the end of the run';
    this.#mayAttempt = false;
    this.#attempt = new Attempt(run.host.node.runtime, { name, timeoutMs: 2 * sendTimeoutMs }, ({ signal }) =>
      sendEndNotification(run, signal),
    );
    const outcome = await this.#attempt.outcome;
    this.#attempt = undefined;
    if (this.#isClosed) return;
    if ('error' in outcome)
      logFailure(run, { err: outcome.error }, `${name} failed and will be retried later`);
    else if (outcome.value !== true && run.journal.history.summary === summary)
      run.journal.applyChange({ is: 'told' });
    this.#onAttemptEnded();
  }

  abandonAttempt(error: unknown): void {
    this.#attempt?.abandon(error);
  }

  /** Abandons the attempt in flight and ignores its outcome. */
  close(error: unknown): void {
    this.#isClosed = true;
    this.abandonAttempt(error);
  }
}

/** Resolves with true if the parent still needs this run, which must then report again: see child-reports.ts. */
async function sendEndNotification(run: EndedRun, signal: AbortSignal): Promise<unknown> {
  const { workflow, onStuck } = run.host;
  const { state, step, error } = run.status();
  if (state === 'stuck' && error !== undefined)
    return void (await onStuck?.({ workflow: workflow.protocol.name, id: run.id, step, error }));
  if (run.journal.stored.summary.abandonsChildren !== true) return reportToParent(run, signal);
  // Report even if a child can't be reached. The parent would otherwise wait for that child too.
  const [abandoned] = await Promise.allSettled([abandonChildren(run, signal)]);
  const isNeeded = await reportToParent(run, signal);
  if (abandoned.status === 'rejected') throw abandoned.reason;
  return isNeeded;
}

async function reportToParent(run: EndedRun, signal: AbortSignal): Promise<unknown> {
  const { node, workflow } = run.host;
  const { state, result, cancelled, error } = run.status();
  const { parent, detachedChildren } = run.journal.stored;
  if (parent === undefined) return undefined;
  // The `onEnd` message could not be queued yet: see `stageEndNotice`.
  if (parent.onEnd !== undefined) return true;
  const payload: ChildOutcome = state === 'done' ? { result } : { cancelled, error };
  const { ask } = node.getRunRef(parent.workflow, parent.id);
  const request = {
    name: childOutcomeMessageName,
    key: parent.key,
    payload,
    ...(state === 'done' &&
      detachedChildren && { withDescendants: { workflow: workflow.protocol.name, id: run.id } }),
  };
  return node.send((options) => ask['workflow-send'](request, options), signal);
}

/** Returns the parent to store for a start from an outbox, or undefined if the start has no `onEnd`. */
export function toEndListener(
  { sender, startOptions }: TakenMessage,
  key: string,
): ParentRunAddress | undefined {
  const name = startOptions?.onEnd;
  if (name === undefined || sender === undefined) return undefined;
  const workflow = 'onEnd, which needs a newer @actor/workflow';
  return { workflow, id: sender.id, key, onEnd: { type: sender.kind, name } };
}

/**
 * Stages the message for the write that starts next, if it is due. Returns true if it did. After a failure, the run's
 * reminder causes another write.
 */
export function stageEndNotice(ctx: RunContext, journal: Journal, values: ValueCodec): boolean {
  const { parent, summary } = journal.history;
  if (parent?.onEnd === undefined || !hasEnded(summary)) return false;
  const id = ctx.entityId ?? '';
  const { type, name } = parent.onEnd;
  try {
    const {
      state,
      result,
      cancelled = '',
      error,
    } = buildRunStatus(journal.history, { values, nowMs: ctx.now() }, undefined);
    const payload: RunEnded =
      state === 'done'
        ? { id, state, result }
        : { id, state: 'cancelled', cancelled, ...(error && { error }) };
    stageQueuedMessage(ctx, { type, id: parent.id }, { name, payload, ...messageOriginOf(journal.history) });
  } catch (error) {
    ctx.log.warn({ err: error }, 'failed to queue the onEnd message of a run; it will be retried later');
    return false;
  }
  journal.applyChange({ is: 'end-notice' });
  return true;
}
