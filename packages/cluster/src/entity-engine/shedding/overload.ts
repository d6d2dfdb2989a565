// Tracks whether a queue is overloaded, which is the precondition for rejecting its asks. Only a timeout starts an
// overload, so nothing is shed while every ask is answered in time. The overload ends when the queue has been short for
// a while. Rejections don't prolong it.

/** The tolerance for comparing timeouts. Asks sent with the same timeout arrive with slightly different ones. */
const sameTimeoutFactor = 1.01;

export class Overload {
  readonly #quietMs: number;
  #untilMs = -Infinity;
  /** The longest timeout that has expired in this overload, or 0 if there is no overload. */
  timeoutMs = 0;

  /** @param quietMs - how long the queue must stay short for the overload to end */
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

  /** Returns true if an ask with this timeout may be rejected. An ask with a longer one than has expired may succeed. */
  affects(timeoutMs: number): boolean {
    return this.timeoutMs > 0 && timeoutMs <= this.timeoutMs * sameTimeoutFactor;
  }
}
