// Retries the requests on which the order of a limit's queue depends: reads of the queue, and offers of slots.
// The runs behind such a request wait for it, so a workflow whose requests keep failing gets no further retries.

import type { AskOptions, Runtime } from '@actor/core';
import { isTransient, retryAsk } from '../handle/retry-ask.ts';
import { unwrapReplyError } from '../handle/messages.ts';

/** How long a request is retried. It is longer than a failover with the default settings. */
const retryMaxMs = 30_000;
const attemptTimeoutMs = 10_000;
/** How long a workflow gets no retries after its last failure. It spans the next reread of the queue. */
const noRetriesMs = 60_000;

export class OrderRetries {
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;
  readonly #failedAtMsByWorkflow = new Map<string, number>();

  constructor(runtime: Runtime, signal: AbortSignal) {
    this.#runtime = runtime;
    this.#signal = signal;
  }

  /** Calls `request` until it succeeds. Rejects if the limit should continue without an answer. */
  async send<T>(workflow: string, request: (options: AskOptions) => Promise<T>): Promise<T> {
    const runtime = this.#runtime;
    const attempt = ({ timeoutMs = Infinity }: AskOptions): Promise<T> =>
      request({ timeoutMs: Math.min(timeoutMs, attemptTimeoutMs) });
    const failedAtMs = this.#failedAtMsByWorkflow.get(workflow) ?? -Infinity;
    try {
      if (runtime.monotonicMs() - failedAtMs < noRetriesMs) return await attempt({});
      return await retryAsk(runtime, { timeoutMs: retryMaxMs, signal: this.#signal }, attempt);
    } catch (error) {
      if (isTransient(unwrapReplyError(error)))
        this.#failedAtMsByWorkflow.set(workflow, runtime.monotonicMs());
      throw error;
    }
  }
}
