// Continues a round that was stored without the strict marker. Its function may have received failures
// that were not final, so `retry()` rewinds it and sets the later entries aside: see history/retry.ts.
//
// A step is identified only by its name and number, and after a retry the function can take another path, on which the
// same id means another step. Everything here is decided from the history and from replays of it. Where those can't show
// that two requests are the same step, the run becomes stuck until an operator confirms it.

import { isError } from '@actor/core/plugin';
import type { HistoryEntry } from '../contract/status.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import type { History } from '../history/history.ts';
import { allEntriesInOrder, entriesOfPath } from '../history/retry.ts';
import {
  describeStep,
  hasSideEffects,
  parseStepId,
  type StepIdentity,
  stepIdOf,
} from '../history/step-id.ts';
import { Replay, type ReplayInput, type Step } from './replay.ts';
import { RunApi, type RunApiOptions } from './run-api.ts';
import type { SchedulerOptions, StuckReason } from './scheduler-types.ts';

/** The replay of an execution other than the current one. It runs no step. */
interface EarlierExecution {
  readonly replay: Replay;
  readonly entries: readonly HistoryEntry[];
  /** The ids of the steps that started or finished in it. */
  readonly ids: ReadonlySet<string>;
}

type SetAsideStep = StepIdentity & Pick<HistoryEntry, 'version' | 'message'>;

const cancelAdvice = 'Check its effect, then cancel the run, with or without undo.';

export class NonStrictRound {
  readonly #options: SchedulerOptions;
  readonly #apiOptions: RunApiOptions;
  readonly #replay: Replay;
  /** The executions that `retry()` has abandoned, oldest first. */
  readonly #abandoned: readonly EarlierExecution[];
  /** The execution with the versions that the steps had before a downgrade, on which their `undo` may depend. */
  #beforeDowngrade: EarlierExecution | undefined;
  #hasNotedVersion = false;

  constructor(options: SchedulerOptions, apiOptions: RunApiOptions) {
    const { history } = options;
    this.#options = options;
    this.#apiOptions = apiOptions;
    this.#replay = apiOptions.replay;
    this.#abandoned = (history.paths ?? []).map((path) =>
      this.#startReplay({
        entries: entriesOfPath(path, allEntriesInOrder(history)),
        waits: Object.fromEntries(
          Object.entries(path.started).map(([id, start]) => [id, { tries: 0, start }]),
        ),
      }),
    );
  }

  /** The first replay of an earlier execution that has not caught up, if any. */
  get laggingReplay(): Replay | undefined {
    return this.#earlierExecutions.find(({ replay }) => replay.isCatchingUp)?.replay;
  }

  /** Starts the replay that only the undo needs. Call it once, when the run is cancelled. */
  prepareUndo(): void {
    const { entries, cancellation } = this.#options.history;
    const end = entries.findLastIndex(({ originalVersion }) => originalVersion !== undefined) + 1;
    if (end === 0) return;
    this.#beforeDowngrade = this.#startReplay({
      entries: entries.slice(0, end).map((one) => ({ ...one, version: one.originalVersion ?? one.version })),
      waits: {},
      cancellation,
    });
  }

  /** Returns the request with which a step ran, and so its `undo`, or undefined if the code doesn't reach that request. */
  findRecordedStep(id: string): Step | undefined {
    const earlier = this.#earlierExecutions.find(({ ids }) => ids.has(id))?.replay.steps.get(id);
    const current = this.#replay.steps.get(id);
    return earlier ?? (current && this.#isOutOfRecordedOrder(current) ? undefined : current);
  }

  /** Returns the reason why the round can't continue with the function's requests or its end, if any. */
  findConflict(): StuckReason | undefined {
    const { history, services } = this.#options;
    const { entries, cancellation, retried } = history;
    const last = entries.at(-1);
    if (last?.kind === 'undo' && last.is === 'failed')
      return { error: services.values.readError(last.value), step: last.name, retryFrom: entries.length - 1 };
    if (retried === undefined || cancellation !== undefined) return undefined;
    const { pendingSteps, steps, end } = this.#replay;
    const setAside = listSetAsideSteps(history);
    const doubtful = setAside
      .flatMap((one) => pendingSteps.get(stepIdOf(one)) ?? [])
      .find((step) => !this.#mayReuse(step));
    if (doubtful !== undefined) return this.#askForConfirmation(doubtful);
    const skipped = setAside.filter(
      (one) => (hasSideEffects(one) || one.message !== undefined) && !steps.has(stepIdOf(one)),
    );
    if (skipped[0] === undefined || end?.is === 'threw') return undefined;
    if (end === undefined) return this.#findRenamedStep(setAside, skipped);
    const why = `The run can't finish: ${describeStep(skipped[0])} ran after the failure, but the function skipped it after the retry.`;
    return createConflict(skipped[0], `${why} ${cancelAdvice}`);
  }

  /** Before this code starts a step of its own, records whether newer code has written to the history: see downgrade.ts. */
  noteVersion(): void {
    const { history, workflow, change } = this.#options;
    const { entries, waits, spares, untracked, continuedByVersion } = history;
    const hasStarted = ({ id, began }: Step): boolean =>
      began !== undefined || waits[id]?.start !== undefined || spares.some((one) => stepIdOf(one) === id);
    if (this.#hasNotedVersion || entries.length === 0) return;
    if ([...this.#replay.pendingSteps.values()].every(hasStarted)) return;
    this.#hasNotedVersion = true;
    // Without start records, a step that only the newer code requests may have run.
    const isOlder = untracked === undefined && this.#replay.recordedVersion > workflow.version;
    const version = isOlder ? workflow.version : undefined;
    if (version !== continuedByVersion) change({ is: 'continued', version });
  }

  /** Describes the stuck run that results if the function throws. `retry()` repeats the failures that it has not handled. */
  describeThrow(error: unknown, runApi: RunApi): StuckReason {
    const { entries, waits } = this.#options.history;
    const { askedAt, steps } = this.#replay;
    const origins = findFailedEntryIndexes(error, runApi);
    const retryFrom = Math.min(...origins, askedAt);
    const failures = [...entries.keys()].filter((at) => at >= retryFrom && entries[at]?.is === 'failed');
    const step = entries[Math.min(...(origins.length > 0 ? origins : failures))]?.name;
    // A call to an entity takes effect exactly once only because its record never leaves the history.
    const later = [...entries.slice(retryFrom), ...Object.keys(waits).map(parseStepId)];
    if (later.some(({ kind }) => kind === 'call')) return { error, step };
    // A failure that the function has not thrown is handled if it led to another request, or if the function has
    // listed the failures that it could not handle.
    const causes = new Set([...steps.values()].map(({ cause }) => cause?.settledAt));
    const isHandled = (at: number): boolean =>
      error instanceof AggregateError ? at < askedAt : causes.has(at);
    const handledFailures = failures.filter((at) => !origins.includes(at) && isHandled(at));
    return {
      error,
      step,
      retryFrom,
      ...(handledFailures.length > 0 && { handledFailures }),
    };
  }

  get #earlierExecutions(): readonly EarlierExecution[] {
    return this.#beforeDowngrade ? [this.#beforeDowngrade, ...this.#abandoned] : this.#abandoned;
  }

  #startReplay(input: Omit<ReplayInput, 'spares'>): EarlierExecution {
    const { workflow, bounds, changed } = this.#options;
    const { entries, waits } = input;
    const replay = new Replay({ ...input, spares: [] }, workflow.version, bounds, changed);
    RunApi.start({ ...this.#apiOptions, replay, answer() {}, onProgress() {}, onUnhandled() {} });
    return { replay, entries, ids: new Set([...entries.map(stepIdOf), ...Object.keys(waits)]) };
  }

  /**
   * Returns true if an operator has confirmed the step, or if it doesn't depend on the failure, as in a parallel branch:
   * the function has requested it before a retried step has ended, and after the same step as in the abandoned execution.
   */
  #mayReuse(step: Step): boolean {
    const { confirmedReuses, failures = [] } = this.#options.history;
    if (confirmedReuses?.includes(this.#buildReuseKey(step)) === true) return true;
    const execution = this.#abandoned.findLast(({ ids }) => ids.has(step.id));
    if (execution === undefined) return !this.#followsRetriedStep(step);
    const retried = new Set(failures.map(stepIdOf));
    const hasEndedBefore = (id: string): boolean =>
      (this.#replay.steps.get(id)?.settledAt ?? Infinity) < step.askedAt;
    const failed = execution.entries.filter(({ is }) => is === 'failed').map(stepIdOf);
    if (failed.some((id) => retried.has(id) && hasEndedBefore(id))) return false;
    return execution.replay.steps.get(step.id)?.cause?.id === step.cause?.id;
  }

  /** Decides from the names of the retried steps alone, for an abandoned execution that the history doesn't hold. */
  #followsRetriedStep({ askedAt }: Step): boolean {
    const { entries, retried = [] } = this.#options.history;
    return entries.slice(0, askedAt).some(({ name }) => retried.includes(name));
  }

  #isOutOfRecordedOrder(step: Step): boolean {
    const ids = this.#options.history.spares.map(stepIdOf);
    const before = ids.slice(0, Math.max(0, ids.indexOf(step.id)));
    return before.some((id) => !this.#replay.steps.has(id)) && this.#followsRetriedStep(step);
  }

  /** The previous release retains a confirmation when it rewinds the round or starts the next, so the key excludes both. */
  #buildReuseKey({ id }: Step): string {
    const { round, history } = this.#options;
    return `${round.token} ${history.failures?.length ?? 0} ${id}`;
  }

  #askForConfirmation(step: Step): StuckReason {
    const { workflow, id } = this.#options;
    const name = step.nth === undefined ? step.name : `${step.name} #${step.nth}`;
    const command = `workflows retry ${quoteForShell(workflow.protocol.name)} ${quoteForShell(id)} --reuse=${quoteForShell(name)}`;
    const why =
      `After the retry, the function requests ${describeStep(step)}, which has already run after the failure, perhaps for another purpose, as in a catch block or for another item of a loop. ` +
      `If it is the same step, reuse it with retry({ reuse: ${JSON.stringify(name)} }), or with the command: ${command}. Otherwise cancel the run.`;
    return { ...createConflict(step, why), reusableStep: name, reuseKey: this.#buildReuseKey(step) };
  }

  /** A rewind shifts the reads of `run.version`, so a new step may be a set-aside one under the name of another version. */
  #findRenamedStep(
    setAside: readonly SetAsideStep[],
    skipped: readonly SetAsideStep[],
  ): StuckReason | undefined {
    const { waits } = this.#options.history;
    for (const step of this.#replay.pendingSteps.values()) {
      if (!hasSideEffects(step) || waits[step.id]?.start !== undefined) continue;
      const other = skipped.find((one) => hasSideEffects(one) && (one.version ?? 1) !== step.version);
      if (other === undefined || setAside.some((one) => stepIdOf(one) === step.id)) continue;
      const why = `After the retry, ${describeStep(step)} could repeat ${describeStep(other)}, which ran before the retry with a different run.version.`;
      return createConflict(step, `${why} ${cancelAdvice}`);
    }
    return undefined;
  }
}

/** Returns the entries and the started steps that `retry()` has set aside, and that the function has not reused yet. */
const listSetAsideSteps = ({ spares, waits }: History): readonly SetAsideStep[] => [
  ...spares,
  ...Object.entries(waits).flatMap(([id, { start }]) =>
    start === undefined || start.askedAt !== undefined ? [] : { ...parseStepId(id), version: start.version },
  ),
];

const createConflict = ({ name }: StepIdentity, why: string): StuckReason => ({
  step: name,
  error: new WorkflowError('WORKFLOW_CHANGED', why),
});

const quoteForShell = (text: string): string =>
  /^[\w./:@-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;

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
