// The rules of a run that is not strict. Its function sees every failure, and `retry()` rewinds the history
// to that failure. The history doesn't say what a later step means after that, so the files in this folder
// guess, from call stacks and source text. Released workflows depend on these guesses. Don't add any.

import { createRetryMarker, isMarker } from '../history/keys.ts';
import { applyLateMessageChanges } from '../history/late-messages.ts';
import type { Replay, Step } from '../history/replay.ts';
import { buildRetryPositionFields } from '../history/retry.ts';
import { RunApi, type RunApiOptions } from '../history/run-api.ts';
import type { RunRules } from '../history/run-rules.ts';
import type { SchedulerOptions, StuckReason } from '../history/scheduler-types.ts';
import { CallObserver } from './call-observer.ts';
import { DetachedBranches } from './detached-branches.ts';
import { findNewerVersion, hasStepStarted } from './newer-version.ts';
import { RetriedPaths } from './retried-paths.ts';

export class LegacyRules implements RunRules {
  readonly runApi: RunApi;
  readonly replays: Replay[];
  readonly #options: SchedulerOptions;
  readonly #replay: Replay;
  readonly #retriedPaths: RetriedPaths;
  readonly #detachedBranches: DetachedBranches | undefined;
  #hasCheckedRetryMarker = false;
  #hasCheckedForNewerHistory = false;

  constructor(options: SchedulerOptions, apiOptions: RunApiOptions) {
    const { history, workflow, changed } = options;
    const { replay } = apiOptions;
    this.#options = options;
    this.#replay = replay;
    if (workflow.protocol.methods.size > 1) this.#detachedBranches = new DetachedBranches(replay);
    this.#retriedPaths = new RetriedPaths(history, apiOptions, changed);
    const observer = new CallObserver(replay, this.#retriedPaths.readVersion, this.#detachedBranches);
    this.runApi = RunApi.start(apiOptions, observer);
    this.replays = [...this.#retriedPaths.replays, replay];
  }

  beginTransition(): undefined {
    this.#detachedBranches?.finishOutcomeDelivery();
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
    const origin = this.runApi.findFailedEntryIndex(error);
    const retryFrom = Math.min(origin ?? Infinity, this.#replay.askedAt);
    const failed = entries.find(({ is }, at) => at >= retryFrom && is === 'failed');
    return {
      error,
      step: (entries[origin ?? -1] ?? failed)?.name,
      ...buildRetryPositionFields(entries, retryFrom),
    };
  }

  chooseDowngradeVersion(): number | undefined {
    const { continuedByVersion = Infinity } = this.#options.history;
    return continuedByVersion < this.#options.workflow.version ? continuedByVersion : undefined;
  }

  findRecordedStep(id: string): Step | undefined {
    return this.#retriedPaths.recordedStep(id);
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
