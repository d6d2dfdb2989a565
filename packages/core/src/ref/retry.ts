// Decides which errors of a send are worth a retry, and how long to wait before it.

import { backoffMs, withJitter } from '../async/backoff.ts';
import { pause } from '../async/pause.ts';
import { joinRetryQueue } from '../async/retry-queue.ts';
import { type ActorError, isActorError } from '../errors.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Runtime } from '../runtime/runtime.ts';

/** The first backoff delay. Delays double up to the maximum, and jitter shortens each by up to half. */
const retryDelayMinMs = 50;
export const retryDelayMaxMs = 2_000;

/**
 * Returns true if a retry may succeed, because the message didn't run or its outcome is unknown. An error
 * that a handler threw would only recur.
 * @experimental
 */
export function mayFareBetter(
  { code, retryable, outcome }: ActorError,
  { uid }: Pick<Recipient, 'uid'>,
): boolean {
  // A retry after ACTOR_TERMINATED can succeed in two cases. If the ref has no uid, a new actor may be
  // spawned at the same path and receive the retry. If the outcome is unknown, the handler was interrupted,
  // and the actor may be restarting rather than gone.
  if (code === 'ACTOR_TERMINATED') return uid === undefined || outcome === 'unknown';
  // A plain actor's handler that met an outage was not rolled back, so only the application may repeat it.
  return code === 'ACTOR_REMOTE' ? outcome === 'none' : retryable;
}

/**
 * Returns the backoff after a call has been shed `rejections` times, or undefined if the call must fail now. Quick
 * retries would multiply the load, and one in the second half of the timeout might end with an unknown outcome.
 * @experimental
 */
export function overloadBackoffMs(
  rejections: number,
  timeoutMs: number,
  remainingMs: number,
  random: number,
): number | undefined {
  const waitMs = withJitter(backoffMs({ minMs: 5_000, maxMs: 20_000 }, rejections), random);
  return remainingMs - waitMs >= timeoutMs / 2 ? waitMs : undefined;
}

/**
 * Returns the error that explains the failure of all attempts. A timeout doesn't if earlier attempts, which failed for
 * another reason, have used up most of the time.
 * @param attemptMs - the time that the last attempt had
 * @experimental
 */
export function lastRealError<E>(earlier: E | undefined, last: E, attemptMs: number, timeoutMs: number): E {
  return isActorError(last, 'ACTOR_ASK_TIMEOUT') && attemptMs < timeoutMs / 2 ? (earlier ?? last) : last;
}

/**
 * Returns the address of the actor whose mailbox has rejected the message, if that is what the error says.
 * @experimental
 */
export function fullMailboxOf(error: unknown): string | undefined {
  if (!isActorError(error, 'ACTOR_MAILBOX_FULL')) return undefined;
  const { actor, isBackpressure, isOverloaded } = error.details;
  return typeof actor === 'string' && isBackpressure !== true && isOverloaded !== true ? actor : undefined;
}

const retryDelayMs = (attempts: number, random: number): number =>
  withJitter(backoffMs({ minMs: retryDelayMinMs, maxMs: retryDelayMaxMs }, attempts), random);

/**
 * Waits for the backoff after `attempts` attempts, but at most `remainingMs`. It returns early if a signal
 * aborts or the system stops.
 */
export function waitBeforeRetry(
  kernel: Pick<Kernel, 'runtime' | 'retryAbortControllers'>,
  attempts: number,
  remainingMs: number,
  ...signals: readonly (AbortSignal | undefined)[]
): Promise<void> {
  const waitMs = retryDelayMs(attempts, kernel.runtime.random());
  return pauseUnlessStopped(kernel, Math.min(waitMs, remainingMs), ...signals);
}

/**
 * Waits in turn with the other callers that the actor's mailbox has rejected, but at most `remainingMs`. It returns early
 * if the signal aborts or the system stops.
 * @experimental
 */
export async function waitForRoom(
  {
    runtime,
    retryAbortControllers,
  }: { readonly runtime: Runtime; readonly retryAbortControllers?: Set<AbortController> | undefined },
  actor: string,
  attempts: number,
  remainingMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const wait = new AbortController();
  // The default reason is an error, whose stack is costly.
  const leave = joinRetryQueue(runtime, actor, retryDelayMs(attempts, runtime.random()), () =>
    wait.abort(true),
  );
  retryAbortControllers?.add(wait);
  await pause(runtime, remainingMs, signal, wait.signal);
  retryAbortControllers?.delete(wait);
  leave();
}

/** Waits for `ms`. It returns early if a signal aborts or the system stops. */
export async function pauseUnlessStopped(
  { runtime, retryAbortControllers }: Pick<Kernel, 'runtime' | 'retryAbortControllers'>,
  ms: number,
  ...signals: readonly (AbortSignal | undefined)[]
): Promise<void> {
  const wait = new AbortController();
  retryAbortControllers.add(wait);
  await pause(runtime, ms, ...signals, wait.signal);
  retryAbortControllers.delete(wait);
}
