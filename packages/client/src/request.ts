// One ask or stream of the client, with its deadline and its signal. And trying again.

import { ActorError, type AskOptions, isActorError } from '@actor/core';
import { wrongOption } from './options.ts';
import type { Head } from './outbox.ts';
import type { Session } from './session.ts';

/**
 * Resolves with the answer to an ask, or at the end of a stream.
 * @param next - takes the values of a stream, with the number of the call
 */
export function request(
  session: Session,
  head: Head,
  payload: unknown,
  { timeoutMs = Infinity, signal }: AskOptions,
  next?: (value: unknown, id: unknown) => void,
): Promise<unknown> {
  let finish: (() => void) | undefined;
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw signal.reason;
    if (!(timeoutMs > 0)) throw wrongOption('timeoutMs must be above 0.');
    session.start();
    const { runtime } = session.settings;
    const untilMs = runtime.monotonicMs() + timeoutMs;
    const id = session.outbox.add(head, payload, {
      resolve,
      reject,
      leftMs: () => Math.ceil(untilMs - runtime.monotonicMs()),
      next: next && ((value) => next(value, id)),
    });
    const abort = (): void => {
      session.cancel(id);
      reject(signal?.reason);
    };
    const expire = (): void =>
      reject(
        new ActorError('ACTOR_ASK_TIMEOUT', 'No answer in time.', {
          cause: session.lastError,
          outcome: session.cancel(id, true),
        }),
      );
    const timer = timeoutMs < Infinity ? runtime.after(timeoutMs, expire) : undefined;
    signal?.addEventListener('abort', abort);
    finish = () => {
      timer?.cancel();
      signal?.removeEventListener('abort', abort);
    };
  }).finally(() => finish?.());
}

/** Waits before the next try, or throws the error where that is of no use. */
export type Retry = (error: unknown) => Promise<void>;

/** The waits double up to this. */
const waitMaxMs = 2_000;

/** For tries that may fail one after the other until `untilMs`. */
export function retrying(
  { settings: { runtime }, statusListeners }: Session,
  untilMs: number,
  signal?: AbortSignal,
): Retry {
  let tries = 0;
  return async (error) => {
    const waitMs = Math.min(waitMaxMs, 50 * 2 ** tries++) * (1 - runtime.random() / 2);
    if (!isActorError(error) || !error.retryable || runtime.monotonicMs() + waitMs >= untilMs) throw error;
    if (signal?.aborted) return;
    await new Promise<void>((resolve) => {
      const wake = (status = 'closed'): void => {
        if (status !== 'closed') return;
        timer.cancel();
        statusListeners.delete(wake);
        resolve();
      };
      const timer = runtime.after(waitMs, wake);
      statusListeners.add(wake);
    });
  };
}
