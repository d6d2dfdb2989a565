// Tells whether the asks of a queue may be rejected at all. Only a timeout starts an overload, so a load that is answered
// in full is never shed. It ends when the queue has been short for a while. A rejection has no effect on it.

/** Equal timeouts differ a little when their asks arrive. */
const sameTimeoutFactor = 1.01;

export class Overload {
  readonly #quietMs: number;
  #untilMs = -Infinity;
  /** The longest timeout that has expired in this overload, or 0 if there is no overload. */
  timeoutMs = 0;

  /** @param quietMs - the time for which the queue must be short */
  constructor(quietMs = 3_000) {
    this.#quietMs = quietMs;
  }

  noteTimeout(timeoutMs: number, nowMs: number): void {
    this.timeoutMs = Math.max(timeoutMs, this.timeoutMs);
    this.#untilMs = nowMs + this.#quietMs;
  }

  /** Call it when an ask arrives, before `affects`. */
  noteQueue(isLong: boolean, nowMs: number): void {
    if (isLong) this.#untilMs = nowMs + this.#quietMs;
    else if (nowMs >= this.#untilMs) this.timeoutMs = 0;
  }

  /** Returns true if an ask with this timeout may be rejected. A timeout proves nothing about longer ones. */
  affects(timeoutMs: number): boolean {
    return this.timeoutMs > 0 && timeoutMs <= this.timeoutMs * sameTimeoutFactor;
  }
}
