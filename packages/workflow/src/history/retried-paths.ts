// After a retry the function may take another path than it took after the failure. Steps are identified by name and count, so a step of the
// new path could get the result or key of a different step of the old one, as in the next iteration of a loop. To detect that, and to reach
// the `undo` of steps that the new path skips, each old path is replayed beside the current one. Those replays run no step.

import { WorkflowError } from '../workflow-error.ts';
import { areDifferentCalls } from './call-sites.ts';
import type { History } from './history.ts';
import { Replay, type Step } from './replay.ts';
import { logOf, type Path } from './retry.ts';
import { Script, type ScriptOptions } from './script.ts';
import { describe, hasEffect, idOf, type Named, namedBy } from './step-id.ts';

interface ReplayedPath {
  readonly replay: Replay;
  readonly script: Script;
  /** The ids of the steps that the path has finished or started. */
  readonly recorded: ReadonlySet<string>;
}

export interface Conflict {
  readonly step: string;
  readonly error: WorkflowError;
}

export class RetriedPaths {
  readonly #history: History;
  readonly #current: Replay;
  readonly #paths: readonly ReplayedPath[];
  readonly #checked = new Set<string>();

  /** @param options - those of the current path */
  constructor(history: History, options: ScriptOptions, changed: () => void) {
    this.#history = history;
    this.#current = options.replay;
    const log = history.paths === undefined ? [] : logOf(history);
    const start = (path: Path): ReplayedPath => {
      const entries = path.entries.flatMap((position) => log[position] ?? []);
      const started = Object.entries(path.started);
      const waits = Object.fromEntries(started.map(([id, one]) => [id, { tries: 0, start: one }]));
      const replay = new Replay(
        { entries, waits, spares: [] },
        options.workflow.version,
        options.bounds,
        changed,
      );
      const script = Script.begin({ ...options, replay, answer() {}, onProgress() {}, onUnhandled() {} });
      return { replay, script, recorded: new Set([...entries.map(idOf), ...Object.keys(waits)]) };
    };
    this.#paths = history.paths?.map(start) ?? [];
  }

  get replays(): readonly Replay[] {
    return this.#paths.map(({ replay }) => replay);
  }

  /** Returns the step that was recorded under this id, or undefined if no path reaches it. */
  recordedStep(id: string): Step | undefined {
    const current = this.#current.steps.get(id);
    return this.#firstRecorded(id) ?? (current && this.#skipsSpare(current) ? undefined : current);
  }

  /** Returns a conflict if the function has asked for a step that can't be told apart from a different, recorded one. */
  findConflict(): Conflict | undefined {
    if (this.#history.retried === undefined) return undefined;
    for (const step of this.#current.open.values()) {
      if (this.#checked.has(step.id) || this.#history.waits[step.id]?.start?.askedAt !== undefined) continue;
      if (!this.#isAmbiguous(step)) this.#checked.add(step.id);
      else {
        const why = `After the retry, ${describe(step)} could get the result or key of another step with that name, such as one from a later iteration of a loop. Give such steps unique names. Cancel this run to undo its steps.`;
        return { step: step.name, error: new WorkflowError('WORKFLOW_CHANGED', why) };
      }
    }
    return undefined;
  }

  /** Returns a conflict if a step ran, or a message was consumed, on a path that the function no longer takes. */
  findUnclaimed(): Conflict | undefined {
    const { retried, spares, waits } = this.#history;
    if (retried === undefined) return undefined;
    const recorded: Named[] = [
      ...spares.filter((spare) => hasEffect(spare) || spare.message !== undefined),
      ...Object.entries(waits).flatMap(([id, { start }]) => (start === undefined ? [] : namedBy(id))),
    ];
    const step = recorded.find((one) => !this.#current.steps.has(idOf(one)));
    if (step === undefined) return undefined;
    const why = `The run can't finish: ${describe(step)} ran after the failure, but the function skipped it after the retry. Check its effect, then cancel the run, with or without undo.`;
    return { step: step.name, error: new WorkflowError('WORKFLOW_CHANGED', why) };
  }

  #firstRecorded(id: string): Step | undefined {
    return this.#paths.find(({ recorded }) => recorded.has(id))?.replay.steps.get(id);
  }

  /** A step is the recorded one if the same line of code asks for it, and it follows the outcome that led to the recorded one. */
  #isAmbiguous(step: Step): boolean {
    const recorded = this.#firstRecorded(step.id);
    if (recorded === undefined)
      return this.#skipsSpare(step) || this.#paths.some((path) => this.#shiftsCount(step, path));
    if (recorded.cause === undefined) return false;
    if (areDifferentCalls(recorded.calledFrom ?? [], step.calledFrom ?? [])) return true;
    const { settledAt = Infinity } = this.#current.steps.get(recorded.cause.id) ?? {};
    return settledAt >= step.askedAt;
  }

  /**
   * A step that directly followed the failure looks the same on both paths, even if it is a different one. A further use of its name gives
   * that away. The exception is a `finally` in a loop that the error had ended: there the next iteration starts with a new step.
   */
  #shiftsCount(step: Step, { replay, script, recorded }: ReplayedPath): boolean {
    if (step.nth === undefined || !hasEffect(step)) return false;
    const failed = new Set(this.#history.failures?.map(idOf));
    const isSuspect = ({ id, kind, name, cause }: Step): boolean =>
      kind === step.kind && name === step.name && recorded.has(id) && failed.has(cause?.id ?? '');
    if (![...replay.steps.values()].some(isSuspect)) return false;
    const wasRethrown = replay.end?.is === 'threw' && script.isStepError(replay.end.error);
    return !wasRethrown || recorded.has(step.cause?.id ?? '');
  }

  /** A retry by release 7561df54 stores no path. Its spares must be asked for in their order once a retried step has finished. */
  #skipsSpare(step: Step): boolean {
    const { spares, entries, retried = [] } = this.#history;
    const at = spares.findIndex((spare) => idOf(spare) === step.id);
    if (at <= 0 || spares.slice(0, at).every((spare) => this.#current.steps.has(idOf(spare)))) return false;
    return entries.slice(0, step.askedAt).some(({ name }) => retried.includes(name));
  }
}
