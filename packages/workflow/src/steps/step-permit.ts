// The share of `stepsMax` that one execution of a step holds. The execution releases it whenever it only waits, and
// acquires it again before the application's code continues.

import type { UndoAttempt } from '../replay/undo-attempt.ts';
import type { Permit, PrioritySemaphore } from '../worker/priority-semaphore.ts';

export class StepPermit {
  readonly #semaphore: PrioritySemaphore;
  readonly #runId: string;
  #permit: Permit | undefined;

  constructor(semaphore: PrioritySemaphore, runId: string) {
    this.#runId = runId;
    this.#semaphore = semaphore;
  }

  /** Requests the permit unless it is already held or requested. Returns undefined if it was free. */
  acquire(priority: number): Promise<void> | undefined {
    return (this.#permit ??= this.#semaphore.acquire(priority, this.#runId)).granted;
  }

  release(): void {
    this.#permit?.release();
    this.#permit = undefined;
  }

  /**
   * Releases the permit while the undo's calls are in flight, and resumes the undo once it has a reply and the permit.
   * It goes ahead of steps that have not started, because it would otherwise wait for the whole queue after each call.
   */
  followUndo(undo: UndoAttempt, onResumed: () => void): void {
    if (undo.phase === 'suspended') this.release();
    if (undo.phase !== 'resumable') return;
    void Promise.resolve(this.acquire(Infinity)).then(() => {
      if (undo.resume()) onResumed();
    });
  }
}
