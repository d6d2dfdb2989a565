// Implements the calls on a client ref: tell, ask, their reliable forms, and stream. `target` names the actor and
// the message.

import {
  type ActorError,
  type AskOptions,
  type ReliableOptions,
  type SendResult,
  type StreamOptions,
} from '@actor/core';
import { invalidOption } from './options.ts';
import { request, type RetryBackoff, createRetryBackoff } from './request.ts';
import type { Session } from './session.ts';
import { reliablePrefix } from './wire/frames.ts';

export interface CallTarget {
  readonly to: string;
  readonly key: string | undefined;
  readonly m: string;
}

export function tell(session: Session, target: object, payload: unknown): SendResult {
  const reject = session.settings.onError;
  try {
    session.start();
    session.sendQueue.add(['tell', target], payload, { reject });
    return 'accepted';
  } catch (error) {
    // A full send queue is backpressure, so it is not reported to `onError`.
    if ((error as ActorError).retryable) return 'rejected';
    reject(error);
    return 'dropped';
  }
}

/** Sends an ask, or one attempt of a reliable call. */
export function ask(
  session: Session,
  target: object,
  payload: unknown,
  options?: AskOptions,
  kind: 'tell' | 'ask' = 'ask',
): Promise<unknown> {
  const timeoutMs = options?.timeoutMs ?? session.settings.askTimeoutMs;
  return request(session, [kind, { ...target, ms: Math.min(timeoutMs, 2 ** 31) }], payload, {
    ...options,
    timeoutMs,
  });
}

export async function sendReliably(
  session: Session,
  target: object,
  payload: unknown,
  options: ReliableOptions = {},
  kind: 'tell' | 'ask' = 'tell',
): Promise<unknown> {
  const { runtime } = session.settings;
  const { key = `${runtime.random()}${runtime.random()}`, timeoutMs = 60_000, signal } = options;
  const deadlineMs = runtime.monotonicMs() + timeoutMs;
  const retry = createRetryBackoff(session, deadlineMs, signal);
  for (let mayHaveRun = false; ;) {
    const ms = Math.max(1, deadlineMs - runtime.monotonicMs());
    try {
      return await ask(session, { ...target, once: key }, payload, { timeoutMs: ms, signal }, kind);
    } catch (error) {
      if (signal?.aborted) throw error;
      // If any earlier attempt may have run, the outcome stays unknown, regardless of how the last attempt
      // failed.
      mayHaveRun ||= (error as ActorError).outcome === 'unknown';
      if (mayHaveRun) (error as { outcome: string }).outcome = 'unknown';
      await retry(error);
    }
  }
}

export const reliableAsk = (
  session: Session,
  target: CallTarget,
  payload: unknown,
  options?: ReliableOptions,
): Promise<unknown> =>
  sendReliably(session, { ...target, m: reliablePrefix + target.m }, payload, options, 'ask');

export function stream(
  session: Session,
  target: object,
  payload: unknown,
  options: StreamOptions<unknown> = {},
): AsyncIterableIterator<unknown> {
  const { aheadMax = 16, timeoutMs = Infinity, signal, resume, resumeTimeoutMs = 60_000 } = options;
  if (!Number.isInteger(aheadMax) || aheadMax < 1)
    throw invalidOption('aheadMax must be a positive integer.');
  const { runtime } = session.settings;
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  async function* read(): AsyncGenerator<unknown, void> {
    const deadlineMs = runtime.monotonicMs() + timeoutMs;
    let last: unknown, retry: RetryBackoff | undefined;
    signal?.addEventListener('abort', abort);
    try {
      while (!signal?.aborted) {
        const buffer: unknown[] = [];
        const openedMs = runtime.monotonicMs();
        let id: unknown,
          failure: Error | undefined,
          hasEnded: boolean | undefined,
          wake: (() => void) | undefined;
        const limits = { timeoutMs: Math.max(1, deadlineMs - openedMs), signal: controller.signal };
        void request(
          session,
          ['stream', { ...target, credit: aheadMax }],
          payload,
          limits,
          (value, callId) => {
            buffer.push(value);
            id = callId;
            wake?.();
          },
        )
          .catch((error: Error) => (failure = error))
          .then(() => ((hasEnded = true), wake?.()));
        for (let consumed = 0; !controller.signal.aborted && (!hasEnded || buffer.length);) {
          if (!buffer.length) await new Promise<void>((resolve) => (wake = resolve));
          else {
            // Let the gateway send more values once half of `aheadMax` has been consumed. Granting this
            // credit early means that the stream handler doesn't have to pause for it.
            const half = Math.ceil(aheadMax / 2);
            if (++consumed % half === 0) session.sendQueue.credit(id, half);
            retry = undefined;
            yield (last = buffer.shift());
          }
        }
        if (!failure || controller.signal.aborted) break;
        if (!resume) throw failure;
        // A stream that stayed open for 10 s counts as a successful attempt even if it yielded no value, so
        // the backoff starts over.
        if (!retry || runtime.monotonicMs() - openedMs > 10_000)
          retry = createRetryBackoff(
            session,
            Math.min(deadlineMs, runtime.monotonicMs() + resumeTimeoutMs),
            controller.signal,
          );
        await retry(failure);
        payload = resume(last);
      }
      if (signal?.aborted) throw signal.reason;
    } finally {
      signal?.removeEventListener('abort', abort);
      abort();
    }
  }
  const values = read();
  const end = values.return.bind(values);
  // Abort the request before closing the generator. A generator that is waiting for a value would otherwise
  // not close until that value arrives.
  values.return = (value) => (abort(), end(value));
  return values;
}
