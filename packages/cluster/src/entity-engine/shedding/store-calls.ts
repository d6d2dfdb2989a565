// Measures the store calls of one entity type, to tell whether holding an ask back can help. A store that works in
// parallel has many calls in flight without a queue, and giving it fewer would only make their callers time out.

/** The time constant of `#recentMs`, the moving average of the calls' duration. */
const recentWindowMs = 250;
/**
 * The time constants with which the baseline, `#usualMs`, follows `#recentMs`. It rises slowly, so that a growing queue
 * doesn't become the baseline.
 */
const [riseWindowMs, fallWindowMs] = [30_000, 3_000];
/** Calls that take this much longer than usual are waiting in a queue. */
const queueingFactor = 1.5;
/** The number of calls over which the timeouts are averaged. */
const timeoutCount = 8;
/** A timeout below this fraction of the typical one is short. It suggests an ask that doesn't need the store. */
const shortTimeoutFraction = 0.5;

export class StoreCalls {
  /** The sums behind `#recentMs`. Each call is weighted by its duration, so that quick reads don't hide slow writes. */
  #durationSumMs = 0;
  #squareSum = 0;
  #recentMs = 0;
  #usualMs = 0;
  #lastEndMs = -Infinity;
  /** The moving average of 1 / timeout. Unlike a plain average, it is barely affected by a few very long timeouts. */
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
