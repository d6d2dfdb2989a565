// One try of a step, or of anything else that the program does for a run: it ends with its body, with its time, or when it is given up.

import type { Runtime, Timer } from '@actor/core';
import type { Outcome } from '../history/course.ts';
import { WorkflowError } from '../workflow-error.ts';

export class Try {
  /** Never rejects. */
  readonly outcome: Promise<Outcome>;
  /** Resolves when the body has ended, which may be long after the outcome. Never rejects. */
  readonly ended: Promise<void>;
  isRunning = true;
  readonly #controller = new AbortController();
  readonly #runtime: Runtime;
  readonly #beganMs: number;
  #timer: Timer | undefined;
  #resolve: (outcome: Outcome) => void = () => {};

  /** The body begins at once. It gets what gives its signal: most never ask for that. */
  constructor(
    runtime: Runtime,
    { name, timeoutMs }: { readonly name: string; readonly timeoutMs: number },
    body: (controller: Pick<AbortController, 'signal'>) => unknown,
  ) {
    this.#runtime = runtime;
    this.#beganMs = runtime.monotonicMs();
    this.outcome = new Promise((resolve) => (this.#resolve = resolve));
    const late = (): void =>
      this.giveUp(
        new WorkflowError('WORKFLOW_STEP_TIMEOUT', `"${name}" has not ended within ${timeoutMs} ms.`),
      );
    if (timeoutMs < Infinity) this.#timer = runtime.after(timeoutMs, late);
    const end = (how: { readonly value: unknown } | { readonly error: unknown }): void => {
      this.isRunning = false;
      this.#end(how);
    };
    this.ended = new Promise((resolve) => resolve(body(this.#controller))).then(
      (value) => end({ value }),
      (error: unknown) => end({ error }),
    );
  }

  /** The body is asked to end, and waited for. */
  abort(reason: unknown): void {
    this.#controller.abort(reason);
  }

  /** Nobody waits for the body any more. */
  giveUp(error: unknown): void {
    this.#end({ error });
    this.abort(error);
  }

  #end(end: { readonly value: unknown } | { readonly error: unknown }): void {
    this.#timer?.cancel();
    this.#resolve({ tookMs: Math.round(this.#runtime.monotonicMs() - this.#beganMs), ...end });
  }
}
