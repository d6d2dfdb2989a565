// Sends due reminders to their entities with limited concurrency, and stores the outcome of each.

import { ActorError, isActorError, type Runtime, type Timer } from '@actor/core';
import { isStoreFull, workObservers } from '@actor/core/internal';
import { backoffMs, pause, Semaphore, storageError } from '@actor/core/plugin';
import type { Alarm } from './alarm.ts';
import type { Calendar } from './calendar.ts';
import {
  hasFailed,
  heldUpOccurrencesMax,
  scheduleAfterFailure,
  scheduleAfterSuccess,
  type ScheduleState,
} from './schedule-state.ts';
import { Delivery } from './delivery.ts';
import { expiryReminder, type StoredReminder, occurrenceKeyOf } from './reminder.ts';
import type { ReminderStores } from './reminder-stores.ts';
import type { TypeContext } from '../context/type-context.ts';

export interface DispatcherOptions extends TypeContext {
  readonly stores: ReminderStores;
  readonly calendar: Calendar;
  /**
   * Returns whether this node may activate the shard's entities on its own initiative, as it must do to
   * deliver a reminder.
   */
  readonly mayActivate: (shard: number) => boolean;
  /** Returns why the actor can't handle a message with this stored name, or undefined if it can. */
  readonly whyUnknown: (message: string) => string | undefined;
  /** Returns whether the entity may be deleted now, as far as is known without loading it. */
  readonly hasExpired: (alarm: Alarm) => boolean;
  readonly send: (id: string, reminder: StoredReminder, delivery: Delivery) => void;
  /** Called when a delivery in the shard has ended: its outcome is stored, or it did not reach the entity. */
  readonly onOutcomeStored: (shard: number) => void;
}

/** A delivery that takes longer than this releases its permit, so that slow handlers don't block other reminders. */
const permitHoldMaxMs = 5_000;
/** The delay before a reminder that did not reach its entity is sent again. */
const deliveryRetryMs = 5_000;
/** The delay before a reminder is sent again after its handler has called a store or an actor that was unavailable. */
const outageBackoff = { minMs: deliveryRetryMs, maxMs: 30_000 };
const warnAfterFailedDeliveries = 10;
/**
 * The initial delay before an entity that is past its `deleteAt`, but can't be deleted yet, is checked again.
 * It doubles up to `deliveryRetryMs`.
 */
const expiryRecheckMinMs = 50;
/** The maximum length of a stored failure message, in characters. */
const failureMessageMaxLength = 100;
/** The limit on concurrent first attempts. Retries have as many permits of their own. */
const concurrentDeliveriesMax = 50;
/**
 * The limit for one entity. It handles one reminder at a time, but with several in flight, their outcomes can share a
 * write.
 */
const deliveriesPerEntityMax = 10;
/**
 * The limit for first attempts to delete expired entities. Deletions must keep up with creations, which take one
 * round trip and run 100 at a time. A deletion takes three: a load, a read of the queue and a write.
 */
const concurrentExpiriesMax = 300;
/** The longest time that the deletion of an expired entity waits for others. */
const expiryGroupDelayMs = 250;
/** The number of deletions in quick succession that start without waiting. */
const ungroupedExpiriesMax = 10;

export class Dispatcher {
  readonly #options: DispatcherOptions;
  readonly #permits = new DeliveryPermits();
  /** The alarms that wait for a permit, each with the function that ends its wait. */
  readonly #permitWaiters = new Map<Alarm, (release: () => void) => void>();
  /**
   * The deliveries whose outcome has not been stored yet, by shard number. They are not kept on the `Shard`
   * object, which is replaced when the shard's epoch is raised.
   */
  readonly #pendingDeliveries = new Map<number, Set<Delivery>>();
  readonly #stopping = new AbortController();
  readonly #expiryGroups: ExpiryGroups;

  constructor(options: DispatcherOptions) {
    this.#options = options;
    this.#expiryGroups = new ExpiryGroups(options.runtime, concurrentDeliveriesMax);
  }

  /**
   * Returns true if a reminder handler in the shard has started, and its outcome is not stored yet. If the
   * shard moved now, the next owner would send that reminder again.
   */
  hasUnstoredOutcome(shard: number): boolean {
    const sent = [...(this.#pendingDeliveries.get(shard) ?? [])];
    return sent.some(({ closed, stage }) => closed || stage === 'started');
  }

  get hasAnyUnstoredOutcome(): boolean {
    return [...this.#pendingDeliveries.keys()].some((shard) => this.hasUnstoredOutcome(shard));
  }

  /**
   * Aborts the shard's reminder deliveries whose handlers have not started, so that they are sent again
   * later. Call it when the shard's reminder store closes, because this node would then not notice if one of
   * these reminders were cancelled.
   */
  abortQueuedDeliveries(shard: number): void {
    for (const delivery of this.#pendingDeliveries.get(shard) ?? []) {
      if (delivery.stage === 'started' || delivery.closed) continue;
      delivery.reject(
        new ActorError('ACTOR_SHARD_MOVING', 'The shard of the reminder has moved to another node.'),
      );
    }
  }

  /** Stops sending reminders. The outcomes of deliveries in flight are still stored. */
  stop(): void {
    this.#stopping.abort();
    this.#expiryGroups.release();
  }

  get isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  /**
   * Delivers a due reminder, with retries. Resolves when its outcome is stored, or when this node no longer
   * has the reminder.
   */
  dispatch(alarm: Alarm): Promise<void> {
    return alarm.name === expiryReminder.name
      ? this.#deliverExpiryChecks(alarm)
      : this.#deliverReminder(alarm);
  }

  /** Sends the alarm's reminder immediately if it is waiting for a permit. */
  skipQueue(alarm: Alarm): void {
    this.#permitWaiters.get(alarm)?.(() => {});
    this.#permitWaiters.delete(alarm);
  }

  /** Sends the occurrence that is due until it reaches its entity. */
  async #deliverReminder(alarm: Alarm): Promise<void> {
    const { runtime, stores } = this.#options;
    const due = stores.findReminder(alarm);
    if (due === undefined) return;
    for (;;) {
      const done = await this.#acquirePermit(alarm);
      const reminder = this.#findDeliverableReminder(alarm);
      // The entity's own write or another owner may have completed the occurrence. The next one is not due yet.
      if (reminder === undefined || occurrenceKeyOf(reminder) !== occurrenceKeyOf(due)) return done();
      const releasePermit = this.#releasePermitAfterTimeout(alarm, done);
      const failure = await this.#deliver(alarm, reminder);
      const isMissed = failure !== undefined && (isUndelivered(failure) || hasMetOutage(failure));
      this.#observe(alarm, reminder, failure, isMissed);
      // Store the outcome before releasing the delivery permit. That limits the number of reminders that have
      // been handled but are not yet recorded as done. After a crash, all of those are sent again, and an
      // entity remembers only a limited number of deduplication keys to recognize them.
      if (!isMissed) await this.#storeOutcome(alarm, reminder, this.#nextSchedule(alarm, reminder, failure));
      this.#untrackDelivery(alarm);
      releasePermit();
      if (!isMissed) return;
      this.#recordFailedDelivery(alarm, failure);
      if (alarm.failedDeliveries >= warnAfterFailedDeliveries)
        await this.#listAsFailed(alarm, reminder, failure);
      stores.index.handleFailedDelivery(alarm);
      const pauseMs =
        hasMetOutage(failure) || isStoreFull(failure)
          ? backoffMs(outageBackoff, alarm.failedDeliveries)
          : deliveryRetryMs;
      await pause(runtime, pauseMs, this.#stopping.signal);
    }
  }

  /**
   * Repeatedly asks the entity to check its `deleteAt` deadline, until a write has deleted the entity or
   * changed the deadline.
   */
  async #deliverExpiryChecks(alarm: Alarm): Promise<void> {
    const { runtime, stores, hasExpired } = this.#options;
    await this.#expiryGroups.join();
    for (let attempt = 1; ; attempt += 1) {
      const postponeMs = backoffMs({ minMs: expiryRecheckMinMs, maxMs: deliveryRetryMs }, attempt);
      const done = await this.#acquirePermit(alarm);
      const deadline = this.#findDeliverableReminder(alarm);
      if (deadline === undefined) return done();
      if (!hasExpired(alarm)) {
        done();
        // If the deadline is in the future again, the clock was set back. Stop here, and let the scheduler
        // set a new timer.
        if (deadline.course.dueMs > runtime.wallMs()) return;
        if (postponeMs === deliveryRetryMs) stores.index.handleFailedDelivery(alarm);
        await pause(runtime, postponeMs, this.#stopping.signal);
        continue;
      }
      const releasePermit = this.#releasePermitAfterTimeout(alarm, done);
      const failure = await this.#deliver(alarm, deadline);
      const isRemoved = stores.findReminder(alarm) === undefined;
      this.#untrackDelivery(alarm);
      releasePermit();
      if (isRemoved) return;
      if (failure !== undefined) this.#recordFailedDelivery(alarm, failure);
      stores.index.handleFailedDelivery(alarm);
      await pause(runtime, failure === undefined ? postponeMs : deliveryRetryMs, this.#stopping.signal);
    }
  }

  /**
   * Returns the alarm's reminder. Returns undefined if it has been removed or replaced, or if this node may
   * not activate its entity.
   */
  #findDeliverableReminder(alarm: Alarm): StoredReminder | undefined {
    const { stores, mayActivate } = this.#options;
    return this.isStopped || !mayActivate(alarm.shard) ? undefined : stores.findReminder(alarm);
  }

  /** Releases the permit after `permitHoldMaxMs`, and returns a function that releases it earlier. */
  #releasePermitAfterTimeout(alarm: Alarm, done: () => void): () => void {
    const { runtime } = this.#options;
    let hasPermit = true;
    const releasePermit = (): void => {
      timer.cancel();
      // Release the permit in a later macrotask. Otherwise a store that replies immediately would keep this
      // work running in microtasks and starve the event loop.
      if (hasPermit) runtime.macrotask(done);
      hasPermit = false;
    };
    const timer = (alarm.timer = runtime.after(permitHoldMaxMs, releasePermit));
    return releasePermit;
  }

  /** Waits for a delivery permit, and resolves with the function that releases it. */
  #acquirePermit(alarm: Alarm): Promise<() => void> {
    const failures = this.#options.stores.findReminder(alarm)?.course.failures ?? 0;
    const isRetry = failures + alarm.failedDeliveries > 0;
    return new Promise((resolve, reject) => {
      this.#permitWaiters.set(alarm, resolve);
      this.#permits.acquire(alarm.id, isRetry, alarm.name === expiryReminder.name).then((done) => {
        if (this.#permitWaiters.get(alarm) !== resolve) return done();
        this.#permitWaiters.delete(alarm);
        resolve(done);
      }, reject);
    });
  }

  /**
   * Sends the reminder once. Resolves with the error, or with undefined if the reminder was handled or
   * withdrawn.
   */
  async #deliver(alarm: Alarm, reminder: StoredReminder): Promise<ActorError | undefined> {
    const { id, shard } = alarm;
    const { whyUnknown, send } = this.#options;
    if (reminder.cron !== undefined && reminder.course.isOver === true) return undefined;
    const why = whyUnknown(reminder.message);
    if (why !== undefined) return new ActorError('ACTOR_UNKNOWN_MESSAGE', why);
    const delivery = new Delivery(occurrenceKeyOf(reminder));
    delivery.subject = reminder.subject;
    alarm.delivery = delivery;
    const sent = this.#pendingDeliveries.get(shard) ?? new Set();
    this.#pendingDeliveries.set(shard, sent.add(delivery));
    try {
      send(id, withOwnTrace(reminder), delivery);
    } catch (error) {
      delivery.reject(storageError(error, 'reading a reminder'));
    }
    return delivery.failure;
  }

  /** Reports a delivery to a rehearsal. One that has missed its entity counts only if that keeps happening. */
  #observe(
    alarm: Alarm,
    { message }: StoredReminder,
    error: ActorError | undefined,
    isMissed: boolean,
  ): void {
    const { runtime, type, config } = this.#options;
    const { id, name, delivery, failedDeliveries } = alarm;
    const observer = workObservers.get(runtime);
    if (observer === undefined || delivery?.withdrawn !== undefined) return;
    if (isMissed && failedDeliveries + 1 < warnAfterFailedDeliveries) return;
    const isFailure = error !== undefined && error.code !== 'ACTOR_REFUSED';
    if (isFailure) observer.onFailure({ type, id, at: message, error });
    if (config.hooks?.isWorkflow !== true)
      observer.onReminder({ type, id, name, message, hasFailed: isFailure });
  }

  /** Stops tracking a delivery whose outcome is stored, or that will be sent again. */
  #untrackDelivery({ shard, delivery }: Alarm): void {
    const sent = this.#pendingDeliveries.get(shard);
    if (delivery === undefined || sent?.delete(delivery) !== true) return;
    if (sent.size === 0) this.#pendingDeliveries.delete(shard);
    this.#options.onOutcomeStored(shard);
  }

  /** Records and logs an attempt that did not reach the entity. */
  #recordFailedDelivery(alarm: Alarm, error: ActorError): void {
    const { id: entity, name: reminder } = alarm;
    alarm.lastError = error;
    alarm.failedDeliveries += 1;
    const isNews = alarm.failedDeliveries === warnAfterFailedDeliveries && !isStoreFull(error);
    const level = isNews ? 'warn' : 'debug';
    const message = 'failed to deliver a reminder to its entity; retrying';
    this.#options.logger[level]({ err: error, entity, reminder }, message);
  }

  /**
   * Marks an occurrence whose entity keeps failing to start, or whose handler can't reach an actor. It uses no attempt.
   * If the write fails, the next delivery repeats it.
   */
  async #listAsFailed(
    { shard, id, name }: Alarm,
    reminder: StoredReminder,
    error: ActorError,
  ): Promise<void> {
    const { token, course } = reminder;
    const { failure, isOfStore } = describeFailure(error);
    const isOutage = !hasThrown(error) || isOfStore || error.details['isStoreOutage'] === true;
    if (hasFailed(course) || isOutage) return;
    const change = { id, name, token, occurrence: occurrenceKeyOf(reminder) };
    await this.#options.stores
      .get(shard)
      ?.change({ ...change, course: { ...course, failure, isFailed: true } })
      .catch(() => {});
  }

  /** Returns the reminder's schedule state after a delivery, or undefined if the reminder is finished. */
  #nextSchedule(
    { id: entity, name: reminder }: Alarm,
    { course, ...recurrence }: StoredReminder,
    error: ActorError | undefined,
  ): ScheduleState | undefined {
    const { runtime, calendar, logger } = this.#options;
    const nowMs = runtime.wallMs();
    const fields = { err: error, entity, reminder };
    // ACTOR_REFUSED means that the handler deliberately declined the message, so the reminder counts as handled.
    if (error === undefined || error.code === 'ACTOR_REFUSED') {
      if (error !== undefined) logger.debug(fields, 'a reminder was refused');
      if (course.heldUp === heldUpOccurrencesMax)
        logger.warn(
          { entity, reminder },
          `a failure held up ${course.heldUp} or more occurrences of a reminder; the rest were merged`,
        );
      return scheduleAfterSuccess(course, recurrence, nowMs, calendar);
    }
    const { failure, isOfStore } = describeFailure(error);
    const next: ScheduleState = isActorError(error, 'ACTOR_UNKNOWN_MESSAGE')
      ? { ...course, failure, end: 'unknown' }
      : scheduleAfterFailure(course, recurrence, nowMs, calendar, failure, isOfStore);
    const isNew = hasFailed(next) && !hasFailed(course);
    if (isNew) logger.warn(fields, 'a reminder keeps failing, and is listed as failed work');
    else logger.debug(fields, 'a reminder failed');
    return next;
  }

  /** Stores the outcome of a delivery, and retries for as long as this node has the reminder. */
  async #storeOutcome(
    alarm: Alarm,
    delivered: StoredReminder,
    course: ScheduleState | undefined,
  ): Promise<void> {
    const { stores, runtime, logger } = this.#options;
    const { shard, id, name, token } = alarm;
    while (stores.findReminder(alarm) !== undefined) {
      try {
        await stores.get(shard)?.change({ id, name, token, occurrence: occurrenceKeyOf(delivered), course });
        return;
      } catch (error) {
        const message = 'failed to store the outcome of a reminder; retrying';
        logger.debug({ err: error, entity: id, reminder: name }, message);
        await pause(runtime, deliveryRetryMs, this.#stopping.signal);
        if (this.isStopped) return;
      }
    }
  }
}

function describeFailure(error: ActorError): { readonly failure: string; readonly isOfStore: boolean } {
  const { remote } = error.details as {
    readonly remote?: { readonly message?: string; readonly code?: unknown };
  };
  const code = remote?.code ?? error.code;
  return {
    failure: (remote?.message ?? error.message).slice(0, failureMessageMaxLength),
    isOfStore: typeof code === 'string' && code.startsWith('ACTOR_STORAGE_'),
  };
}

/** Removes the trace context from a recurring reminder, because the trace that set it would otherwise never end. */
function withOwnTrace(reminder: StoredReminder): StoredReminder {
  if (reminder.cron === undefined || reminder.headers === undefined) return reminder;
  const { traceparent: _parent, tracestate: _state, ...headers } = reminder.headers;
  return { ...reminder, headers };
}

const hasThrown = ({ code, details }: ActorError): boolean =>
  code === 'ACTOR_REMOTE' || details['remote'] !== undefined;

/** Returns whether the handler has thrown because a store or an actor that it sent to was unavailable or full. */
const hasMetOutage = ({ code, details }: ActorError): boolean =>
  code !== 'ACTOR_REFUSED' &&
  details['method'] !== undefined &&
  (details['receiverOutage'] !== undefined || details['isStoreOutage'] === true);

/**
 * Returns whether the delivery failed before the handler ran, because the entity can't start yet, is moving,
 * or has just stopped.
 */
function isUndelivered(error: ActorError): boolean {
  const { code, details, retryable, outcome } = error;
  // Count it as a failed attempt if the entity stopped itself while starting, because it would do the same on
  // every retry.
  if (details['isInStart'] === true) return false;
  return hasThrown(error) ? outcome === 'none' : retryable || code === 'ACTOR_TERMINATED';
}

/**
 * Limits the concurrent reminder deliveries of one entity type, so that neither retries nor one entity's reminders
 * can take all permits.
 */
class DeliveryPermits {
  readonly #firstAttempts = new Semaphore(concurrentDeliveriesMax);
  readonly #expiries = new Semaphore(concurrentExpiriesMax);
  readonly #retries = new Semaphore(concurrentDeliveriesMax);
  /** The entities that hold a permit or wait for one, by id. */
  readonly #entities = new Map<string, { readonly permits: Semaphore; users: number }>();

  /** Waits for a permit, and resolves with the function that releases it. */
  async acquire(id: string, isRetry: boolean, isExpiry = false): Promise<() => void> {
    const entity = this.#entities.get(id) ?? { permits: new Semaphore(deliveriesPerEntityMax), users: 0 };
    this.#entities.set(id, entity);
    entity.users += 1;
    const releaseOwn = await entity.permits.acquire();
    const firstAttempts = isExpiry ? this.#expiries : this.#firstAttempts;
    const releaseShared = await (isRetry ? this.#retries : firstAttempts).acquire();
    return () => {
      releaseShared();
      releaseOwn();
      entity.users -= 1;
      if (entity.users === 0) this.#entities.delete(id);
    };
  }
}

/**
 * Groups the deletions of entities that expire in quick succession, so that the store can batch their loads and
 * writes. Only the background deletion is delayed: a message for an expired entity checks the deadline itself.
 */
class ExpiryGroups {
  readonly #runtime: Runtime;
  readonly #sizeMax: number;
  readonly #waiting: (() => void)[] = [];
  #timer: Timer | undefined;
  #lastJoinMs = -Infinity;
  /** The number of deletions since the last gap of `expiryGroupDelayMs`. */
  #streakLength = 0;

  constructor(runtime: Runtime, sizeMax: number) {
    this.#runtime = runtime;
    this.#sizeMax = sizeMax;
  }

  /** Returns a promise that resolves when a deletion may start, or undefined if it may start now. */
  join(): Promise<void> | undefined {
    const nowMs = this.#runtime.monotonicMs();
    this.#streakLength = nowMs - this.#lastJoinMs < expiryGroupDelayMs ? this.#streakLength + 1 : 1;
    this.#lastJoinMs = nowMs;
    if (this.#streakLength <= ungroupedExpiriesMax) return undefined;
    return new Promise((resolve) => {
      if (this.#waiting.push(resolve) === this.#sizeMax) this.release();
      else this.#timer ??= this.#runtime.after(expiryGroupDelayMs, () => this.release());
    });
  }

  /** Lets the waiting deletions start. */
  release(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
