// Promises that settle in any case: by whoever has the answer, by their signal, or by their deadline. All deadlines of a node
// are under one timer.
import { ActorError, type Runtime } from '@actor/core';
import { Deadlines, onAbort, type Pending, shown } from '@actor/core/plugin';

/** How long somebody waits. */
export interface Patience {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface ExpectOptions extends Patience {
  /** What it rejects with at its deadline. */
  readonly late: () => ActorError;
  /** Called once, whatever the outcome is. */
  readonly settled?: () => void;
}

export class Expectations {
  readonly #runtime: Runtime;
  readonly #deadlines: Deadlines;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#deadlines = new Deadlines(runtime);
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID for no time; the signal's reason when it is aborted already. */
  open<T>(options: ExpectOptions): Expectation<T> {
    const { signal, timeoutMs } = options;
    signal?.throwIfAborted();
    if (!Number.isFinite(timeoutMs)) {
      const details = { path: 'timeoutMs', value: timeoutMs };
      throw new ActorError('ACTOR_CONFIG_INVALID', `timeoutMs is a number, not ${shown(timeoutMs)}.`, {
        details,
      });
    }
    return new Expectation(this.#deadlines, this.#runtime.monotonicMs() + timeoutMs, options);
  }

  /** See {@link Deadlines.disarmIfIdle}. */
  disarmIfIdle(): void {
    this.#deadlines.disarmIfIdle();
  }
}

const nobody = (): void => {};

export class Expectation<T> implements Pending {
  readonly promise: Promise<T>;
  readonly deadlineMs: number;
  before: Pending | undefined = undefined;
  after: Pending | undefined = undefined;
  readonly #deadlines: Deadlines;
  readonly #options: ExpectOptions;
  readonly #unlisten: (() => void) | undefined;
  #isSettled = false;
  #resolve: (value: T) => void = nobody;
  #reject: (error: unknown) => void = nobody;

  /** @internal `Expectations` opens them. */
  constructor(deadlines: Deadlines, deadlineMs: number, options: ExpectOptions) {
    this.#deadlines = deadlines;
    this.deadlineMs = deadlineMs;
    this.#options = options;
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    deadlines.add(this);
    const { signal } = options;
    this.#unlisten = signal && onAbort(signal, () => this.reject(signal.reason));
  }

  resolve(value: T): void {
    if (this.#isSettled) return;
    this.#deadlines.remove(this);
    this.#settle();
    this.#resolve(value);
  }

  reject(error: unknown): void {
    if (this.#isSettled) return;
    this.#deadlines.remove(this);
    this.#settle();
    this.#reject(error);
  }

  /** It has left the deadlines by itself. */
  expire(): void {
    this.#settle();
    this.#reject(this.#options.late());
  }

  #settle(): void {
    this.#isSettled = true;
    this.#unlisten?.();
    this.#options.settled?.();
  }
}
