// Runs one stream handler. Values are pulled one at a time, only when the consumer has granted credit, and
// through the dispatcher. A stream whose values are always ready therefore can't starve timers and sockets.

import { isThenable } from '../async/thenable.ts';
import type { Runnable } from '../kernel/dispatcher.ts';
import type { Envelope, Headers } from '../contract/envelope.ts';
import type { ActorError } from '../errors.ts';
import { leaseLostError } from '../contract/caller-errors.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { StreamSink } from '../contract/reply.ts';
import { Run, type Caller } from '../kernel/run.ts';
import type { Tenure } from '../kernel/tenure.ts';

export class StreamRun implements Runnable, Caller {
  readonly self: ActorRef;
  readonly tenure: Tenure | undefined;
  readonly envelope: Envelope;
  readonly #kernel: Kernel;
  readonly #consumer: StreamSink;
  readonly #controller = new AbortController();
  readonly #onEnd: (failure: { readonly error: unknown } | undefined) => void;
  readonly #onValue: (() => void) | undefined;
  readonly #runId: number;
  #iterator: AsyncIterator<unknown> | undefined;
  #cause: Run | undefined;
  #isPulling = false;
  #hasEnded = false;

  constructor(
    kernel: Kernel,
    actor: Pick<Caller, 'self' | 'tenure'> & {
      readonly envelope: Envelope;
      readonly sink: StreamSink;
      readonly onValue: (() => void) | undefined;
    },
    onEnd: (failure: { readonly error: unknown } | undefined) => void,
  ) {
    this.self = actor.self;
    this.tenure = actor.tenure;
    this.envelope = actor.envelope;
    this.#kernel = kernel;
    this.#consumer = actor.sink;
    this.#onValue = actor.onValue;
    this.#onEnd = onEnd;
    this.#runId = kernel.nextRunId();
  }

  get sender(): ActorRef | undefined {
    return this.envelope.sender;
  }

  get headers(): Headers | undefined {
    return this.envelope.headers;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get stopping(): AbortSignal {
    return this.signal;
  }

  cause(): Run {
    this.#cause ??= new Run(this, this.#runId, this.#consumer);
    return this.#cause;
  }

  /** Calls the handler to get its iterable. An interceptor may wrap that iterable in a promise. */
  start(handler: () => unknown): void {
    this.#consumer.onAbort = (reason) => this.#stop(reason);
    this.#consumer.onCredit = () => this.#schedule();
    const kernel = this.#kernel;
    const before = kernel.currentCaller;
    kernel.currentCaller = this;
    try {
      const values = kernel.runAs(this, handler);
      const iterable = isThenable(values) ? awaitAndIterate(values) : values;
      this.#iterator = (iterable as AsyncIterable<unknown>)[Symbol.asyncIterator]();
    } catch (error) {
      this.#fail(error);
      return;
    } finally {
      kernel.currentCaller = before;
    }
    this.#schedule();
  }

  /** Ends the stream with an error, because its actor is stopping or restarting. */
  stop(error: ActorError): void {
    if (this.#hasEnded) return;
    this.#consumer.onAbort = undefined;
    this.#consumer.reject(error);
    this.#stop(error);
  }

  run(): number {
    const iterator = this.#iterator;
    if (this.#hasEnded || iterator === undefined) return 1;
    // The stream may have been paused since it was scheduled, which sets its credit to 0. It is scheduled
    // again when credit is granted.
    if (this.#consumer.credit <= 0) {
      this.#isPulling = false;
      return 1;
    }
    try {
      Promise.resolve(this.#kernel.runAs(this, () => iterator.next()))
        .then((result) => this.#onResult(result))
        .catch((error: unknown) => this.#fail(error));
    } catch (error) {
      this.#fail(error);
    }
    this.#kernel.dispatcher.endItem(false, true);
    return 1;
  }

  // An iterator that violates the iterator protocol makes this method throw, which fails the stream.
  #onResult(result: IteratorResult<unknown>): void {
    this.#isPulling = false;
    if (this.#hasEnded) return;
    if (typeof result !== 'object')
      throw new TypeError("The stream handler's iterator returned a result that is not an object.");
    if (this.tenure?.isHeld === false) this.stop(leaseLostError(this.self.address, 'unknown'));
    else if (result.done === true) {
      this.#consumer.end();
      this.#end(undefined);
    } else {
      this.#onValue?.();
      this.#consumer.next(result.value);
      this.#schedule();
    }
  }

  #fail(error: unknown): void {
    if (!this.#hasEnded) this.#end({ error });
  }

  #schedule(): void {
    if (this.#isPulling || this.#hasEnded || this.#consumer.closed || this.#consumer.credit <= 0) return;
    this.#isPulling = true;
    this.#kernel.dispatcher.schedule(this);
  }

  #stop(reason: unknown): void {
    if (this.#hasEnded) return;
    this.#end(undefined);
    const kernel = this.#kernel;
    const before = kernel.currentCaller;
    kernel.currentCaller = this;
    try {
      kernel.runIsolated(() => this.#controller.abort(reason));
      // Ask the handler's generator to finish. If the generator is in the middle of an `await`, its `finally`
      // block runs only after that. Errors from the generator are ignored, because the stream has already
      // ended.
      const returned: unknown = kernel.runAs(this, () => this.#iterator?.return?.());
      Promise.resolve(returned).catch(() => {});
    } catch {
      // A synchronous error from the iterator's `return` is ignored too, because the stream has already
      // ended.
    } finally {
      kernel.currentCaller = before;
    }
  }

  #end(failure: { readonly error: unknown } | undefined): void {
    this.#hasEnded = true;
    this.#consumer.onCredit = undefined;
    this.#onEnd(failure);
  }
}

function awaitAndIterate(thenable: PromiseLike<unknown>): AsyncIterable<unknown> {
  const values = Promise.resolve(thenable);
  // The generator awaits the promise only when it is first pulled, which a cancelled stream never is.
  values.catch(() => {});
  return (async function* () {
    yield* (await values) as AsyncIterable<unknown>;
  })();
}
