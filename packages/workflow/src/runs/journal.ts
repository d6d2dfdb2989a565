// The history of a loaded run, which is ahead of its store by the changes that wait for the next write. All changes of a turn go in one write,
// with the times to wake and delete the run. So a step costs one write, and a job two.

import {
  type ActorError,
  type HandlerContext,
  isActorError,
  message,
  type Messages,
  type SavedReminder,
  storeFailureOf,
  type WakeOptions,
} from '@actor/core';
import { pause } from '@actor/core/plugin';
import { apply, type Change, copyOf, type History, seatsMax } from '../history/history.ts';
import { withoutPagedValues } from '../history/paged.ts';
import { Replies } from './replies.ts';
import type { Host } from './site.ts';

export type RunContext = HandlerContext<Messages, History, unknown>;

/** A history of up to so many bytes is written whole: that costs a store less than an event beside it. */
const wholeMaxBytes = 2_000;
const retryMs = 1_000;
/** After so many attempts the store is not just restarting: the run logs a warning, and tries less often. */
const quickAttemptsMax = 60;
const slowRetryMs = 10_000;
const finalStates = ['done', 'cancelled', 'stuck', 'scheduled'];

export class Journal {
  readonly history: History;
  readonly replies: Replies = new Replies();
  /** What the store has of it. */
  kept: Readonly<History>;
  readonly #ctx: RunContext;
  readonly #host: Host;
  #changes: Change[] = [];
  #reminders: SavedReminder[] = [];
  #times: Pick<History, 'wakeMs' | 'deleteMs'>;
  #retry: AbortController | undefined;
  #isClosed = false;

  constructor(ctx: RunContext, host: Host) {
    this.#ctx = ctx;
    this.#host = host;
    this.history = copyOf(ctx.state);
    this.kept = this.#times = { ...ctx.state };
  }

  get isAhead(): boolean {
    return this.#changes.length > 0;
  }

  /** The next write keeps something that a caller may wait for. */
  get hasAnswers(): boolean {
    return this.#changes.some(
      (one) => one.is === 'answer' || (one.is === 'summary' && finalStates.includes(one.summary.state)),
    );
  }

  change(change: Change): void {
    apply(this.history, change);
    this.#changes.push(change);
    if (change.is === 'answer') this.replies.add(change.receipt, this.#host.site.nowMs);
  }

  /** Goes with the next write. */
  remind(reminder: SavedReminder): void {
    this.#reminders.push(reminder);
  }

  /** The reminder of the run has come, and is set no more. */
  woke(): void {
    this.#times = { deleteMs: this.#times.deleteMs, wakeMs: NaN };
    this.change({ is: 'times', deleteMs: this.history.deleteMs });
    this.change({ is: 'woke' });
  }

  /**
   * Writes the pending changes; calls must not overlap. If it rejects, the journal is unusable, and each step whose outcome is not stored runs
   * again. To avoid that, it retries a refused write while there is such a step, until the write succeeds or the entity has ended.
   * @param onStalled - called after each refusal that may not pass by itself
   */
  async write(isStepRunning: () => boolean, onStalled: (error: ActorError) => void): Promise<void> {
    const ctx = this.#ctx;
    const { history } = this;
    const changes = this.#changes;
    const options = this.#wakeOptions();
    const isWhole = isShort(history) || fillsBatch(changes) || changes.some(isWholeOnly);
    const kept = isWhole ? (ctx.state = withoutPagedValues(copyOf(history))) : { ...history };
    this.#changes = [];
    this.#reminders = [];
    this.#times = kept;
    for (let writes = 1; ; writes += 1) {
      try {
        await (isWhole ? ctx.save(options) : ctx.record(changes, options));
        this.kept = kept;
        return;
      } catch (error) {
        const wouldRepeatStep = changes.some(isCostly) || this.#changes.some(isCostly) || isStepRunning();
        if (!wouldRepeatStep || this.#isClosed) throw error;
        if (!isActorError(error) || !error.retryable || error.outcome !== 'none') throw error;
        const isSlow = writes >= quickAttemptsMax;
        // No operator can make room for a value that is too large by itself.
        const failure = error.details['isValueTooLarge'] === true ? undefined : storeFailureOf(error);
        if ((isSlow || ctx.stopping.aborted) && failure === undefined) throw error;
        if (writes === quickAttemptsMax)
          ctx.log.warn({ err: error }, 'the outcome of a step can’t be stored; the run keeps retrying');
        if (isSlow || ctx.stopping.aborted || error.code === 'ACTOR_STORAGE_FULL') onStalled(error);
        this.#retry = new AbortController();
        await pause(this.#host.site.runtime, isSlow ? slowRetryMs : retryMs, this.#retry.signal);
        if (this.#isClosed) throw error;
      }
    }
  }

  /** Ends the retries of a refused write. */
  close(): void {
    this.#isClosed = true;
    this.#retry?.abort();
  }

  #wakeOptions(): WakeOptions {
    const { wakeMs, deleteMs } = this.history;
    const remind = this.#reminders;
    if (wakeMs !== this.#times.wakeMs) {
      // Not `at`: this one comes sooner when the clock turns out to have been ahead.
      const afterMs = Math.max(0, (wakeMs ?? 0) - this.#host.site.runtime.wallMs());
      const name = 'wake';
      remind.push(
        wakeMs === undefined
          ? { name, time: null }
          : { name, time: { afterMs }, message: message('workflow-wake', wakeMs) },
      );
    }
    return {
      remind: remind.length > 0 ? remind : undefined,
      deleteAt: deleteMs === this.#times.deleteMs ? undefined : (deleteMs ?? null),
    };
  }
}

/** Release 7561df54 would apply these events differently. A page also only frees room once the state is rewritten. */
const isWholeOnly = (change: Change): boolean =>
  change.is === 'retry' ||
  change.is === 'reset' ||
  change.is === 'page' ||
  (change.is === 'entry' && 'isPaged' in change.entry);

/** Without it, a step would run again. */
const isCostly = (change: Change): boolean =>
  change.is === 'seat' ||
  change.is === 'first-step' ||
  (change.is === 'wait' && change.wait.fault !== undefined) ||
  (change.is === 'entry' && change.entry.tookMs !== undefined);

/** These too cost less with the whole history than as an event. The first event after a whole write makes the entity copy its state twice. */
const fillsBatch = (changes: readonly Change[]): boolean =>
  changes.some(({ is }) => is === 'batch' || is === 'first-step') ||
  changes.filter(({ is }) => is === 'seat').length >= seatsMax / 4;

const isShort = ({ bytes, inbox, receipts }: History): boolean =>
  inbox.length === 0 &&
  receipts.every(({ answer }) => answer === undefined) &&
  bytes + receipts.length * 50 <= wholeMaxBytes;
