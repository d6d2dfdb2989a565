// Lets the callers that one full mailbox has rejected retry in turn. With a backoff each, their attempts would grow with
// the square of their number.
//
// A caller whose attempt was admitted lets two others try, so the queue drains as fast as the mailbox does, and each
// admitted call causes at most one further rejection. A timer lets one caller try as well, because other senders may
// have filled the mailbox.

import type { Runtime, Timer } from '../runtime/runtime.ts';

type Timers = Pick<Runtime, 'after'>;

/** The shortest time between two callers that the timer releases. */
const probeMinMs = 25;

/** The queues that have callers, by mailbox. */
const queuesByRuntime = new WeakMap<Timers, Map<string, RetryQueue>>();

/**
 * Calls `release` when it is the caller's turn to retry, and returns the function that leaves the queue earlier. A caller
 * that waits alone is released after `backoffMs`.
 * @experimental
 */
export function joinRetryQueue(
  runtime: Timers,
  mailbox: string,
  backoffMs: number,
  release: () => void,
): () => void {
  const queues = queuesByRuntime.get(runtime) ?? new Map<string, RetryQueue>();
  const queue = queues.get(mailbox) ?? new RetryQueue(runtime, () => queues.delete(mailbox));
  queuesByRuntime.set(runtime, queues.set(mailbox, queue));
  queue.add(release, backoffMs);
  return () => queue.delete(release);
}

/**
 * Reports that the mailbox has not rejected an attempt.
 * @experimental
 */
export function recordAdmission(runtime: Timers, mailbox: string): void {
  const queue = queuesByRuntime.get(runtime)?.get(mailbox);
  queue?.releaseNext();
  queue?.releaseNext();
}

class RetryQueue {
  readonly #runtime: Timers;
  readonly #onEmpty: () => void;
  /** The backoff of each waiting caller, by the function that releases it. */
  readonly #waiting = new Map<() => void, number>();
  /** A new iterator would pass over all deleted entries again. */
  readonly #order = this.#waiting.keys();
  #timer: Timer | undefined;

  constructor(runtime: Timers, onEmpty: () => void) {
    this.#runtime = runtime;
    this.#onEmpty = onEmpty;
  }

  add(release: () => void, backoffMs: number): void {
    this.#waiting.set(release, backoffMs);
    if (this.#timer === undefined) this.#probeAfter(backoffMs);
  }

  delete(release: () => void): void {
    if (!this.#waiting.delete(release) || this.#waiting.size > 0) return;
    this.#timer?.cancel();
    this.#onEmpty();
  }

  #probeAfter(ms: number): void {
    this.#timer = this.#runtime.after(ms, () => {
      const backoffMs = this.releaseNext();
      const { size } = this.#waiting;
      if (size > 0) this.#probeAfter(Math.max(probeMinMs, backoffMs / (size + 1)));
    });
  }

  /** Returns the backoff of the released caller. */
  releaseNext(): number {
    const release = this.#waiting.size > 0 ? this.#order.next().value : undefined;
    if (release === undefined) return 0;
    const backoffMs = this.#waiting.get(release) ?? 0;
    this.delete(release);
    release();
    return backoffMs;
  }
}
