// Remembers that callers have timed out in a queue. Only that starts an overload, so a load that is answered in full
// is never shed.

/** An overload ends after this time without a timeout or a rejection. */
const quietMs = 3_000;

export class Overload {
  #untilMs = -Infinity;
  #longestTimeoutMs = 0;

  noteTimeout(timeoutMs: number, nowMs: number): void {
    this.#longestTimeoutMs = Math.max(timeoutMs, nowMs < this.#untilMs ? this.#longestTimeoutMs : 0);
    this.prolong(nowMs);
  }

  prolong(nowMs: number): void {
    this.#untilMs = nowMs + quietMs;
  }

  /** Returns true if an ask with this timeout may be shed. A short timeout proves nothing about much longer ones. */
  affects(timeoutMs: number, nowMs: number): boolean {
    return nowMs < this.#untilMs && timeoutMs <= 2 * this.#longestTimeoutMs;
  }
}
