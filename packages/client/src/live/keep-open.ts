// Keeps the stream of a watch or a presence join open, across lost sessions and other transient failures.

import type { ActorError } from '@actor/core';
import { createRetryBackoff, request } from '../request.ts';
import type { Session } from '../session.ts';

/**
 * Opens a stream, and opens it again after each retryable error. It rejects when the signal aborts, and with any error
 * that the page should see, which includes a limit.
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
  const next = (item: unknown): void => {
    retry = createRetryBackoff(session, Infinity, signal);
    onItem(item);
  };
  for (let attempts = 0; ; attempts += 1)
    await request(session, ['stream', target], getPayload(), { signal }, next).catch((error: unknown) => {
      // This must be the first handler of the promise. A view is then stale before the caller of an ask sees a
      // reply that arrived after the error.
      onBreak?.();
      if ((error as ActorError | undefined)?.code !== 'ACTOR_STREAMS_FULL') return retry(error);
      // When a page replaces its views, the new watches reach the gateway before the old ones are cancelled.
      // So a limit may be gone by now.
      if (attempts > 0) throw error;
      return undefined;
    });
}
