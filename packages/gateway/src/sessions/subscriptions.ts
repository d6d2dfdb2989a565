// The topic subscriptions of one session. Published values are not queued for a slow client. When that client
// catches up, it gets the latest value of each topic, and a single notice for all the values that it missed.

import type { Timer } from '@actor/core';
import type { AccessContext } from '../access/access.ts';
import type { ExposedTopic } from '../access/exposures.ts';
import { publicError } from '../access/failures.ts';
import { requireShortString } from '../access/authorizer.ts';
import type { Login } from '../access/login.ts';
import type { Broadcast, Broadcasts, BroadcastListener } from './broadcasts.ts';
import type { CallerSession } from './calls.ts';
import type { QueuedCall } from './queued-call.ts';

export interface SubscriptionsContext extends AccessContext {
  readonly broadcasts: Broadcasts;
}

interface Subscription {
  readonly id: number;
  readonly exposed: ExposedTopic;
  readonly key: string;
  readonly broadcast: Broadcast;
  /**
   * The sequence number of the last value that was published before the subscription started. The subscriber
   * receives only later values.
   */
  readonly since: number;
  /**
   * False if a client of version 8 has not asked for signals. It would mistake a notice of lost values for the start of
   * the subscription.
   */
  readonly takesSignals: boolean;
  /** True once the client has been notified that the subscription is ready. */
  isReady: boolean;
  gaps: number;
  skips: number;
}

/**
 * The longest time that a client's calls are delayed while one of its subscriptions is not ready yet. The
 * limit keeps the calls from timing out when a cluster member is unreachable.
 */
const callDelayMaxMs = 500;

export class Subscriptions implements BroadcastListener {
  readonly #context: SubscriptionsContext;
  readonly #subscriber: CallerSession;
  // The open subscriptions. This is an array instead of a map, because most sessions have only one or two,
  // and a map would double the memory of an idle client.
  #openSubscriptions: readonly Subscription[] = [];
  #topicsWithUnsentValue: Set<Broadcast> | undefined;
  #hasUnsentStateNotices = false;
  #pendingSubscriptionWait: { readonly timer: Timer; readonly untilMs: number } | undefined;
  /**
   * The most recent time at which the client's calls stopped waiting for a subscription to become ready
   * (`atMs`), and how much of the maximum delay was still unused then (`leftMs`).
   */
  #lastSubscriptionWait: { readonly atMs: number; readonly leftMs: number } | undefined;

  constructor(context: SubscriptionsContext, subscriber: CallerSession) {
    this.#context = context;
    this.#subscriber = subscriber;
  }

  /**
   * True while the client's calls are delayed until its earlier subscriptions are ready. The delay ensures
   * that the client receives any values that those calls publish.
   */
  get isDelayingCalls(): boolean {
    return this.#pendingSubscriptionWait !== undefined;
  }

  has(id: number): boolean {
    return this.#openSubscriptions.some((one) => one.id === id);
  }

  async start(call: QueuedCall): Promise<void> {
    const { exposures, authorizer, broadcasts, settings } = this.#context;
    const id = call.frame.head as number;
    try {
      const name = requireShortString('topic name', call.frame.fields['to']);
      const { exposed, key } = exposures.topic(name);
      if (this.#openSubscriptions.length >= settings.topicsMax) {
        this.#context.limits.recordHit('topicsMax', { subject: this.#subscriber.user.subject });
        const message = `This client already has ${settings.topicsMax} subscriptions (topicsMax).`;
        throw publicError('ACTOR_STREAMS_FULL', message, { retryable: false });
      }
      await authorizer.authorizeSubscription(exposed, this.#subscriber.user, key);
      if (call.isCancelled) return;
      const broadcast = broadcasts.addSubscriber(name, exposed.topic, this);
      const { count: since, gaps, skips } = broadcast;
      const takesSignals = this.#subscriber.version >= 9 || call.frame.fields['signals'] === 1;
      const isReady = broadcast.isReady || !takesSignals;
      this.#openSubscriptions = this.#openSubscriptions.concat({
        id,
        exposed,
        key,
        broadcast,
        since,
        takesSignals,
        isReady,
        gaps,
        skips,
      });
      this.#writeItem(id, isReady ? since : { after: since });
      if (!broadcast.isReady) this.#delayCalls(call);
    } catch (error) {
      if (!call.isCancelled) this.#subscriber.sendError(id, error);
    }
  }

  onValue(broadcast: Broadcast): void {
    const { connection } = this.#subscriber.sendQueue;
    const { last } = broadcast;
    if (connection?.isFull === false) {
      if (last !== undefined) connection.send(last.text, last.bytes);
      return;
    }
    if (connection !== undefined && this.#topicsWithUnsentValue?.has(broadcast) === true)
      this.#context.limits.recordHit('unreadMaxBytes', { subject: this.#subscriber.user.subject });
    (this.#topicsWithUnsentValue ??= new Set()).add(broadcast);
  }

  notifyStateChange(broadcast: Broadcast): void {
    for (const one of this.#openSubscriptions) if (one.broadcast === broadcast) this.#sendStateNotices(one);
    this.#releaseCallsIfReady();
  }

  sendPendingUpdates(): void {
    const lagging = this.#topicsWithUnsentValue;
    this.#topicsWithUnsentValue = undefined;
    for (const broadcast of lagging ?? []) this.onValue(broadcast);
    if (!this.#hasUnsentStateNotices) return;
    this.#hasUnsentStateNotices = false;
    for (const subscription of this.#openSubscriptions) this.#sendStateNotices(subscription);
  }

  /**
   * Schedules the latest value of each topic to be resent after a reconnect. `news` frames are not
   * acknowledged, so any of them may have been lost.
   */
  scheduleResendAfterReconnect(): void {
    const changed = this.#openSubscriptions.filter(
      ({ broadcast, since }) => (broadcast.last?.n ?? 0) > since,
    );
    this.#topicsWithUnsentValue = new Set(changed.map(({ broadcast }) => broadcast));
  }

  /** Ends the subscriptions that the user is no longer allowed to have. */
  async recheck(login: Login): Promise<void> {
    const checks = this.#openSubscriptions.map((subscription) => {
      const { id, exposed, key } = subscription;
      return this.#context.authorizer.reauthorizeSubscription(exposed, login, key).catch((error: unknown) => {
        if (!this.#openSubscriptions.includes(subscription)) return;
        this.cancel(id);
        this.#subscriber.sendError(id, error);
      });
    });
    await Promise.all(checks);
  }

  cancel(id: number): void {
    const broadcast = this.#openSubscriptions.find((one) => one.id === id)?.broadcast;
    if (broadcast === undefined) return;
    this.#openSubscriptions = this.#openSubscriptions.filter((one) => one.id !== id);
    this.#releaseCallsIfReady();
    if (this.#openSubscriptions.some((one) => one.broadcast === broadcast)) return;
    this.#topicsWithUnsentValue?.delete(broadcast);
    this.#context.broadcasts.removeSubscriber(broadcast, this);
  }

  end(): void {
    for (const { id } of this.#openSubscriptions) this.cancel(id);
  }

  #sendStateNotices(subscription: Subscription): void {
    if (!subscription.takesSignals) return;
    const { sendQueue } = this.#subscriber;
    // Postpone the notice while the client is not keeping up. Notices are buffered until they are
    // acknowledged, so they would pile up.
    if (sendQueue.isFull || sendQueue.unackedBytes >= this.#context.settings.sessionMaxBytes) {
      this.#hasUnsentStateNotices = true;
      return;
    }
    const { id, broadcast } = subscription;
    const { isReady, count, gaps, skips } = broadcast;
    if (subscription.isReady ? gaps > subscription.gaps : isReady) this.#writeItem(id, count);
    else if (subscription.isReady && skips > subscription.skips) this.#writeItem(id, 'skipped');
    subscription.isReady ||= isReady;
    subscription.gaps = gaps;
    subscription.skips = skips;
  }

  #writeItem(id: number, p: number | 'skipped' | { readonly after: number }): void {
    this.#subscriber.sendQueue.write(JSON.stringify({ item: id, p }));
  }

  #delayCalls({ arrivedMs }: QueuedCall): void {
    const { runtime } = this.#context;
    const last = this.#lastSubscriptionWait;
    // A new subscription delays the client's later calls until it is ready, for at most `callDelayMaxMs`. If
    // this subscription was itself delayed by an earlier one, it only gets the unused part of that time.
    // Otherwise the delays of several subscriptions in a row would add up.
    const ms = last !== undefined && arrivedMs < last.atMs ? last.leftMs : callDelayMaxMs;
    if (this.isDelayingCalls || ms <= 0) return;
    this.#pendingSubscriptionWait = {
      timer: runtime.after(ms, () => this.#onCallDelayTimeout()),
      untilMs: runtime.monotonicMs() + ms,
    };
  }

  #releaseCallsIfReady(): void {
    if (this.isDelayingCalls && this.#openSubscriptions.every(({ broadcast }) => broadcast.isReady))
      this.#releaseCalls();
  }

  #onCallDelayTimeout(): void {
    this.#context.limits.recordHit('readyHoldMs', { max: callDelayMaxMs });
    this.#releaseCalls();
  }

  #releaseCalls(): void {
    if (this.#pendingSubscriptionWait === undefined) return;
    const atMs = this.#context.runtime.monotonicMs();
    this.#lastSubscriptionWait = { atMs, leftMs: this.#pendingSubscriptionWait.untilMs - atMs };
    this.#pendingSubscriptionWait.timer.cancel();
    this.#pendingSubscriptionWait = undefined;
    this.#subscriber.startQueuedCalls();
  }
}
