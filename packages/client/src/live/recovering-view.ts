// Makes a page's watch last until its last subscriber leaves: after any failure, the watch starts again.

import type { ActorError, LiveView } from '@actor/core';
import { createLiveView, type ViewSource } from '@actor/core/internal';
import { backoffMs, messageOf, withJitter } from '@actor/core/plugin';
import type { Session } from '../session.ts';
import { toText } from './equal-parts.ts';

const retryBackoff = { minMs: 250, maxMs: 5_000 };

const describe = (error: unknown): string =>
  toText([messageOf(error), (error as ActorError | undefined)?.details]);

/**
 * Creates a view that retries a failed watch with backoff, and whenever the client connects. A client that is not
 * connected has no timer, because a retry would make a refused client connect again.
 */
export function createRecoveringView<T>(
  session: Session,
  get: ViewSource<T>['get'],
  watch: ViewSource<T>['watch'],
): LiveView<T> {
  const { runtime, onError } = session.settings;
  const view: LiveView<T> = createLiveView({
    get,
    // A retry that fails in the same way changes nothing, so it doesn't notify the subscribers.
    watch: (...args) =>
      watch(...args).catch((error: unknown) => {
        throw describe(error) === describe(view.current.error) ? view.current.error : error;
      }),
    scheduleRetry(failures, retry) {
      const waitMs = withJitter(backoffMs(retryBackoff, failures + 1), runtime.random());
      const timer = session.status === 'open' ? runtime.after(waitMs, retry) : undefined;
      const onStatus = (status: string): void => (status === 'open' ? retry() : timer?.cancel());
      session.statusListeners.add(onStatus);
      return () => {
        timer?.cancel();
        session.statusListeners.delete(onStatus);
      };
    },
    onListenerError: onError,
  });
  return view;
}
