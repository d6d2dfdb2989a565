// Extends an attempt of a step or an undo to the calls that its code has not awaited. The attempt succeeds only
// when each call has an outcome, and the code has left no error unhandled. Both are known one macrotask after the code
// has ended: by then it has reacted to the latest outcome, and Node.js has reported the unhandled rejections.

import { createErrorClaim } from '@actor/core/internal';
import { isError } from '@actor/core/plugin';
import type { UndoAttempt } from '../replay/undo-attempt.ts';
import type { AttemptSignals } from './attempt.ts';
import type { StepOwner } from './step-owner.ts';
import type { UnhandledErrors } from './unhandled-errors.ts';
import { logFailure } from '../worker/observed-run.ts';

export class UnawaitedCalls {
  readonly #owner: StepOwner;
  readonly #attempt: AttemptSignals;
  readonly #step: string;
  readonly #errors: UnhandledErrors;
  /** The step's code may make a call from another async context, such as that of a shared event emitter. */
  readonly #claimError = createErrorClaim();
  #hasReturned = false;

  /** Create it in the async context whose errors go to `errors`. */
  constructor(owner: StepOwner, attempt: AttemptSignals, step: string, errors: UnhandledErrors) {
    this.#owner = owner;
    this.#attempt = attempt;
    this.#step = step;
    this.#errors = errors;
  }

  /** Tracks a call of the step, and returns the promise for the step's code. `signal` is the call's own abort signal. */
  add(reply: Promise<unknown>, signal: AbortSignal | undefined): Promise<unknown> {
    return reply.catch((error: unknown) => {
      if (isError(error)) this.#claimError(error);
      const isWithdrawn = this.#attempt.signal.aborted || signal?.aborted === true;
      if (this.#hasReturned && !isWithdrawn) this.#logLateFailure(error);
      throw error;
    });
  }

  /**
   * Returns the outcome of the step, given what its body has returned.
   * @param onWaiting - Called before each wait after the body has ended.
   */
  async finishStep(result: unknown, onWaiting: (hasOpenCall: boolean) => void): Promise<unknown> {
    const value = await result;
    const { openCalls } = this.#owner;
    this.#hasReturned = true;
    // The code can react to a reply with another call.
    do {
      const closed = openCalls.whenClosed(this.#attempt);
      onWaiting(closed !== undefined);
      if (closed !== undefined) await closed;
      await this.#owner.host.node.nextMacrotask();
    } while (openCalls.has(this.#attempt));
    this.#errors.throwIfAny();
    return value;
  }

  /** The same for an undo, whose `result` already waits for its calls. */
  async finishUndo(result: unknown, undo: UndoAttempt, onWaiting: () => void): Promise<void> {
    let ended: Promise<unknown> | undefined = Promise.resolve(result);
    while (ended !== undefined) {
      await ended;
      onWaiting();
      await this.#owner.host.node.nextMacrotask();
      ended = undo.waitForLaterCalls();
    }
    for (const refusal of undo.lateRefusals) this.#logLateFailure(refusal);
    this.#errors.throwIfAny();
  }

  /** Logs the error even if it counts as handled, because a settled `Promise.all` or `Promise.race` would discard it. */
  #logLateFailure(err: unknown): void {
    logFailure(this.#owner, { err, step: this.#step }, 'a call failed after its step or undo had returned');
  }
}
