// Holds the outcomes of finished steps whose run lost its lease before it could store them. If the run is loaded on this
// node again, it stores them instead of repeating the steps. Sending its last write again would not be enough, because
// further steps may have finished while that write was failing.

import type { Logger, Runtime } from '@actor/core';
import type { StepKind } from '../contract/status.ts';
import { type Change, type History, isAttemptFailure } from '../history/history.ts';
import { stepIdOf } from '../history/step-id.ts';

const retainedMaxMs = 86_400_000;
const retainedMaxBytes = 64 * 2 ** 20;
const runOverheadBytes = 500;
const kindsWithBody: readonly StepKind[] = ['step', 'child', 'undo'];

interface Retained {
  /** Tells the round or batch from later ones with the same id. */
  readonly token: string | undefined;
  readonly changes: readonly Change[];
  readonly bytes: number;
  readonly untilMs: number;
}

const tokenOf = ({ round, batch }: History): string | undefined => (round ?? batch)?.token;

export class UnstoredOutcomes {
  readonly #runtime: Runtime;
  /** The oldest run comes first. */
  readonly #byRun = new Map<string, Retained>();
  #bytes = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Retains the outcomes among the changes that follow a stored history. */
  retain(id: string, stored: History, unstored: readonly Change[], log: Logger): void {
    // A step that a cancellation has aborted must run again if that cancellation is lost.
    const cancelledAt = unstored.findIndex(({ is }) => is === 'cancel');
    const changes = unstored.filter(
      (change, at) =>
        (preventsStepRerun(change) || change.is === 'attempt-replies') &&
        (cancelledAt < 0 || at < cancelledAt || isSuccess(change)),
    );
    if (changes.length === 0) return;
    this.#remove(id);
    const bytes = runOverheadBytes + Buffer.byteLength(JSON.stringify(changes));
    const untilMs = this.#runtime.monotonicMs() + retainedMaxMs;
    this.#byRun.set(id, { token: tokenOf(stored), changes, bytes, untilMs });
    this.#bytes += bytes;
    for (const run of this.#byRun.keys()) {
      if (this.#bytes <= retainedMaxBytes) return;
      this.#remove(run);
      log.warn(
        { run, maxBytes: retainedMaxBytes },
        'too many outcomes wait for the store; a finished step may run again',
      );
    }
  }

  /** Removes a run's outcomes, and returns those that its loaded history still waits for. */
  take(id: string, history: History): readonly Change[] {
    for (const [run, { untilMs }] of this.#byRun) {
      if (untilMs > this.#runtime.monotonicMs()) break;
      this.#remove(run);
    }
    const retained = this.#remove(id);
    if (retained === undefined || retained.token !== tokenOf(history)) return [];
    const awaited = retained.changes.filter((change) => isAwaited(history, change));
    // Replies go with the failure of their attempt.
    const failedSteps = new Set(awaited.filter(isAttemptFailure).map(({ step }) => step));
    return retained.changes.filter((change) =>
      change.is === 'attempt-replies' ? failedSteps.has(change.step) : awaited.includes(change),
    );
  }

  forget(id: string): void {
    this.#remove(id);
  }

  #remove(id: string): Retained | undefined {
    const retained = this.#byRun.get(id);
    this.#byRun.delete(id);
    this.#bytes -= retained?.bytes ?? 0;
    return retained;
  }
}

/** Returns true if losing the change would make a step run again. Repeating a read is harmless. */
export function preventsStepRerun(change: Change): boolean {
  if (change.is === 'entry') return kindsWithBody.includes(change.entry.kind);
  if (change.is === 'seat')
    return change.seated === 'left' || change.seated?.some(preventsStepRerun) === true;
  return isAttemptFailure(change);
}

const isSuccess = (change: Change): boolean => change.is === 'entry' && change.entry.is === 'done';

/** Returns true if the history has the start of the attempt that the change ends, and no outcome for it. */
function isAwaited({ waits }: History, change: Change): boolean {
  const openAttemptOf = (step: string): number | undefined => {
    const { start, fault, tries = 0 } = waits[step] ?? {};
    return start !== undefined && fault === undefined ? tries + 1 : undefined;
  };
  if (change.is === 'entry') return openAttemptOf(stepIdOf(change.entry)) === (change.entry.tries ?? 1);
  if (change.is === 'attempt-failed') return openAttemptOf(change.step) === change.failed.attempt;
  if (change.is === 'step-stuck') return openAttemptOf(change.step) !== undefined;
  // A batch checks its runs itself. The calls of an undo get their outcomes from replies, which stay in the queue until
  // they are stored.
  return change.is === 'seat';
}
