// The request timeout and the backoff between attempts.

import { ActorError, type Runtime } from '@actor/core';
import { backoffMs, withJitter, withTimeout } from '@actor/core/plugin';

/**
 * Returns the delay after `failures` (1 or more) consecutive failures: exponential, with jitter so that nodes
 * don't retry in step.
 */
export function retryDelayMs(failures: number, random: number): number {
  return withJitter(backoffMs({ minMs: 100, maxMs: 5_000 }, failures), random);
}

export interface RequestTimeoutOptions {
  readonly runtime: Runtime;
  readonly ms: number;
  readonly signal: AbortSignal;
}

/**
 * Settles like the promise, unless the timeout expires or the signal aborts first.
 * @throws {@link ActorError} ACTOR_DISCOVERY_UNAVAILABLE on a timeout, or the signal's reason if it aborts.
 */
export function withRequestTimeout<T>(
  promise: Promise<T>,
  { runtime, ms, signal }: RequestTimeoutOptions,
): Promise<T> {
  const onTimeout = (): never => {
    throw new ActorError('ACTOR_DISCOVERY_UNAVAILABLE', `etcd did not respond within ${ms} ms.`);
  };
  return withTimeout(promise, { runtime, timeoutMs: ms, onTimeout, signals: [signal] });
}
