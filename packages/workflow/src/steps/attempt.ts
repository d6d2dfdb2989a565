// One attempt of a step, or of other work of a run such as the `onStuck` callback. The attempt ends when its
// body settles, when it times out, or when it is abandoned.

import type { Runtime, Timer } from '@actor/core';
import { isError } from '@actor/core/plugin';
import type { Outcome } from '../replay/scheduler-types.ts';
import { WorkflowError } from '../contract/workflow-error.ts';

export type AttemptSignals = Pick<Attempt, 'signal' | 'callSignal'>;

export class Attempt {
  /** Resolves with the outcome of the attempt. Never rejects. */
  readonly outcome: Promise<Outcome>;
  /** Resolves when the body has ended, which may be long after the outcome. Never rejects. */
  readonly ended: Promise<void>;
  isRunning = true;
  hasOutcome = false;
  readonly #controller = new AbortController();
  readonly #runtime: Runtime;
  readonly #startMs: number;
  readonly #name: string;
  readonly #timeoutMs: number;
  #callController: AbortController | undefined;
  #endedError: WorkflowError | undefined;
  #isTimeoutSuspended = false;
  #timer: Timer | undefined;
  #resolve: (outcome: Outcome) => void = () => {};

  /** Calls `body` immediately. Its signals are getters, because creating one is slow and most bodies use none. */
  constructor(
    runtime: Runtime,
    { name, timeoutMs }: { readonly name: string; readonly timeoutMs: number },
    body: (attempt: Attempt) => unknown,
  ) {
    this.#runtime = runtime;
    this.#name = name;
    this.#timeoutMs = timeoutMs;
    this.#startMs = runtime.monotonicMs();
    this.outcome = new Promise((resolve) => (this.#resolve = resolve));
    const end = (outcome: Outcome): void => {
      this.isRunning = false;
      this.#callController?.abort(this.#getEndedError());
      this.#end(outcome);
    };
    this.ended = new Promise((resolve) => {
      const result = body(this);
      resolve(result);
      // A body that returns a primitive has already finished, so it needs no timer.
      if (Object(result) === result) this.#startTimer(runtime.monotonicMs() - this.#startMs);
    }).then(
      (value) => end({ tookMs: this.#elapsedMs, value }),
      (error: unknown) => end({ tookMs: this.#elapsedMs, error }),
    );
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** A signal that aborts just before `signal` does, and also when the body has ended. */
  get callSignal(): AbortSignal {
    if (this.signal.aborted) return this.signal;
    if (!this.isRunning) return AbortSignal.abort(this.#getEndedError());
    return (this.#callController ??= new AbortController()).signal;
  }

  /** Returns true if the error, or its `cause`, is the reason with which one of the signals has aborted. */
  isAbortError(error: unknown): boolean {
    const reasons: unknown[] = [this.#endedError, this.signal.reason];
    const parts = isError(error) ? [error, error.cause] : [error];
    return reasons.some((reason) => reason !== undefined && parts.includes(reason));
  }

  /** Aborts the body's signal, but still waits for the body's outcome. */
  abort(reason: unknown): void {
    this.#callController?.abort(reason);
    this.#controller.abort(reason);
  }

  /** Ends the attempt with an error and aborts the body's signal, without waiting for the body. */
  abandon(error: unknown): void {
    this.#end({ tookMs: this.#elapsedMs, error });
    this.abort(error);
  }

  suspendTimeout(): void {
    this.#isTimeoutSuspended = true;
    this.#timer?.cancel();
  }

  /** Gives the body its whole timeout again, if that is suspended. */
  restartTimeout(): void {
    if (this.#isTimeoutSuspended) this.#startTimer(0);
    this.#isTimeoutSuspended = false;
  }

  #startTimer(usedMs: number): void {
    const [name, timeoutMs] = [this.#name, this.#timeoutMs];
    if (timeoutMs === Infinity) return;
    const leftMs = Math.max(0, timeoutMs - usedMs);
    const expire = (): void => {
      if (this.hasOutcome) return;
      this.abandon(new WorkflowError('WORKFLOW_STEP_TIMEOUT', `"${name}" timed out after ${timeoutMs} ms.`));
    };
    // A step whose code has returned may need one more macrotask to end: see unawaited-calls.ts.
    this.#timer = this.#runtime.after(leftMs, () => this.#runtime.macrotask(expire));
  }

  #getEndedError(): WorkflowError {
    const why = `The step "${this.#name}" has ended, so it can't call entities. Await each call inside the step.`;
    return (this.#endedError ??= new WorkflowError('WORKFLOW_ENDED', why));
  }

  get #elapsedMs(): number {
    return Math.round(this.#runtime.monotonicMs() - this.#startMs);
  }

  #end(outcome: Outcome): void {
    this.hasOutcome = true;
    this.#isTimeoutSuspended = false;
    this.#timer?.cancel();
    this.#resolve(outcome);
  }
}
