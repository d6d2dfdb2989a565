// Computes the delays between retries: exponential backoff and jitter.

/**
 * The range of an exponential backoff.
 * @experimental
 */
export interface Backoff {
  /** The delay after the first failure. */
  readonly minMs: number;
  /** The longest delay. */
  readonly maxMs: number;
}

/**
 * The least time with which a retry starts. With less it could only time out, which would hide the real error and make
 * the outcome unknown.
 * @experimental
 */
export const attemptMinMs = 10;

/** The largest exponent for which a power of two is finite. Without this cap, a `minMs` of 0 would eventually yield `NaN`. */
const exponentMax = 1_023;

/**
 * Returns the delay after `failures` consecutive failures (1 or more). The delay starts at `minMs` and doubles with each failure, up to
 * `maxMs`.
 * @experimental
 */
export function backoffMs({ minMs, maxMs }: Backoff, failures: number): number {
  return Math.min(maxMs, minMs * 2 ** Math.min(failures - 1, exponentMax));
}

/**
 * Shortens a delay by a random amount, so that callers that failed together don't retry together.
 * @param random - a number from 0 to 1, usually from `runtime.random()`
 * @param fraction - the largest part of the delay that may be removed
 * @experimental
 */
export function withJitter(delayMs: number, random: number, fraction: number = 0.5): number {
  return delayMs * (1 - random * fraction);
}
