// Computes the delays between requests: backoff after failures, and the rate limit of blocking queries.

import { backoffMs, withJitter } from '@actor/core/plugin';

const backoff = { minMs: 100, maxMs: 5_000 };
/** After a burst of two, a watch sends one blocking query per interval. */
const intervalMs = 1_000;

/** Returns the delay after `failures` consecutive failures: exponential, capped, and reduced by up to half by `random`. */
export function retryDelayMs(failures: number, random: number): number {
  return withJitter(backoffMs(backoff, failures), random);
}

/** A token bucket with a burst of two, which Consul's documentation recommends for blocking queries. */
export class RateLimiter {
  #bucketFullAtMs = -Infinity;

  /** Takes a token, and returns how long the caller must wait before using it. */
  takeToken(nowMs: number): number {
    const delayMs = Math.max(0, this.#bucketFullAtMs - intervalMs - nowMs);
    this.#bucketFullAtMs = Math.max(this.#bucketFullAtMs, nowMs) + intervalMs;
    return delayMs;
  }
}
