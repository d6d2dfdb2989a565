// Runs each attempt of a step inside the `step` hooks of the node's interceptors, which is how a tracer gives it a span. A run stores the
// trace context of the call that started it, so its steps stay in that trace on any node and after any restart.

import type { Answer, Headers, InterceptedStep, Interceptor, Logger } from '@actor/core';

/**
 * The longest trace header that is stored. The W3C recommendation allows a receiver to drop a longer
 * `tracestate`.
 */
const headerMaxChars = 512;

/** Returns the W3C trace context among the headers. Other headers, such as baggage, may be confidential and are not stored. */
export function extractTraceHeaders(headers: Headers | undefined): Headers | undefined {
  const traceparent = headers?.['traceparent'];
  if (traceparent === undefined || traceparent.length > headerMaxChars) return undefined;
  const tracestate = headers?.['tracestate'];
  return tracestate === undefined || tracestate.length > headerMaxChars
    ? { traceparent }
    : { traceparent, tracestate };
}

interface Attempt {
  readonly outcome: Promise<Answer>;
}

export class StepTracing {
  readonly #interceptors: readonly Interceptor[];

  constructor(interceptors: readonly Interceptor[]) {
    this.#interceptors = interceptors.filter((interceptor) => interceptor.step !== undefined);
  }

  /**
   * Runs an attempt inside the interceptors' `step` hooks. It calls `start` exactly once before it returns,
   * whatever the interceptors do.
   */
  run<A extends Attempt>(step: InterceptedStep, owner: { readonly log: Logger }, start: () => A): A {
    if (this.#interceptors.length === 0) return start();
    const failed = (error: unknown): void =>
      owner.log.error({ err: error, step: step.name }, 'the step hook of an interceptor failed');
    const enter = (at: number): A => {
      const interceptor = this.#interceptors[at];
      if (interceptor === undefined) return start();
      let attempt: A | undefined;
      const next = (): A => (attempt ??= enter(at + 1));
      try {
        Promise.resolve(interceptor.step?.(step, () => next().outcome)).catch(failed);
      } catch (error) {
        failed(error);
      }
      return next();
    };
    return enter(0);
  }
}
