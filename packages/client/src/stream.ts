// Implements a stream on a client ref. The gateway sends at most `aheadMax` values ahead of the reader. With the
// `resume` option, a stream that fails is requested again.

import type { StreamOptions } from '@actor/core';
import { invalidOption } from './options.ts';
import { createRetryBackoff, request, type RetryBackoff } from './request.ts';
import type { CallHeader } from './send-queue.ts';
import type { Session } from './session.ts';

/** An attempt that stays open for this long counts as successful, even if it yields no value. */
const stableAfterMs = 10_000;

interface AttemptOptions {
  readonly aheadMax: number;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** One request for a stream, and the values that have arrived but have not been read. */
class StreamAttempt {
  failure: Error | undefined;
  readonly #session: Session;
  readonly #options: AttemptOptions;
  readonly #buffer: unknown[] = [];
  #callId: unknown;
  #takenCount = 0;
  #hasEnded = false;
  #wakeReader: (() => void) | undefined;

  constructor(session: Session, target: object, payload: unknown, options: AttemptOptions) {
    this.#session = session;
    this.#options = options;
    void this.#receive(['stream', { ...target, credit: options.aheadMax }], payload);
  }

  get hasValue(): boolean {
    return this.#buffer.length > 0;
  }

  /** True if the reader will get no more values from this attempt. */
  get isDone(): boolean {
    return this.#options.signal.aborted || (this.#hasEnded && !this.hasValue);
  }

  /** Resolves when a value arrives or the request ends. */
  waitForChange(): Promise<void> {
    return new Promise((resolve) => {
      this.#wakeReader = resolve;
    });
  }

  take(): unknown {
    // Granting credit after half of `aheadMax` means that the stream handler doesn't have to pause for it.
    const half = Math.ceil(this.#options.aheadMax / 2);
    this.#takenCount += 1;
    if (this.#takenCount % half === 0) this.#session.sendQueue.credit(this.#callId, half);
    return this.#buffer.shift();
  }

  async #receive(header: CallHeader, payload: unknown): Promise<void> {
    try {
      await request(this.#session, header, payload, this.#options, (value, callId) => {
        this.#buffer.push(value);
        this.#callId = callId;
        this.#wakeReader?.();
      });
    } catch (error) {
      this.failure = error as Error;
    }
    this.#hasEnded = true;
    this.#wakeReader?.();
  }
}

export function stream(
  session: Session,
  target: object,
  payload: unknown,
  options: StreamOptions<unknown> = {},
): AsyncIterableIterator<unknown> {
  const { aheadMax = 16, timeoutMs = Infinity, signal, resume, resumeTimeoutMs = 60_000 } = options;
  if (!Number.isInteger(aheadMax) || aheadMax < 1)
    throw invalidOption('aheadMax must be a positive integer.');
  const nowMs = (): number => session.settings.runtime.monotonicMs();
  const controller = new AbortController();
  const abort = (): void => controller.abort();

  async function* read(): AsyncGenerator<unknown, void> {
    const deadlineMs = nowMs() + timeoutMs;
    let lastValue: unknown;
    let retry: RetryBackoff | undefined;
    signal?.addEventListener('abort', abort);
    try {
      while (!signal?.aborted) {
        const openedMs = nowMs();
        const attempt = new StreamAttempt(session, { ...target, resumes: resume && 1 }, payload, {
          aheadMax,
          timeoutMs: Math.max(1, deadlineMs - openedMs),
          signal: controller.signal,
        });
        while (!attempt.isDone) {
          if (attempt.hasValue) {
            retry = undefined;
            lastValue = attempt.take();
            yield lastValue;
          } else await attempt.waitForChange();
        }
        if (!attempt.failure || controller.signal.aborted) break;
        if (!resume) throw attempt.failure;
        if (nowMs() - openedMs > stableAfterMs) retry = undefined;
        retry ??= createRetryBackoff(
          session,
          Math.min(deadlineMs, nowMs() + resumeTimeoutMs),
          controller.signal,
        );
        await retry(attempt.failure);
        payload = resume(lastValue);
      }
      if (signal?.aborted) throw signal.reason;
    } finally {
      signal?.removeEventListener('abort', abort);
      abort();
    }
  }

  const values = read();
  const closeGenerator = values.return.bind(values);
  values.return = (value) => {
    // A generator that is waiting for a value would otherwise not close until that value arrives.
    abort();
    return closeGenerator(value);
  };
  return values;
}
