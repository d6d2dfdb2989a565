// Runs a single ask or stream with a timeout and an abort signal, and provides the backoff for retries.

import { ActorError, type AskOptions, isActorError } from '@actor/core';
import { joinRetryQueue } from '@actor/core/internal';
import { attemptMinMs, backoffMs, withJitter } from '@actor/core/plugin';
import { invalidOption } from './options.ts';
import type { CallCallbacks, CallHeader } from './send-queue.ts';
import type { ClientStatus, Session } from './session.ts';

/**
 * Sends a call. Resolves with the reply to an ask, or when a stream ends.
 * @param next - Called with each value of a stream and the id of the call.
 */
export function request(
  session: Session,
  header: CallHeader,
  payload: unknown,
  { timeoutMs = Infinity, signal, stamp }: AskOptions & Pick<CallCallbacks, 'stamp'>,
  next?: (value: unknown, id: unknown) => void,
): Promise<unknown> {
  let cleanUp: (() => void) | undefined;
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw signal.reason;
    if (!(timeoutMs > 0)) throw invalidOption('timeoutMs must be positive.');
    session.start();
    const { runtime } = session.settings;
    const deadlineMs = runtime.monotonicMs() + timeoutMs;
    const id = session.sendQueue.add(header, payload, {
      resolve,
      reject,
      stamp,
      leftMs: () => Math.ceil(deadlineMs - runtime.monotonicMs()),
      next: next && ((value) => next(value, id)),
    });
    const abort = (): void => {
      session.cancel(id);
      reject(signal?.reason);
    };
    const expire = (): void =>
      reject(
        new ActorError('ACTOR_ASK_TIMEOUT', 'The call timed out.', {
          cause: session.lastError,
          outcome: session.cancel(id, true),
        }),
      );
    const timer = timeoutMs < Infinity ? runtime.after(timeoutMs, expire) : undefined;
    signal?.addEventListener('abort', abort);
    cleanUp = () => {
      timer?.cancel();
      signal?.removeEventListener('abort', abort);
    };
  }).finally(() => cleanUp?.());
}

/**
 * Waits for the backoff delay before the next attempt. Rethrows the error if it is not retryable or the
 * deadline would pass.
 */
export type RetryBackoff = (error: unknown) => Promise<void>;

const retryBackoff = { minMs: 50, maxMs: 2_000 };
const overloadBackoff = { minMs: 5_000, maxMs: 20_000 };

/**
 * Creates a retry function with exponential backoff, which gives up at `deadlineMs`.
 * @param mailbox - Names the actor, whose callers then retry in turn while there is no room for their calls.
 */
export function createRetryBackoff(
  {
    settings: { runtime },
    statusListeners,
  }: {
    readonly settings: Pick<Session['settings'], 'runtime'>;
    readonly statusListeners?: Session['statusListeners'];
  },
  deadlineMs: number,
  signal?: AbortSignal,
  mailbox?: string,
): RetryBackoff {
  let attempts = 0;
  let rejections = 0;
  const halfTimeMs = (runtime.monotonicMs() + deadlineMs) / 2;
  return async (error) => {
    if (!isActorError(error) || !error.retryable) throw error;
    // Quick retries would multiply an overload, and a late one might end with an unknown outcome.
    const isShed = error.details['isOverloaded'] === true;
    const fullMs = isShed ? backoffMs(overloadBackoff, ++rejections) : backoffMs(retryBackoff, ++attempts);
    const waitMs = withJitter(fullMs, runtime.random());
    if (runtime.monotonicMs() + waitMs >= (isShed ? halfTimeMs : deadlineMs)) throw error;
    if (signal?.aborted) return;
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        timer.cancel();
        if (leave) leave();
        statusListeners?.delete(wakeIfClosed);
        signal?.removeEventListener('abort', wake);
        resolve();
      };
      const wakeIfClosed = (status: ClientStatus): void => {
        if (status === 'closed') wake();
      };
      const leave =
        mailbox &&
        !isShed &&
        /_(MAILBOX|QUEUE)_FULL/.test(error.code) &&
        joinRetryQueue(runtime, mailbox, waitMs, wake);
      const timer = runtime.after(
        leave ? deadlineMs - runtime.monotonicMs() - attemptMinMs / 2 : waitMs,
        wake,
      );
      statusListeners?.add(wakeIfClosed);
      signal?.addEventListener('abort', wake);
    });
    if (!signal?.aborted && deadlineMs - runtime.monotonicMs() < attemptMinMs) throw error;
  };
}
