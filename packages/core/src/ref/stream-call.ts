// The consumer's side of a stream. Credit is granted as values are consumed, so the handler is at most
// `aheadMax` values ahead and the buffer is bounded.

import { onAbort } from '../abort.ts';
import type { Pending } from '../runtime/deadlines.ts';
import { ActorError } from '../errors.ts';
import { invalidReplyError, askTimeoutError } from '../contract/caller-errors.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Run } from '../kernel/run.ts';
import type { Method } from '../contract/method.ts';
import type { Answer, Stage, StreamSink, Withdrawal } from '../contract/reply.ts';
import { conform } from '../contract/standard-schema.ts';

export interface StreamCallOptions {
  readonly kernel: Pick<Kernel, 'deadlines' | 'runtime'>;
  readonly recipient: { readonly address: string };
  readonly method: Method;
  readonly cause: Run | undefined;
  readonly aheadMax: number;
  /** The time limit for the stream, or Infinity. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Sends the request. It is called at the first `next`. */
  readonly open: (sink: StreamCall) => void;
}

interface PendingRead {
  readonly resolve: (result: IteratorResult<unknown>) => void;
  readonly reject: (error: unknown) => void;
}

const doneResult: IteratorResult<unknown> = { value: undefined, done: true };

/** Receives the values of a stream and buffers them for the consumer, which reads them through `iterator`. */
export class StreamCall implements StreamSink, Pending {
  readonly cause: Run | undefined;
  readOnlyFor: string | undefined;
  readonly timeoutMs: number;
  /** The deadline, which is set when the stream is opened. */
  deadlineMs: number = Infinity;
  stage: Stage = 'queued';
  withdrawn: Withdrawal | undefined;
  closed = false;
  loopback: StreamSink['loopback'] = undefined;
  credit: number;
  onAbort: ((reason: unknown) => void) | undefined;
  onCredit: ((added: number) => void) | undefined;
  onClosed: (() => void) | undefined;
  onAnswer: ((answer: Answer) => void) | undefined;
  before: Pending | undefined;
  after: Pending | undefined;
  readonly #options: StreamCallOptions;
  readonly #creditBatchSize: number;
  readonly #pendingReads: PendingRead[] = [];
  readonly #buffer: unknown[] = [];
  #isOpened = false;
  #removeAbortListener: (() => void) | undefined;
  /** The number of values consumed since credit was last granted. */
  #valuesConsumedSinceCreditGrant = 0;
  /** The error that the iteration throws after the buffered values. */
  #failure: { readonly error: unknown } | undefined;

  constructor(options: StreamCallOptions) {
    this.#options = options;
    this.cause = options.cause;
    this.readOnlyFor = options.cause?.readOnlyFor;
    this.timeoutMs = options.timeoutMs;
    this.credit = options.aheadMax;
    // Credit is granted in batches of half of `aheadMax`. That keeps the producer busy, while a remote
    // producer gets only a few credit messages.
    this.#creditBatchSize = Math.ceil(options.aheadMax / 2);
  }

  get kind(): 'stream' {
    return 'stream';
  }

  next(produced: unknown): void {
    if (this.closed) return;
    let given = produced;
    try {
      if (this.loopback !== undefined) given = this.loopback.value(produced);
    } catch (error) {
      return this.#fail(error as ActorError);
    }
    const { method, recipient } = this.#options;
    const checked = method.reply === undefined ? { value: given } : conform(method.reply, given);
    if (checked.why !== undefined) {
      this.#fail(invalidReplyError(recipient.address, method, checked.why));
      return;
    }
    if (this.credit <= 0) {
      this.#fail(
        new ActorError(
          'ACTOR_BAD_FRAME',
          "The stream's producer sent more values than the consumer had requested.",
        ),
      );
      return;
    }
    const { value } = checked;
    this.credit -= 1;
    const waiter = this.#pendingReads.shift();
    if (waiter === undefined) {
      this.#buffer.push(value);
      return;
    }
    waiter.resolve({ value, done: false });
    this.#grantCredit();
  }

  end(): void {
    this.#close(undefined);
  }

  reject(error: ActorError): void {
    this.#close({ error: this.loopback?.error(error) ?? error });
  }

  /** Called by the timing wheel when the deadline has passed. */
  expire(): void {
    const { recipient, method } = this.#options;
    this.deadlineMs = Infinity;
    this.#cancel('expired', { error: askTimeoutError(recipient.address, method, this) });
  }

  /** Returns the consumer's iterator. Its `return` method, which `break` calls, cancels the stream. */
  iterator(): AsyncIterableIterator<unknown> {
    const iterator: AsyncIterableIterator<unknown> = {
      next: () => this.#pull(),
      return: () => {
        this.#cancel('cancelled', undefined);
        return Promise.resolve(doneResult);
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  #pull(): Promise<IteratorResult<unknown>> {
    this.#start();
    if (this.#buffer.length > 0) {
      const value = this.#buffer.shift();
      this.#grantCredit();
      return Promise.resolve({ value, done: false });
    }
    if (!this.closed) return new Promise((resolve, reject) => this.#pendingReads.push({ resolve, reject }));
    const failure = this.#failure;
    this.#failure = undefined;
    return failure === undefined ? Promise.resolve(doneResult) : Promise.reject(failure.error);
  }

  #start(): void {
    if (this.#isOpened || this.closed) return;
    this.#isOpened = true;
    const { signal, open, timeoutMs, kernel } = this.#options;
    if (signal?.aborted === true) {
      this.#close({ error: signal.reason });
      return;
    }
    if (signal !== undefined)
      this.#removeAbortListener = onAbort(signal, () => this.#cancel('cancelled', { error: signal.reason }));
    if (timeoutMs < Infinity) {
      this.deadlineMs = kernel.runtime.monotonicMs() + timeoutMs;
      kernel.deadlines.add(this);
    }
    open(this);
  }

  #grantCredit(): void {
    this.#valuesConsumedSinceCreditGrant += 1;
    if (this.#valuesConsumedSinceCreditGrant < this.#creditBatchSize || this.closed) return;
    const added = this.#valuesConsumedSinceCreditGrant;
    this.#valuesConsumedSinceCreditGrant = 0;
    this.credit += added;
    this.onCredit?.(added);
  }

  /** Fails the stream and cancels the producer. The consumer gets the buffered values before the error. */
  #fail(error: ActorError): void {
    this.reject(error);
    this.onAbort?.(error);
  }

  /** Cancels the stream for the consumer, and discards the buffered values. */
  #cancel(why: Withdrawal, failure: { readonly error: unknown } | undefined): void {
    this.#buffer.length = 0;
    if (this.closed) return;
    this.withdrawn = why;
    this.#close(failure);
    this.onAbort?.(
      failure === undefined
        ? new DOMException('The consumer ended the stream.', 'AbortError')
        : failure.error,
    );
  }

  #close(failure: { readonly error: unknown } | undefined): void {
    if (this.closed) return;
    this.closed = true;
    this.#failure = failure;
    this.#removeAbortListener?.();
    if (this.deadlineMs < Infinity) this.#options.kernel.deadlines.remove(this);
    this.onClosed?.();
    this.onAnswer?.(failure ?? { value: undefined });
    const first = this.#pendingReads.shift();
    if (first !== undefined && failure !== undefined) {
      this.#failure = undefined;
      first.reject(failure.error);
    } else first?.resolve(doneResult);
    for (const waiter of this.#pendingReads.splice(0)) waiter.resolve(doneResult);
  }
}
