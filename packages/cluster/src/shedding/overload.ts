// Remembers that callers have timed out in a queue. Only that starts an overload, so a load that is answered in full
// is never shed.

export class Overload {
  readonly #quietMs: number;
  #untilMs = -Infinity;
  #longestTimeoutMs = 0;

  /** @param quietMs - the overload ends after this time in which nothing has prolonged it */
  constructor(quietMs = 3_000) {
    this.#quietMs = quietMs;
  }

  noteTimeout(timeoutMs: number, nowMs: number): void {
    this.#longestTimeoutMs = Math.max(timeoutMs, nowMs < this.#untilMs ? this.#longestTimeoutMs : 0);
    this.prolong(nowMs);
  }

  prolong(nowMs: number): void {
    this.#untilMs = nowMs + this.#quietMs;
  }

  /** Returns true if an ask with this timeout may be shed. A short timeout proves nothing about much longer ones. */
  affects(timeoutMs: number, nowMs: number): boolean {
    return nowMs < this.#untilMs && timeoutMs <= 2 * this.#longestTimeoutMs;
  }
}
