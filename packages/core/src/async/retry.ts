// Repeats an operation that has failed, with a delay between the attempts.

import type { Runtime } from '../runtime/runtime.ts';
import { attemptMinMs } from './backoff.ts';
import { pause } from './pause.ts';

/**
 * The options of {@link retry}.
 * @experimental
 */
export interface RetryOptions {
  readonly runtime: Runtime;
  /**
   * Decides whether to make another attempt after `failures` failed ones. Without `untilMs`, it must bound the retries.
   * It may throw to replace the error.
   */
  readonly shouldRetry: (error: unknown, failures: number) => boolean;
  /** Returns the delay before the next attempt, usually from {@link backoffMs}. */
  readonly delayMs: (failures: number) => number;
  /** The deadline on the monotonic clock. A retry starts only if it has time before then. */
  readonly untilMs?: number | undefined;
  /** Stops the retries: the current delay ends, and the result rejects with the reason of the signal. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Calls `operation` with the remaining time until it succeeds, and returns its result.
 * @throws the error of the last attempt when `shouldRetry` returns false, or no time is left.
 * @experimental
 */
export async function retry<T>(
  operation: (remainingMs: number) => Promise<T>,
  { runtime, shouldRetry, delayMs, untilMs = Infinity, signal }: RetryOptions,
): Promise<T> {
  const remainingMs = (): number => untilMs - runtime.monotonicMs();
  signal?.throwIfAborted();
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await operation(Math.max(1, remainingMs()));
    } catch (error) {
      if (!shouldRetry(error, attempt)) throw error;
      const waitMs = delayMs(attempt);
      if (remainingMs() - waitMs < attemptMinMs) throw error;
      await pause(runtime, waitMs, signal);
      signal?.throwIfAborted();
      // A busy event loop can prolong the delay.
      if (remainingMs() < attemptMinMs) throw error;
    }
  }
}
