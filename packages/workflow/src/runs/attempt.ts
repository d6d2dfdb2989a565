// One attempt of a step, or of other work of a run such as the `onStuck` callback. The attempt ends when its
// body settles, when it times out, or when it is abandoned.

import type { Runtime, Timer } from '@actor/core';
import type { Outcome } from '../history/scheduler-types.ts';
import { WorkflowError } from '../workflow-error.ts';

export class Attempt {
  /** Resolves with the outcome of the attempt. Never rejects. */
  readonly outcome: Promise<Outcome>;
  /** Resolves when the body has ended, which may be long after the outcome. Never rejects. */
  readonly ended: Promise<void>;
  isRunning = true;
  readonly #controller = new AbortController();
  readonly #runtime: Runtime;
  readonly #startMs: number;
  readonly #name: string;
  readonly #timeoutMs: number;
  #isTimeoutSuspended = false;
  #timer: Timer | undefined;
  #resolve: (outcome: Outcome) => void = () => {};

  /**
   * Calls `body` immediately. The body receives the abort controller rather than its signal, because creating
   * a signal is slow and most bodies don't use it.
   */
  constructor(
    runtime: Runtime,
    { name, timeoutMs }: { readonly name: string; readonly timeoutMs: number },
    body: (controller: Pick<AbortController, 'signal'>) => unknown,
  ) {
    this.#runtime = runtime;
    this.#name = name;
    this.#timeoutMs = timeoutMs;
    this.#startMs = runtime.monotonicMs();
    this.outcome = new Promise((resolve) => (this.#resolve = resolve));
    const end = (outcome: Outcome): void => {
      this.isRunning = false;
      this.#end(outcome);
    };
    this.ended = new Promise((resolve) => {
      const result = body(this.#controller);
      resolve(result);
      // A body that returns a primitive has already finished, so it needs no timer.
      if (Object(result) === result) this.#startTimer(runtime.monotonicMs() - this.#startMs);
    }).then(
      (value) => end({ tookMs: this.#elapsedMs, value }),
      (error: unknown) => end({ tookMs: this.#elapsedMs, error }),
    );
  }

  /** Aborts the body's signal, but still waits for the body's outcome. */
  abort(reason: unknown): void {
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
    this.#timer = this.#runtime.after(leftMs, () =>
      this.abandon(new WorkflowError('WORKFLOW_STEP_TIMEOUT', `"${name}" timed out after ${timeoutMs} ms.`)),
    );
  }

  get #elapsedMs(): number {
    return Math.round(this.#runtime.monotonicMs() - this.#startMs);
  }

  #end(outcome: Outcome): void {
    this.#isTimeoutSuspended = false;
    this.#timer?.cancel();
    this.#resolve(outcome);
  }
}
