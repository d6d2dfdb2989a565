// Measures the store calls of one entity type, to tell whether holding an ask back can help. A store that works in
// parallel has many calls in flight without a queue, and giving it fewer would only make their callers time out.

/** The time constant of the recent duration. */
const recentWindowMs = 250;
/** The time constants with which the usual duration follows the recent one. A growing queue must not become usual. */
const [riseWindowMs, fallWindowMs] = [30_000, 3_000];
/** Calls that take this much longer than usual are waiting in a queue. */
const queueingFactor = 1.5;
/** The number of calls over which the timeouts are averaged. */
const timeoutCount = 8;
/** An ask with less than this part of the typical timeout is of another sort, and may need no store. */
const shortTimeoutFraction = 0.5;

export class StoreCalls {
  /** The recent duration is weighted by duration, so that quick reads among the writes don't change it. */
  #durationSumMs = 0;
  #squareSum = 0;
  #recentMs = 0;
  #usualMs = 0;
  #lastEndMs = -Infinity;
  /** The mean of the reciprocals of the timeouts, on which a few very long timeouts have little effect. */
  #urgency = 0;

  /** True while calls take much longer than usual. */
  get isQueueing(): boolean {
    return this.#recentMs > this.#usualMs * queueingFactor;
  }

  /** Returns true if this timeout is much shorter than those of the asks that the store has recently served. */
  isShortTimeout(timeoutMs: number): boolean {
    return timeoutMs * this.#urgency < shortTimeoutFraction;
  }

  /** @param timeoutMs - the timeout of the entity's last new ask, or 0 if it has had none */
  noteSuccess(startMs: number, nowMs: number, timeoutMs: number): void {
    const [durationMs, elapsedMs] = [nowMs - startMs, nowMs - this.#lastEndMs];
    const weight = Math.exp(-elapsedMs / recentWindowMs);
    this.#durationSumMs = this.#durationSumMs * weight + durationMs;
    this.#squareSum = this.#squareSum * weight + durationMs ** 2;
    this.#recentMs = this.#durationSumMs === 0 ? 0 : this.#squareSum / this.#durationSumMs;
    const windowMs = this.#recentMs > this.#usualMs ? riseWindowMs : fallWindowMs;
    this.#usualMs += (this.#recentMs - this.#usualMs) * Math.min(1, elapsedMs / windowMs);
    this.#lastEndMs = nowMs;
    if (timeoutMs > 0) this.#urgency += (1 / timeoutMs - this.#urgency) / timeoutCount;
  }
}
