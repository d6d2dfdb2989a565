// Extends an attempt of a strict run's step or undo to the calls that its code has not awaited. The attempt succeeds only
// when each call has an outcome, and the code has handled each failure.

import type { Logger, Runtime } from '@actor/core';
import { isError } from '@actor/core/plugin';
import { CallErrors } from '../history/call-errors.ts';
import type { UndoAttempt } from '../history/undo-attempt.ts';
import type { AttemptSignals } from './attempt.ts';
import type { OpenCalls } from './open-calls.ts';

interface CallOwner {
  readonly log: Logger;
  readonly openCalls: OpenCalls;
  readonly host: { readonly node: { readonly runtime: Runtime } };
}

/** Resolves when the code has reacted to the latest outcome, and Node has reported the unhandled rejections. */
const nextMacrotask = ({ host }: CallOwner): Promise<void> =>
  new Promise((resolve) => host.node.runtime.macrotask(resolve));

export class UnawaitedCalls {
  readonly #owner: CallOwner;
  readonly #attempt: AttemptSignals;
  readonly #step: string;
  /** Undefined until the first call, because most steps make none. */
  #errors: CallErrors | undefined;
  #hasReturned = false;

  constructor(owner: CallOwner, attempt: AttemptSignals, step: string) {
    this.#owner = owner;
    this.#attempt = attempt;
    this.#step = step;
  }

  /** Tracks a call of the step, and returns the promise for the step's code. `signal` is the call's own abort signal. */
  add(reply: Promise<unknown>, signal: AbortSignal | undefined): Promise<unknown> {
    const errors = (this.#errors ??= new CallErrors());
    return reply.catch((error: unknown) => {
      if (isError(error)) errors.add(error);
      const isWithdrawn = this.#attempt.signal.aborted || signal?.aborted === true;
      if (this.#hasReturned && !isWithdrawn) this.#logLateFailure(error);
      throw error;
    });
  }

  /**
   * Returns the outcome of the step, given what its body has returned.
   * @param onWaiting - Called if the body has ended while a call is open.
   */
  finishStep(result: unknown, onWaiting: () => void): unknown {
    const finish = (value: unknown): unknown => {
      this.#hasReturned = true;
      return this.#errors === undefined ? value : this.#waitForCalls(onWaiting).then(() => value);
    };
    return Object(result) === result ? Promise.resolve(result).then(finish) : finish(result);
  }

  /** The same for an undo, whose `result` already waits for its calls. */
  async finishUndo(result: unknown, { refusals, lateRefusals }: UndoAttempt): Promise<void> {
    await result;
    for (const refusal of lateRefusals) this.#logLateFailure(refusal);
    if (!refusals.isEmpty) await nextMacrotask(this.#owner);
    refusals.throwIfUnhandled();
  }

  /** Logs the error even if it counts as handled, because a settled `Promise.all` or `Promise.race` would discard it. */
  #logLateFailure(err: unknown): void {
    this.#owner.log.warn({ err, step: this.#step }, 'a call failed after its step or undo had returned');
  }

  async #waitForCalls(onWaiting: () => void): Promise<void> {
    const { openCalls } = this.#owner;
    // The code can react to a reply with another call.
    do {
      const closed = openCalls.whenClosed(this.#attempt);
      if (closed !== undefined) onWaiting();
      await closed;
      await nextMacrotask(this.#owner);
    } while (openCalls.has(this.#attempt));
    this.#errors?.throwIfUnhandled();
  }
}
