// A stream that reopens itself when its actor moves or its node is lost, with a payload that continues from
// the last value.

import { isActorError } from '../errors.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { attemptMinMs } from '../async/backoff.ts';
import { mayFareBetter, waitBeforeRetry, retryDelayMaxMs } from './retry.ts';
import type { Tenure } from '../kernel/tenure.ts';

export interface ResumedStreamOptions {
  readonly kernel: Kernel;
  readonly recipient: Pick<Recipient, 'uid'>;
  /**
   * The lease of the sending entity, which must still be held for a message to be sent. It is undefined if
   * the sender is not an entity.
   */
  readonly tenure: Tenure | undefined;
  readonly signal: AbortSignal | undefined;
  /** The time limit for the whole stream, or Infinity. */
  readonly timeoutMs: number;
  readonly resumeTimeoutMs: number;
  readonly resume: (last: unknown) => unknown;
  /** Opens a stream with the given time limit. */
  readonly open: (payload: unknown, timeoutMs: number) => AsyncIterableIterator<unknown>;
}

const doneResult: IteratorResult<unknown> = { value: undefined, done: true };

export class ResumedStream implements AsyncIterableIterator<unknown> {
  readonly #options: ResumedStreamOptions;
  readonly #endController = new AbortController();
  #currentStream: AsyncIterableIterator<unknown>;
  #lastValue: unknown;
  /** Serializes the calls of `next`, so that they resolve in call order. */
  #lastRead: Promise<unknown> = Promise.resolve();
  #deadlineMs: number | undefined;
  #openedAtMs = 0;
  /** The time at which the current series of failed attempts began. */
  #failingSinceMs: number | undefined;
  #attemptCount = 0;

  constructor(payload: unknown, options: ResumedStreamOptions) {
    this.#options = options;
    this.#currentStream = options.open(payload, options.timeoutMs);
  }

  next(): Promise<IteratorResult<unknown>> {
    const next = this.#lastRead.then(() => this.#next());
    this.#lastRead = next.catch(() => {});
    return next;
  }

  async return(): Promise<IteratorResult<unknown>> {
    this.#endController.abort();
    await this.#currentStream.return?.();
    return doneResult;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #next(): Promise<IteratorResult<unknown>> {
    const { kernel, timeoutMs } = this.#options;
    if (this.#deadlineMs === undefined) {
      this.#openedAtMs = kernel.runtime.monotonicMs();
      this.#deadlineMs = this.#openedAtMs + timeoutMs;
    }
    for (;;) {
      if (this.#endController.signal.aborted) return doneResult;
      try {
        const result = await this.#currentStream.next();
        if (result.done === true) this.#endController.abort();
        else this.#lastValue = result.value;
        this.#failingSinceMs = undefined;
        return result;
      } catch (error) {
        await this.#reopen(error, this.#deadlineMs);
      }
    }
  }

  /**
   * Reopens the stream after a backoff.
   * @throws the given error if a retry can't help or the time is up.
   */
  async #reopen(error: unknown, untilMs: number): Promise<void> {
    const { kernel, recipient, tenure, signal, resumeTimeoutMs, resume, open } = this.#options;
    const { runtime } = kernel;
    const nowMs = runtime.monotonicMs();
    // The retry delay and the time limit for retries are reset if this is the first failure. They are also
    // reset if the reopened stream stayed open for longer than the maximum retry delay, because it then
    // counts as recovered even if it produced no value.
    if (this.#failingSinceMs === undefined || nowMs - this.#openedAtMs > retryDelayMaxMs) {
      this.#failingSinceMs = nowMs;
      this.#attemptCount = 0;
    }
    const remainingMs = (): number =>
      Math.min(untilMs, (this.#failingSinceMs ?? 0) + resumeTimeoutMs) - runtime.monotonicMs();
    const maySend = (): boolean => !kernel.stopped && tenure?.isHeld !== false;
    const isPermanent = signal?.aborted === true || !isActorError(error) || !mayFareBetter(error, recipient);
    if (isPermanent || !maySend() || remainingMs() <= 0) this.#fail(error);
    this.#attemptCount += 1;
    await waitBeforeRetry(kernel, this.#attemptCount, remainingMs(), signal, this.#endController.signal);
    if (this.#endController.signal.aborted) return;
    signal?.throwIfAborted();
    if (!maySend() || remainingMs() < attemptMinMs) this.#fail(error);
    this.#openedAtMs = runtime.monotonicMs();
    this.#currentStream = open(resume(this.#lastValue), untilMs - this.#openedAtMs);
  }

  #fail(error: unknown): never {
    this.#endController.abort();
    throw error;
  }
}
