// Congestion control for a snapshot download. It starts with one request in flight, and allows more only
// while responses are fast. On a slow link, parallel requests would queue until they time out, and would
// delay the leader's heartbeats too.

/** The maximum number of requests in flight for one download. */
const requestsMax = 4;
/** The maximum factor by which the timeout grows on a slow link. */
const timeoutGrowthFactorMax = 12;

export class DownloadWindow {
  readonly #initialTimeoutMs: number;
  #allowedRequests = 1;
  #timeoutMs: number;

  constructor(initialTimeoutMs: number) {
    this.#initialTimeoutMs = initialTimeoutMs;
    this.#timeoutMs = initialTimeoutMs;
  }

  /** The number of requests that may currently be in flight. */
  get allowedRequests(): number {
    return this.#allowedRequests;
  }

  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  /** Adjusts the window after a response that took `tookMs`. */
  onResponse(tookMs: number): void {
    const timeoutMs = this.#initialTimeoutMs;
    if (tookMs < timeoutMs / 20) this.#allowedRequests = Math.min(this.#allowedRequests + 1, requestsMax);
    else if (tookMs > timeoutMs / 10) this.#allowedRequests = Math.max(this.#allowedRequests - 1, 1);
  }

  /**
   * Handles a request timeout: doubles the timeout and allows only one request in flight. Requests that were
   * sent with an older, shorter timeout are ignored, so that concurrent timeouts double it only once.
   */
  onTimeout(timeoutMs: number): void {
    if (timeoutMs < this.#timeoutMs) return;
    this.#timeoutMs = Math.min(2 * timeoutMs, timeoutGrowthFactorMax * this.#initialTimeoutMs);
    this.#allowedRequests = 1;
  }
}
