// Implements a stream on a client ref. The gateway sends at most `aheadMax` values ahead of the reader. With the
// `resume` option, a stream that fails is requested again.

import type { StreamOptions } from '@actor/core';
import { invalidOption } from './options.ts';
import { createRetryBackoff, request, type RetryBackoff } from './request.ts';
import type { Session } from './session.ts';

/** An attempt that stays open for this long counts as successful, even if it yields no value. */
const stableAfterMs = 10_000;

/**
 * Requests a stream once. Returns a function that resolves with the next value, or with no value when the request has
 * ended and its values have been read. After a failure, it rejects instead.
 */
function openStream(
  session: Session,
  target: object,
  payload: unknown,
  aheadMax: number,
  options: { readonly timeoutMs: number; readonly signal: AbortSignal },
): () => Promise<unknown[]> {
  const buffer: unknown[] = [];
  // Granting credit after half of `aheadMax` means that the stream handler doesn't have to pause for it.
  const half = Math.ceil(aheadMax / 2);
  let callId: unknown;
  let takenCount = 0;
  let wakeReader: (() => void) | undefined;
  let hasEnded = false;
  const ended = request(
    session,
    ['stream', { ...target, credit: aheadMax }],
    payload,
    options,
    (value, id) => {
      buffer.push(value);
      callId = id;
      wakeReader?.();
    },
  );
  const onEnd = (): void => {
    hasEnded = true;
    wakeReader?.();
  };
  ended.then(onEnd, onEnd);
  return async () => {
    if (buffer.length === 0 && !hasEnded) await new Promise<void>((resolve) => (wakeReader = resolve));
    if (buffer.length === 0) await ended;
    else if (++takenCount % half === 0) session.sendQueue.credit(callId, half);
    return buffer.splice(0, 1);
  };
}

export function stream(
  session: Session,
  target: object,
  payload: unknown,
  options: StreamOptions<unknown> = {},
): AsyncIterableIterator<unknown> {
  const { aheadMax = 16, timeoutMs = Infinity, signal, resume, resumeTimeoutMs = 60_000 } = options;
  if (!Number.isInteger(aheadMax) || aheadMax < 1)
    throw invalidOption('aheadMax must be a positive integer.');
  const nowMs = (): number => session.settings.runtime.monotonicMs();
  const controller = new AbortController();
  const abort = (): void => controller.abort();

  async function* read(): AsyncGenerator<unknown, void> {
    const deadlineMs = nowMs() + timeoutMs;
    let lastValue: unknown;
    let retry: RetryBackoff | undefined;
    signal?.addEventListener('abort', abort);
    try {
      while (!signal?.aborted) {
        const openedMs = nowMs();
        const take = openStream(session, { ...target, resumes: resume && 1 }, payload, aheadMax, {
          timeoutMs: Math.max(1, deadlineMs - openedMs),
          signal: controller.signal,
        });
        let failure: Error | undefined;
        for (;;) {
          const taken = await take().catch((error: Error) => void (failure = error));
          if (!taken?.length || controller.signal.aborted) break;
          retry = undefined;
          [lastValue] = taken;
          yield lastValue;
        }
        if (!failure || controller.signal.aborted) break;
        if (!resume) throw failure;
        if (nowMs() - openedMs > stableAfterMs) retry = undefined;
        retry ??= createRetryBackoff(
          session,
          Math.min(deadlineMs, nowMs() + resumeTimeoutMs),
          controller.signal,
        );
        await retry(failure);
        payload = resume(lastValue);
      }
      if (signal?.aborted) throw signal.reason;
    } finally {
      signal?.removeEventListener('abort', abort);
      abort();
    }
  }

  const values = read();
  const closeGenerator = values.return.bind(values);
  values.return = (value) => {
    // A generator that is waiting for a value would otherwise not close until that value arrives.
    abort();
    return closeGenerator(value);
  };
  return values;
}
