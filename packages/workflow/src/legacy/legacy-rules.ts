// The rules of a run that is not strict. Its function sees every failure, and `retry()` rewinds the history
// to that failure. The history doesn't say what a later step means after that, so the files in this folder
// guess, from call stacks and source text. Released workflows depend on these guesses. Don't add any.

import { isError } from '@actor/core/plugin';
import { createRetryMarker, isMarker } from '../history/keys.ts';
import { applyLateMessageChanges } from '../history/late-messages.ts';
import type { Replay, Step } from '../replay/replay.ts';
import { buildRetryPositionFields } from '../history/retry.ts';
import { RunApi, type RunApiOptions } from '../replay/run-api.ts';
import type { RunRules } from '../replay/run-rules.ts';
import type { SchedulerOptions, StuckReason } from '../replay/scheduler-types.ts';
import { CallObserver } from './call-observer.ts';
import { DetachedBranches } from './detached-branches.ts';
import { findNewerVersion, hasStepStarted } from './newer-version.ts';
import { replayOriginalVersions } from './original-versions.ts';
import { RetriedPaths } from './retried-paths.ts';

export class LegacyRules implements RunRules {
  readonly runApi: RunApi;
  readonly replays: Replay[];
  readonly #options: SchedulerOptions;
  readonly #apiOptions: RunApiOptions;
  readonly #replay: Replay;
  readonly #retriedPaths: RetriedPaths;
  readonly #detachedBranches: DetachedBranches | undefined;
  #findStepOfOriginalVersion: ((id: string) => Step | undefined) | undefined;
  #hasSeenCancellation = false;
  #hasCheckedRetryMarker = false;
  #hasCheckedForNewerHistory = false;

  constructor(options: SchedulerOptions, apiOptions: RunApiOptions) {
    const { workflow } = options;
    const { replay } = apiOptions;
    this.#options = options;
    this.#apiOptions = apiOptions;
    this.#replay = replay;
    if (workflow.protocol.methods.size > 1) this.#detachedBranches = new DetachedBranches(replay);
    this.#retriedPaths = new RetriedPaths(options, apiOptions);
    const observer = new CallObserver(replay, this.#retriedPaths.readVersion, this.#detachedBranches);
    this.runApi = RunApi.start(apiOptions, observer);
    this.replays = [...this.#retriedPaths.replays, replay];
  }

  beginTransition(): undefined {
    this.#detachedBranches?.finishOutcomeDelivery();
    if (this.#hasSeenCancellation || this.#options.history.cancellation === undefined) return;
    this.#hasSeenCancellation = true;
    const original = replayOriginalVersions(this.#options, this.#apiOptions);
    if (original !== undefined) this.replays.unshift(original.replay);
    this.#findStepOfOriginalVersion = original?.findStep;
  }

  recordNotes(): boolean {
    if (this.#recordRetryMarker()) return true;
    const { history, change } = this.#options;
    const changes = this.#detachedBranches?.takeMessageLatenessChanges();
    const messages = changes && applyLateMessageChanges(history.lateMessages ?? [], changes);
    if (messages !== undefined) change({ is: 'late', messages });
    return false;
  }

  findConflict(): StuckReason | undefined {
    const { history, workflow } = this.#options;
    if (history.cancellation !== undefined) return this.#findFailedUndo();
    const { end } = this.#replay;
    return (
      this.#retriedPaths.findConflict() ??
      findNewerVersion(history, this.#replay, workflow.version) ??
      (end !== undefined && end.is !== 'threw' ? this.#retriedPaths.findSkippedStep() : undefined)
    );
  }

  /**
   * Before this code starts a step of its own, records whether newer code has written to the history. Code that is new
   * enough removes that record, because it has matched the history.
   */
  beforeNewWork(): void {
    const { history, workflow, change } = this.#options;
    if (this.#hasCheckedForNewerHistory || history.entries.length === 0) return;
    if ([...this.#replay.pendingSteps.values()].every((step) => hasStepStarted(history, step))) return;
    this.#hasCheckedForNewerHistory = true;
    // Without start records, a step that only the newer code requests may have run.
    const isOlder = history.untracked === undefined && this.#replay.recordedVersion > workflow.version;
    const version = isOlder ? workflow.version : undefined;
    if (version !== history.continuedByVersion) change({ is: 'continued', version });
  }

  describeThrow(error: unknown): StuckReason {
    const { entries } = this.#options.history;
    const { askedAt } = this.#replay;
    const origins = findFailedEntryIndexes(error, this.runApi);
    const retryFrom = Math.min(...origins, askedAt);
    const failures = [...entries.keys()].filter((at) => at >= retryFrom && entries[at]?.is === 'failed');
    // A failure that the function has not thrown is handled if it led to another request, or if the function has
    // listed the failures that it could not handle.
    const causes = new Set([...this.#replay.steps.values()].map(({ cause }) => cause?.settledAt));
    const isHandled = (at: number): boolean =>
      error instanceof AggregateError ? at < askedAt : causes.has(at);
    const handledFailures = failures.filter((at) => !origins.includes(at) && isHandled(at));
    return {
      error,
      step: entries[Math.min(...(origins.length > 0 ? origins : failures))]?.name,
      ...buildRetryPositionFields(entries, retryFrom),
      ...(handledFailures.length > 0 && { handledFailures }),
      ...(origins.length > 0 &&
        origins.every((at) => entries[at]?.position !== undefined) && { continuesRetry: true }),
    };
  }

  chooseDowngradeVersion(): number | undefined {
    const { continuedByVersion = Infinity } = this.#options.history;
    return continuedByVersion < this.#options.workflow.version ? continuedByVersion : undefined;
  }

  findRecordedStep(id: string): Step | undefined {
    return this.#findStepOfOriginalVersion?.(id) ?? this.#retriedPaths.recordedStep(id);
  }

  #findFailedUndo(): StuckReason | undefined {
    const { history, services } = this.#options;
    const last = history.entries.at(-1);
    if (last?.kind !== 'undo' || last.is !== 'failed') return undefined;
    const retryFrom = history.entries.length - 1;
    return { error: services.values.readError(last.value), step: last.name, retryFrom };
  }

  /**
   * If the run executed more steps after its failure and was then retried, adds a history entry that keeps an
   * older release of this package from continuing the run. Returns true if it added the entry.
   */
  #recordRetryMarker(): boolean {
    const { history, round, change } = this.#options;
    if (this.#hasCheckedRetryMarker || history.cancellation !== undefined) return false;
    this.#hasCheckedRetryMarker = true;
    if (!this.#retriedPaths.hasStepAfterFailure || history.entries.some(isMarker)) return false;
    change({ is: 'entry', entry: createRetryMarker(this.#replay.lastDeliveredEntryAtMs ?? round.beganMs) });
    return this.#replay.deliverNext();
  }
}

/** Returns the entry indexes of the failed steps that caused an error, following the error's `cause` chain. */
function findFailedEntryIndexes(error: unknown, runApi: RunApi, depth = 4): readonly number[] {
  const own = runApi.entryIndexOf(error);
  if (own !== undefined) return [own];
  try {
    if (depth === 0 || !isError(error)) return [];
    const causes: unknown[] = [error.cause, ...(error instanceof AggregateError ? (error.errors as []) : [])];
    return causes.flatMap((cause) => findFailedEntryIndexes(cause, runApi, depth - 1));
  } catch {
    // The error's `cause` is a getter that throws.
    return [];
  }
}
