// The φ accrual failure detector of Hayashibara, Défago, Yared and Katayama (SRDS 2004). Instead of a yes or
// no, it reports how unlikely the current silence is, given the heartbeat intervals seen so far. The caller
// supplies the time.

export interface PhiAccrualOptions {
  /**
   * The peer's announced heartbeat interval, in milliseconds. It serves as the estimate until there are
   * samples.
   */
  readonly expectedMs: number;
  /** The maximum number of interval samples. */
  readonly windowMax: number;
}

export class PhiAccrual {
  readonly expectedMs: number;
  readonly #intervalSamplesMax: number;
  readonly #intervals: number[] = [];
  #nextIndex = 0;
  #meanIntervalMs: number;
  #deviationMs: number;
  #lastArrivalMs: number;
  #lastSampledArrivalMs: number | undefined;
  #wasLastGapLong = false;

  /** Starts the detector as if a heartbeat had arrived at `nowMs`. */
  constructor(options: PhiAccrualOptions, nowMs: number) {
    this.expectedMs = options.expectedMs;
    this.#intervalSamplesMax = options.windowMax;
    this.#meanIntervalMs = options.expectedMs;
    this.#deviationMs = this.#deviationMinMs;
    this.#lastArrivalMs = nowMs;
  }

  recordArrival(nowMs: number): void {
    this.#lastArrivalMs = Math.max(nowMs, this.#lastArrivalMs);
    const intervalMs = nowMs - (this.#lastSampledArrivalMs ?? -Infinity);
    // An extra message between two heartbeats shows that the peer is alive, but is not a sample of its
    // interval.
    if (intervalMs < this.expectedMs / 2) return;
    this.#lastSampledArrivalMs = nowMs;
    if (intervalMs === Infinity) return;
    // A single long gap is treated as an outage and not sampled, because it would raise the mean and slow
    // down the detection of the next failure. Repeated long gaps are sampled, since the peer has then really
    // slowed down.
    const capMs = this.expectedMs * 4;
    const isOutage = intervalMs > capMs && !this.#wasLastGapLong;
    this.#wasLastGapLong = intervalMs > capMs;
    if (isOutage) return;
    this.#intervals[this.#nextIndex] = Math.min(intervalMs, capMs);
    this.#nextIndex = (this.#nextIndex + 1) % this.#intervalSamplesMax;
    const count = this.#intervals.length;
    this.#meanIntervalMs = this.#intervals.reduce((sum, each) => sum + each, 0) / count;
    const variance =
      this.#intervals.reduce((sum, each) => sum + (each - this.#meanIntervalMs) ** 2, 0) / count;
    this.#deviationMs = Math.max(Math.sqrt(variance), this.#deviationMinMs);
    // Heartbeats bunch up after a stall. A mean below the announced interval would make punctual heartbeats
    // look late.
    this.#meanIntervalMs = Math.max(this.#meanIntervalMs, this.expectedMs);
  }

  /**
   * Returns φ, the suspicion level at `nowMs`: −log10 of the probability that a live peer stays silent for
   * this long. At φ = 1, suspecting the peer is wrong one time in 10, and at φ = 8 one time in 10⁸.
   */
  phi(nowMs: number): number {
    const y = (nowMs - this.#lastArrivalMs - this.#meanIntervalMs) / this.#deviationMs;
    // This is the logistic approximation of the normal distribution's tail (Bowling et al. 2009), accurate to
    // 0.014 %.
    const e = Math.exp(-y * (1.5976 + 0.070566 * y * y));
    // Far out in the tail, `e` underflows to 0 and the result is Infinity, which correctly exceeds every
    // threshold.
    return y > 0 ? -Math.log10(e / (1 + e)) : -Math.log10(1 - 1 / (1 + e));
  }

  /**
   * Shortens the peer's measured silence by `ms`, the time during which this node was paused and couldn't
   * receive heartbeats.
   */
  discountPause(ms: number): void {
    this.#lastArrivalMs += ms;
    if (this.#lastSampledArrivalMs !== undefined) this.#lastSampledArrivalMs += ms;
  }

  // Perfectly regular heartbeats have zero deviation, so without a minimum the first small delay would cause
  // a suspicion.
  get #deviationMinMs(): number {
    return this.expectedMs / 4;
  }
}
