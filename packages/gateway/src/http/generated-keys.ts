// Reads the headers with which an HTTP client says that it has generated its idempotency key. The receiver retains
// such a key only briefly, so a call that may have waited here for minutes must not run.

import type { IncomingMessage } from 'node:http';
import type { Runtime, Timer } from '@actor/core';
import type { GeneratedKey } from '@actor/core/internal';
import { unavailable } from '../access/failures.ts';
import { stallMaxMs } from '../access/reliable-asks.ts';

const tickMs = 10_000;

export class GeneratedKeys {
  readonly #runtime: Runtime;
  #timer: Timer | undefined;
  /**
   * The time of the tick before the last one. After a stall, timers run before the sockets are read, so the last tick
   * may be later than a request's arrival.
   */
  #earliestArrivalMs = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#tick(runtime.monotonicMs());
  }

  /**
   * Returns undefined unless the request's key is generated. Otherwise, call the result just before the message is sent:
   * it returns the key's description, or throws a retryable error if the request may be too old.
   */
  read({ headers }: Pick<IncomingMessage, 'headers'>): (() => GeneratedKey) | undefined {
    const timeoutMs = Number(headers['actor-total-ms']);
    if (!Number.isFinite(timeoutMs) || timeoutMs <= 0) return undefined;
    const ageMs = Number(headers['actor-age-ms']);
    const firstSentMs =
      Number.isSafeInteger(ageMs) && ageMs >= 0 ? this.#runtime.wallMs() - ageMs : undefined;
    const deadlineMs = this.#earliestArrivalMs + stallMaxMs;
    return () => {
      if (this.#runtime.monotonicMs() > deadlineMs)
        throw unavailable('The request may have waited at the gateway for too long. Retry it.');
      return { timeoutMs, firstSentMs };
    };
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #tick(previousMs: number): void {
    this.#earliestArrivalMs = previousMs;
    const nowMs = this.#runtime.monotonicMs();
    this.#timer = this.#runtime.after(tickMs, () => this.#tick(nowMs));
  }
}
