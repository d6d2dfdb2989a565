// Keeps the stream of a watch or a presence join open, across lost sessions and other transient failures.

import type { ActorError } from '@actor/core';
import { createRetryBackoff, request } from '../request.ts';
import type { Session } from '../session.ts';

/**
 * Opens a stream, and opens it again after each retryable error. It rejects when the signal aborts, and with any error
 * that the page should see: one that is not retryable, and a limit or an error of the application that occurs twice.
 * @param getPayload - Called for each attempt.
 * @param onBreak - Called when an attempt has failed.
 */
export async function keepOpen(
  session: Session,
  target: object,
  getPayload: () => unknown,
  signal: AbortSignal,
  onItem: (item: unknown) => void,
  onBreak?: () => void,
): Promise<never> {
  let retry = createRetryBackoff(session, Infinity, signal);
  let hasFailed = false;
  const next = (item: unknown): void => {
    retry = createRetryBackoff(session, Infinity, signal);
    hasFailed = false;
    onItem(item);
  };
  const onError = (error: ActorError | undefined): Promise<void> => {
    onBreak?.();
    if (error?.code !== 'ACTOR_STREAMS_FULL' && error?.code !== 'ACTOR_REMOTE') return retry(error);
    if (hasFailed) throw error;
    hasFailed = true;
    // When a page replaces its views, the new watches reach the gateway before the old ones are cancelled.
    // So a limit may be gone by now.
    return error.code === 'ACTOR_STREAMS_FULL' ? Promise.resolve() : retry(error);
  };
  // `onError` must be the first handler of the promise. A view is then stale before the caller of an ask sees a
  // reply that arrived after the error.
  for (;;) await request(session, ['stream', target], getPayload(), { signal }, next).catch(onError);
}
