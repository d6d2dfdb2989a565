// Pending requests that always settle: with a result, when their signal aborts, or at their deadline. All
// deadlines share one timer.
import { onAbort } from '../abort.ts';
import { shown } from '../argument-checks.ts';
import { type ActorError, configError } from '../errors.ts';
import { Deadlines, type Pending } from '../runtime/deadlines.ts';
import type { Runtime } from '../runtime/runtime.ts';

/** The timeout and abort signal of a request. */
export interface RequestTimeout {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface PendingRequestOptions extends RequestTimeout {
  /** Creates the error with which the request rejects at its deadline. */
  readonly timeoutError: () => ActorError;
  /** Called once when the request settles, whatever the outcome. */
  readonly onSettled?: (() => void) | undefined;
}

/** Creates requests that always settle. @experimental */
export class PendingRequests {
  readonly #runtime: Runtime;
  readonly #deadlines: Deadlines;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#deadlines = new Deadlines(runtime);
  }

  /**
   * Creates a pending request.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if `timeoutMs` is not finite, or the signal's reason if
   * it is already aborted.
   */
  open<T>(options: PendingRequestOptions): PendingRequest<T> {
    const { signal, timeoutMs } = options;
    signal?.throwIfAborted();
    if (!Number.isFinite(timeoutMs)) {
      const details = { path: 'timeoutMs', value: timeoutMs };
      throw configError(`timeoutMs must be a finite number, not ${shown(timeoutMs)}.`, details);
    }
    return new PendingRequest(this.#deadlines, this.#runtime.monotonicMs() + timeoutMs, options);
  }

  /** Cancels the shared timer if no request is pending. */
  disarmIfIdle(): void {
    this.#deadlines.disarmIfIdle();
  }
}

const noop = (): void => {};

/** A request that settles with its result, at its deadline, or when its signal aborts. @experimental */
export class PendingRequest<T> implements Pending {
  readonly promise: Promise<T>;
  readonly deadlineMs: number;
  before: Pending | undefined = undefined;
  after: Pending | undefined = undefined;
  readonly #deadlines: Deadlines;
  readonly #options: PendingRequestOptions;
  readonly #removeAbortListener: (() => void) | undefined;
  #isSettled = false;
  #resolve: (value: T) => void = noop;
  #reject: (error: unknown) => void = noop;

  /** @internal Use `PendingRequests.open`. */
  constructor(deadlines: Deadlines, deadlineMs: number, options: PendingRequestOptions) {
    this.#deadlines = deadlines;
    this.deadlineMs = deadlineMs;
    this.#options = options;
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    deadlines.add(this);
    const { signal } = options;
    this.#removeAbortListener = signal && onAbort(signal, () => this.reject(signal.reason));
  }

  get isSettled(): boolean {
    return this.#isSettled;
  }

  resolve(value: T): void {
    if (this.#isSettled) return;
    this.#deadlines.remove(this);
    this.#markSettled();
    this.#resolve(value);
  }

  reject(error: unknown): void {
    if (this.#isSettled) return;
    this.#deadlines.remove(this);
    this.#markSettled();
    this.#reject(error);
  }

  /** Rejects with the timeout error. The deadline queue has already removed this request. */
  expire(): void {
    this.#markSettled();
    this.#reject(this.#options.timeoutError());
  }

  #markSettled(): void {
    this.#isSettled = true;
    this.#removeAbortListener?.();
    this.#options.onSettled?.();
  }
}
