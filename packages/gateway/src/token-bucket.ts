// A token bucket rate limiter.

export class TokenBucket {
  readonly #refillMsPerToken: number;
  readonly #burstMs: number;
  /** The time at which the bucket will be full again. */
  #fullAtMs = -Infinity;

  /** @param burstMs - The time in which an empty bucket refills completely. */
  constructor(perSecond: number, burstMs = 1_000) {
    this.#burstMs = burstMs;
    this.#refillMsPerToken = 1_000 / perSecond;
  }

  /**
   * Takes a token and returns 0. If none is available, returns the number of milliseconds until the next one.
   */
  take(nowMs: number): number {
    const fullMs = Math.max(this.#fullAtMs, nowMs) + this.#refillMsPerToken;
    // The extra 0.001 ms tolerates floating-point rounding errors.
    if (fullMs - nowMs > this.#burstMs + 0.001) return Math.ceil(fullMs - nowMs - this.#burstMs);
    this.#fullAtMs = fullMs;
    return 0;
  }
}
