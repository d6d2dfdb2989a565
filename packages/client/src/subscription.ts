// Implements a client's subscription to a topic. The published values arrive in `news` frames, whose sequence
// numbers show how many values were skipped. The `subscribe` call itself returns a stream of control signals
// only: the starting sequence number, and notices of lost values.

import { ActorError } from '@actor/core';
import { runIsolated } from './platform.ts';
import { request, createRetryBackoff } from './request.ts';
import type { TopicListener, Session } from './session.ts';
import { fromWire } from '@actor/core/internal';

/**
 * The minimum time between `onGap` calls. `onGap` usually reloads state, so calling it for every skip would
 * slow a lagging client down further.
 */
const gapReportIntervalMinMs = 1_000;

export function subscribe(
  session: Session,
  topic: string,
  listener: (value: unknown, missed: number) => void,
  onError: ((error: unknown) => void) | undefined,
  onGap: (() => void) | undefined,
): (() => void) & { readonly ready: Promise<void> } {
  // `close()` ends existing subscriptions without calling `onError`. Subscribing on a client that is already
  // closed is a mistake, so that case is reported.
  const wasClosed = session.closing;
  const controller = new AbortController();
  const { signal } = controller;
  let lastSequence = 0;
  let subscribedSessionId: string | undefined;
  /** The number of lost values to add to `missed` when the next value is delivered. */
  let gap = 0;
  let isReady = false;
  let hasStarted = false;
  let retry = createRetryBackoff(session, Infinity, signal);
  const reportGap = throttleGapReports(session, signal, onGap);
  const onValue: TopicListener = (name, n, json) => {
    if (name !== topic || subscribedSessionId !== session.id || n <= lastSequence || signal.aborted) return;
    const skipped = n - lastSequence - 1;
    const missed = gap + skipped;
    lastSequence = n;
    gap = 0;
    runIsolated(() => listener(fromWire(json), missed));
    if (skipped) reportGap();
  };
  const ready = new Promise<void>((resolve, reject) => {
    const onSignal = (item: unknown): void => {
      if (item === 'skipped') return reportGap();
      if (!hasStarted || subscribedSessionId !== session.id) {
        // The subscription has continued in a new session. It is unknown how many values were published while
        // the client had no session, so report the number of missed values as `Infinity`.
        if (subscribedSessionId) gap = Infinity;
        hasStarted = true;
        lastSequence = (item as { after?: number }).after ?? (item as number);
        subscribedSessionId = session.id;
        retry = createRetryBackoff(session, Infinity, signal);
      }
      // The gateway sends a sequence number to promise that it will deliver every value after that number.
      // The first one makes the subscription ready. A later one means that values may have been lost in
      // between, so it is reported as a gap.
      if (typeof item !== 'number') return;
      if (isReady) {
        gap = Infinity;
        reportGap();
        if (!onGap) session.settings.onError(gapError(topic));
      }
      isReady = true;
      resolve();
    };
    const keepSubscribed = async (): Promise<void> => {
      for (;;) {
        // A gateway of version 8 sends signals only on request.
        await request(
          session,
          ['subscribe', { to: topic, signals: 1 }],
          undefined,
          { signal },
          onSignal,
        ).catch((error) => retry(error));
        hasStarted = false;
      }
    };
    session.topicListeners.add(onValue);
    void keepSubscribed().catch((error: unknown) => {
      session.topicListeners.delete(onValue);
      if (signal.aborted) return resolve();
      reject(error);
      if (wasClosed || !session.closing) (onError ?? session.settings.onError)(error);
    });
  });
  // Prevent an unhandled rejection if the application doesn't await
  // `ready`. The error is also passed to `onError`.
  ready.catch(() => {});
  return Object.assign(() => controller.abort(), { ready });
}

/** Returns a function that schedules `onGap`, at most once per interval. */
function throttleGapReports(
  session: Session,
  signal: AbortSignal,
  onGap: (() => void) | undefined,
): () => void {
  const { runtime } = session.settings;
  let isScheduled = false;
  let nextMs = 0;
  return () => {
    if (!onGap || isScheduled) return;
    isScheduled = true;
    runtime.after(Math.max(0, nextMs - runtime.monotonicMs()), () => {
      isScheduled = false;
      nextMs = runtime.monotonicMs() + gapReportIntervalMinMs;
      if (!signal.aborted && !session.closing) runIsolated(onGap);
    });
  };
}

const gapError = (topic: string): ActorError =>
  new ActorError(
    'ACTOR_LINK_LOST',
    `The subscription to "${topic}" may have missed values. Pass onGap to handle this.`,
  );
