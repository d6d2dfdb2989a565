// A rate with bursts of one second's worth.

export class TokenBucket {
  readonly #costMs: number;
  /** The bucket is full from this time on. */
  #fullMs = -Infinity;

  constructor(perSecond: number) {
    this.#costMs = 1_000 / perSecond;
  }

  /** Takes a token and returns 0, or returns how many milliseconds it is until there is one. */
  take(nowMs: number): number {
    const fullMs = Math.max(this.#fullMs, nowMs) + this.#costMs;
    // Sums of fractions may be a little too large.
    if (fullMs - nowMs > 1_000.001) return Math.ceil(fullMs - nowMs - 1_000);
    this.#fullMs = fullMs;
    return 0;
  }
}
