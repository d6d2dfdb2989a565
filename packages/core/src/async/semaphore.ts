// A counting semaphore, which limits how many operations run concurrently.

import { RingBuffer } from '../ring-buffer.ts';

/**
 * The bound on the queue of a {@link Semaphore}.
 * @experimental
 */
export interface SemaphoreQueueLimit {
  /** The maximum number of callers that may wait for a permit. */
  readonly waitingMax: number;
  /** Creates the error for a caller that finds the queue full. */
  readonly createError: (waitingMax: number) => Error;
}

/**
 * Hands out a fixed number of permits. When none is free, callers wait in first-in, first-out order.
 * @experimental
 */
export class Semaphore {
  readonly #queueLimit: SemaphoreQueueLimit | undefined;
  #freePermits: number;
  readonly #queue = new RingBuffer<() => void>();

  /** @param queueLimit - may be omitted if the number of callers is bounded in another way */
  constructor(permits: number, queueLimit?: SemaphoreQueueLimit) {
    this.#freePermits = permits;
    this.#queueLimit = queueLimit;
  }

  /** The number of callers that are waiting for a permit. */
  get waiting(): number {
    return this.#queue.length;
  }

  /**
   * Waits for a permit, and resolves with the function that releases it. The caller must call that function exactly once.
   * @throws the error of the queue limit if the queue is full.
   */
  async acquire(): Promise<() => void> {
    if (this.#freePermits > 0) this.#freePermits -= 1;
    else {
      const limit = this.#queueLimit;
      if (limit !== undefined && this.waiting >= limit.waitingMax) throw limit.createError(limit.waitingMax);
      await new Promise<void>((resolve) => this.#queue.push(resolve));
    }
    return this.#releasePermit;
  }

  /** Passes the permit directly to the first waiting caller, so that a new caller can't overtake the queue. */
  readonly #releasePermit = (): void => {
    const next = this.#queue.shift();
    if (next === undefined) this.#freePermits += 1;
    else next();
  };
}
