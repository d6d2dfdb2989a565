// Keeps a step from getting the result of a different step after `retry()`.
//
// A path is the sequence of steps that one execution of the workflow function requested. After a retry, the
// function may take a different path than it took after the failure. A step is identified only by its name
// and by how often that name was used before. So a step on the new path could get the result or idempotency
// key of a different step on the old path, such as one from the next iteration of a loop.
//
// To detect that, and to find the `undo` of steps that the new path skips, each old path is replayed
// alongside the current one. These replays run no steps.

import { WorkflowError } from '../contract/workflow-error.ts';
import { CallObserver, originOf } from './call-observer.ts';
import { areDifferentCalls, isEarlierInSource } from './call-sites.ts';
import { isStepInFinallyBlock } from './finally-blocks.ts';
import type { History } from '../history/history.ts';
import { Replay, type Step } from '../replay/replay.ts';
import { allEntriesInOrder, entriesOfPath, type RetriedPath } from '../history/retry.ts';
import { RunApi, type RunApiOptions } from '../replay/run-api.ts';
import type { SchedulerOptions, StuckReason } from '../replay/scheduler-types.ts';
import {
  describeStep,
  hasSideEffects,
  stepIdOf,
  type StepIdentity,
  parseStepId,
} from '../history/step-id.ts';
import { type VersionReader, VersionReads } from './version-reads.ts';

interface ReplayedPath {
  readonly replay: Replay;
  readonly runApi: RunApi;
  /** The ids of the steps that started or finished in this failed execution of the workflow function. */
  readonly recorded: ReadonlySet<string>;
  /** The ids of the steps that failed in this execution of the workflow function and were then retried. */
  readonly failed: ReadonlySet<string>;
  readonly failedAt: number;
}

export const noOpRunCallbacks: Pick<RunApiOptions, 'answer' | 'onProgress' | 'onUnhandled'> = {
  answer() {},
  onProgress() {},
  onUnhandled() {},
};

export class RetriedPaths {
  /**
   * The function that supplies `run.version` to the current execution of the workflow function. Undefined
   * unless the history stores an earlier execution that failed and was retried.
   */
  readonly readVersion: VersionReader | undefined;
  readonly #history: History;
  readonly #options: SchedulerOptions;
  readonly #currentReplay: Replay;
  readonly #paths: readonly ReplayedPath[];
  readonly #checkedStepIds = new Set<string>();

  /**
   * Starts a replay of each earlier execution of the workflow function that failed and was retried.
   * @param apiOptions - The options of the current execution, from which those of the replays are derived.
   */
  constructor(options: SchedulerOptions, apiOptions: RunApiOptions) {
    const { history, workflow, bounds, changed } = options;
    this.#options = options;
    this.#history = history;
    this.#currentReplay = apiOptions.replay;
    const log = history.paths === undefined ? [] : allEntriesInOrder(history);
    const reads = history.paths && new VersionReads();
    this.readVersion = reads?.createVersionReader(() => false);
    const start = (path: RetriedPath): ReplayedPath => {
      const entries = entriesOfPath(path, log);
      const started = Object.entries(path.started);
      const waits = Object.fromEntries(started.map(([id, one]) => [id, { tries: 0, start: one }]));
      const replay = new Replay({ entries, waits, spares: [] }, workflow.version, bounds, changed);
      const readVersion = reads?.createVersionReader(() => replay.isVersionRecorded);
      const runApi = RunApi.start(
        { ...apiOptions, ...noOpRunCallbacks, replay },
        new CallObserver(replay, readVersion),
      );
      const recorded = new Set([...entries.map(stepIdOf), ...Object.keys(waits)]);
      const failures = entries.filter((entry) => history.failures?.includes(entry));
      const failedAt = entries.findIndex((entry) => entry === failures[0]);
      return { replay, runApi, recorded, failed: new Set(failures.map(stepIdOf)), failedAt };
    };
    this.#paths = history.paths?.map(start) ?? [];
  }

  get replays(): readonly Replay[] {
    return this.#paths.map(({ replay }) => replay);
  }

  /**
   * True if the workflow function ran a step after a failure and before `retry()`, such as in a `catch`
   * block. The value is only valid once the failed executions have been fully replayed.
   */
  get hasStepAfterFailure(): boolean {
    return this.#paths.some(({ replay, recorded, failedAt }) =>
      [...replay.steps.values()].some(
        (one) => one.askedAt > failedAt && hasSideEffects(one) && recorded.has(one.id),
      ),
    );
  }

  /**
   * Returns the workflow function's request for the recorded step with this id, such as for finding its
   * `undo`. It looks first in the replays of the executions that failed before `retry()`, and then in the
   * current execution. Returns undefined if none of them requests the step.
   */
  recordedStep(id: string): Step | undefined {
    const current = this.#currentReplay.steps.get(id);
    return (
      this.#stepOnRetriedPath(id) ?? (current && this.#isOutOfRecordedOrder(current) ? undefined : current)
    );
  }

  /**
   * Returns a conflict if the workflow function has requested a step that can't be distinguished from a
   * different, recorded step.
   */
  findConflict(): StuckReason | undefined {
    if (this.#history.retried === undefined) return undefined;
    for (const step of this.#currentReplay.pendingSteps.values()) {
      if (this.#checkedStepIds.has(step.id) || this.#history.waits[step.id]?.start?.askedAt !== undefined)
        continue;
      const other = this.#findSameStepOfOtherVersion(step);
      if (other !== undefined) {
        const why = `After the retry, ${describeStep(step)} could repeat ${describeStep(other)}, which ran before the retry with a different run.version. Check its effect, then cancel the run, with or without undo.`;
        return { step: step.name, error: new WorkflowError('WORKFLOW_CHANGED', why) };
      }
      if (!this.#mayDifferFromRecordedStep(step) && !this.#mayBelongToOtherLoopIteration(step))
        this.#accept(step);
      else {
        const why = `After the retry, ${describeStep(step)} could get the result or key of a different step with the same name, such as one from a later iteration of a loop. Give the steps of a loop unique names, such as one per item. Cancel this run to undo its steps.`;
        return { step: step.name, error: new WorkflowError('WORKFLOW_CHANGED', why) };
      }
    }
    return undefined;
  }

  /**
   * Returns a conflict if a step ran or a message was consumed before `retry()`, and the workflow function
   * has not requested it again since.
   */
  findSkippedStep(): StuckReason | undefined {
    const { retried, spares, waits } = this.#history;
    if (retried === undefined) return undefined;
    const recorded: StepIdentity[] = [
      ...spares.filter((spare) => hasSideEffects(spare) || spare.message !== undefined),
      ...Object.entries(waits).flatMap(([id, { start }]) => (start === undefined ? [] : parseStepId(id))),
    ];
    const step = recorded.find((one) => !this.#currentReplay.steps.has(stepIdOf(one)));
    if (step === undefined) return undefined;
    const why = `The run can't finish: ${describeStep(step)} ran after the failure, but the function skipped it after the retry. Check its effect, then cancel the run, with or without undo.`;
    return { step: step.name, error: new WorkflowError('WORKFLOW_CHANGED', why) };
  }

  #accept(step: Step): void {
    this.#checkedStepIds.add(step.id);
    if (!hasSideEffects(step) || !this.#history.spares.some((spare) => stepIdOf(spare) === step.id)) return;
    const path = this.#findPathContainingStep(step.id);
    const recorded = path?.replay.steps.get(step.id);
    if (path !== undefined && recorded !== undefined && this.#followsFailure(recorded, path))
      this.#options.onReuse(step.name);
  }

  /**
   * Returns a recorded step that a new step may repeat under another name, because the same line of code has read a
   * different `run.version` for the two. That can happen in a loop, where a retry shifts the reads to other iterations.
   */
  #findSameStepOfOtherVersion(step: Step): Step | undefined {
    const read = originOf(step)?.versionRead;
    if (read === undefined || !hasSideEffects(step) || this.#findPathContainingStep(step.id) !== undefined)
      return undefined;
    const isSkipped = (one: Step): boolean => hasSideEffects(one) && !this.#currentReplay.steps.has(one.id);
    const hasOtherVersion = (one: Step): boolean => {
      const other = originOf(one)?.versionRead;
      return (
        other !== undefined && other.version !== read.version && !areDifferentCalls(other.sites, read.sites)
      );
    };
    return this.#paths
      .flatMap(({ replay, recorded }) => [...replay.steps.values()].filter(({ id }) => recorded.has(id)))
      .find((one) => isSkipped(one) && hasOtherVersion(one));
  }

  #stepOnRetriedPath(id: string): Step | undefined {
    return this.#findPathContainingStep(id)?.replay.steps.get(id);
  }

  /**
   * Returns true if a step that is requested after `retry()` may be confused with a different step that was
   * recorded before the retry. Two steps with the same id count as the same step only if they come from the
   * same line of code and follow the same earlier step.
   */
  #mayDifferFromRecordedStep(step: Step): boolean {
    const recorded = this.#stepOnRetriedPath(step.id);
    if (recorded === undefined)
      return (
        this.#isOutOfRecordedOrder(step) ||
        this.#paths.some(
          (path) => this.#mayRepeatRecordedStep(step, path) || this.#replacesRecordedStep(step, path),
        )
      );
    if (recorded.cause === undefined) return false;
    if (!mayShareSourceLine(recorded, step)) return true;
    const { settledAt = Infinity } = this.#currentReplay.steps.get(recorded.cause.id) ?? {};
    if (settledAt >= step.askedAt) return true;
    return this.#hasAmbiguousOccurrenceNumber(step);
  }

  /**
   * Returns true if reusing this step's recorded result after `retry()` might give it to the wrong iteration
   * of a loop. For example, the first iteration fails before its "pay" step, and the second iteration runs
   * "pay". After the retry, the first iteration would get that result.
   *
   * Reuse is known to be safe if the step is in the `finally` block around the failed step, or if its name
   * identifies the loop item, as in "pay bob".
   */
  #mayBelongToOtherLoopIteration(step: Step): boolean {
    const path = this.#findPathContainingStep(step.id);
    const recorded = path?.replay.steps.get(step.id);
    if (path === undefined || recorded === undefined || !hasSideEffects(step)) return false;
    if (!this.#followsFailure(recorded, path)) return false;
    const failed = [...path.replay.steps.values()].findLast(
      ({ id, settledAt = Infinity }) => path.failed.has(id) && settledAt < recorded.askedAt,
    );
    if (failed === undefined) return true;
    if (this.#belongsToLaterLoopItem(recorded, failed)) return false;
    const calls = { step: stackOf(recorded), failed: stackOf(failed) };
    return !isStepInFinallyBlock(calls, this.#options.workflow);
  }

  /**
   * Returns true if the step appears to be named after its loop item, as in "pay bob", and to belong to a
   * later iteration than the failed step. That is assumed if this is the first use of the name, and the same
   * line of code has also requested a step with another name, such as "pay ann".
   */
  #belongsToLaterLoopItem(step: Step, failed: Step): boolean {
    if (step.nth !== undefined || !hasSideEffects(step)) return false;
    const isEarlier = isEarlierInSource(stackOf(step), stackOf(failed));
    return [...this.#currentReplay.steps.values()].some(
      (one) =>
        one.kind === step.kind &&
        one.name !== step.name &&
        (isEarlier || one.askedAt >= failed.askedAt) &&
        mayShareSourceLine(one, step),
    );
  }

  /**
   * Returns true if the step ran after a failure and its name is used more than once. Steps with the same
   * name are only told apart by counting them. If a failed loop iteration skipped its "pay" step, the second
   * "pay" may belong to the third item before `retry()`, and to the second item afterwards.
   */
  #hasAmbiguousOccurrenceNumber(step: Step): boolean {
    const path = this.#findPathContainingStep(step.id);
    const recorded = path?.replay.steps.get(step.id);
    if (path === undefined || recorded === undefined || step.kind === 'sleep') return false;
    if (!this.#followsFailure(recorded, path)) return false;
    return (
      stepsWithSameName(step, path).some(({ nth }) => nth !== undefined) && !isLikelyCleanupStep(step, path)
    );
  }

  /**
   * Returns true if the workflow function requested the recorded step in reaction to a failed step, for
   * example in a `catch` block or in the next iteration of a loop. Returns false for a step in an independent
   * parallel branch.
   *
   * The method walks back through the steps that led to the recorded step, and looks for the failed one. It
   * also returns true if one of these steps has a different predecessor after `retry()`, because the failure
   * must then have affected that step.
   */
  #followsFailure(recorded: Step, { failed, failedAt }: ReplayedPath): boolean {
    for (let step = recorded; step.cause !== undefined && step.askedAt > failedAt; step = step.cause) {
      const { cause = step.cause } = this.#currentReplay.steps.get(step.id) ?? {};
      if (failed.has(step.cause.id) || cause.id !== step.cause.id) return true;
    }
    return false;
  }

  #findPathContainingStep(id: string): ReplayedPath | undefined {
    return this.#paths.find(({ recorded }) => recorded.has(id));
  }

  /**
   * Returns true if a step that looks new after `retry()` may really be a step that has already run.
   *
   * For example, a loop fails for ann before its "pay" step, and then pays bob. That is the first use of the
   * name "pay". After the retry, bob's payment is the second use, so it gets a new idempotency key and would
   * run again.
   */
  #mayRepeatRecordedStep(step: Step, path: ReplayedPath): boolean {
    if (step.nth === undefined || !hasSideEffects(step)) return false;
    const use = stepsWithSameName(step, path).find((one) => this.#followsFailure(one, path));
    if (use === undefined) return false;
    // A repeated name is harmless for a cleanup step in a `finally` block inside a loop, because each
    // iteration runs its own cleanup. Accept that explanation only if the requested step follows a step that
    // is new since the retry, which suggests that a new iteration has begun.
    if (!isLikelyCleanupStep(step, path) || path.recorded.has(step.cause?.id ?? '')) return true;
    return mayShareSourceLine(use, step) && !hasLoopStartedNewIteration(this.#currentReplay, use, path);
  }

  /**
   * Returns true if a new step appears after `retry()` exactly where a different step ran before the retry.
   * That means that both come from the same line of code and follow the same step, but have different ids.
   * They then probably belong to different iterations of a loop.
   */
  #replacesRecordedStep(step: Step, path: ReplayedPath): boolean {
    const cause = path.replay.steps.get(step.cause?.id ?? '');
    if (cause === undefined || !hasSideEffects(cause) || !this.#followsFailure(cause, path)) return false;
    return [...path.replay.steps.values()].some(
      (one) =>
        one.cause === cause &&
        path.recorded.has(one.id) &&
        !this.#currentReplay.steps.has(one.id) &&
        mayShareSourceLine(one, step),
    );
  }

  /**
   * Returns true if the workflow function requests this step in a different order than before `retry()`. This
   * check is for runs that an older release of this package has retried. That release doesn't store the
   * failed execution for replay, so the order of the reusable entries (`spares`) is the only evidence.
   */
  #isOutOfRecordedOrder(step: Step): boolean {
    const { spares, entries, retried = [] } = this.#history;
    const at = spares.findIndex((spare) => stepIdOf(spare) === step.id);
    if (at <= 0 || spares.slice(0, at).every((spare) => this.#currentReplay.steps.has(stepIdOf(spare))))
      return false;
    return entries.slice(0, step.askedAt).some(({ name }) => retried.includes(name));
  }
}

const stackOf = (step: Step): readonly NodeJS.CallSite[] => originOf(step)?.calledFrom ?? [];

const mayShareSourceLine = (one: Step, other: Step): boolean =>
  !areDifferentCalls(stackOf(one), stackOf(other));

/**
 * Returns true if a loop has begun a new iteration since the given cleanup step finished. The evidence is
 * that the line of code which requested the failed step has requested another step since then.
 */
function hasLoopStartedNewIteration({ steps }: Replay, cleanup: Step, path: ReplayedPath): boolean {
  const failed = [...path.replay.steps.values()].find(({ settledAt }) => settledAt === path.failedAt);
  if (failed === undefined) return false;
  const { settledAt = Infinity } = steps.get(cleanup.id) ?? {};
  return [...steps.values()].some((one) => one.askedAt > settledAt && mayShareSourceLine(failed, one));
}

/**
 * Returns all steps with this kind and name that were recorded in one failed execution of the workflow
 * function.
 */
const stepsWithSameName = (
  { kind, name }: StepIdentity,
  { replay, recorded }: ReplayedPath,
): readonly Step[] =>
  [...replay.steps.values()].filter((one) => one.kind === kind && one.name === name && recorded.has(one.id));

/**
 * Returns true if the step looks like a cleanup in a `finally` block. Such a block runs once after a failure,
 * and then lets the error propagate. So the step must have run at most once after the failure without failing
 * itself, and the workflow function must have ended by throwing a step's error.
 */
function isLikelyCleanupStep(step: StepIdentity, path: ReplayedPath): boolean {
  const { end } = path.replay;
  if (end?.is !== 'threw' || path.runApi.entryIndexOf(end.error) === undefined) return false;
  const uses = stepsWithSameName(step, path);
  const later = uses.filter(({ askedAt }) => askedAt > path.failedAt);
  return later.length <= 1 && !uses.some(({ id }) => path.failed.has(id));
}
