// Limits the rate and the number of open HTTP requests of each user. All requests of a user together get the
// same limits as one WebSocket session. As in a session, streams, views and other requests are counted
// separately.

import type { ServerResponse } from 'node:http';
import type { ActorError } from '@actor/core';
import { publicError } from '../access/failures.ts';
import type { GatewayContext } from '../context.ts';
import { type Limit, watchesPerSecond } from '../limits.ts';
import { TokenBucket } from '../token-bucket.ts';

export interface OpenRequest {
  /** True for server-sent events, whether of a stream or a view. */
  readonly isStream: boolean;
  /** True for a view or a presence join. */
  readonly isView: boolean;
  readonly response: ServerResponse;
  readonly controller: AbortController;
  /** It is set once an event stream has opened. See `HttpCall.onStream`. */
  recheck?: () => Promise<boolean>;
}

interface Quota {
  readonly rates: Readonly<Record<'callsPerSecond' | 'watchesPerSecond', TokenBucket>>;
  readonly open: Set<OpenRequest>;
  readonly counts: { streams: number; views: number; requests: number };
  usedMs: number;
}

/**
 * How long a user must be idle before their quota entry is deleted. By then the user's rate limiter has fully
 * refilled, so no state is lost.
 */
const quotaIdleMs = 1_000;

export class RequestQuotas {
  readonly #context: GatewayContext;
  readonly #quotaBySubject = new Map<string, Quota>();
  #lastSweepAtMs = 0;

  constructor(context: GatewayContext) {
    this.#context = context;
  }

  /** Returns the open requests of one subject, or of all subjects. */
  openRequests(subject?: string): readonly OpenRequest[] {
    const quotas =
      subject === undefined ? [...this.#quotaBySubject.values()] : [this.#quotaBySubject.get(subject)];
    return quotas.flatMap((quota) => [...(quota?.open ?? [])]);
  }

  /**
   * Counts a request towards the subject's quota, and returns a function that releases it.
   * @throws {@link ActorError} ACTOR_SEND_QUEUE_FULL
   */
  acquire(subject: string, request: OpenRequest): () => void {
    const { runtime, settings } = this.#context;
    const perSecond = {
      callsPerSecond: settings.callsPerSecond,
      watchesPerSecond: watchesPerSecond(settings),
    };
    const nowMs = runtime.monotonicMs();
    if (nowMs - this.#lastSweepAtMs > quotaIdleMs) this.#deleteIdleQuotas(nowMs);
    const quota = this.#quotaBySubject.get(subject) ?? {
      rates: {
        callsPerSecond: new TokenBucket(perSecond.callsPerSecond),
        watchesPerSecond: new TokenBucket(perSecond.watchesPerSecond),
      },
      open: new Set(),
      counts: { streams: 0, views: 0, requests: 0 },
      usedMs: 0,
    };
    this.#quotaBySubject.set(subject, quota);
    quota.usedMs = nowMs;
    const kind = request.isView ? 'views' : request.isStream ? 'streams' : 'requests';
    const limit = request.isView ? 'viewsMax' : 'openCallsMax';
    if (quota.counts[kind] >= settings[limit])
      throw this.#createLimitError(limit, subject, `already has ${settings[limit]} open ${kind}`);
    const rate = request.isView ? 'watchesPerSecond' : 'callsPerSecond';
    if (quota.rates[rate].take(nowMs) > 0)
      throw this.#createLimitError(
        rate,
        subject,
        `is sending more than ${perSecond[rate]} requests per second`,
      );
    quota.open.add(request);
    quota.counts[kind] += 1;
    return () => {
      if (quota.open.delete(request)) quota.counts[kind] -= 1;
    };
  }

  #createLimitError(limit: Limit, subject: string, reason: string): ActorError {
    this.#context.limits.recordHit(limit, { subject });
    return publicError('ACTOR_SEND_QUEUE_FULL', `This user ${reason}. Retry later.`);
  }

  #deleteIdleQuotas(nowMs: number): void {
    this.#lastSweepAtMs = nowMs;
    for (const [subject, { open, usedMs }] of this.#quotaBySubject)
      if (open.size === 0 && nowMs - usedMs > quotaIdleMs) this.#quotaBySubject.delete(subject);
  }
}
