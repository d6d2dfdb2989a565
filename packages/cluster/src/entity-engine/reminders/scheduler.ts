// Decides when the reminders of this node's entities are due. Due times follow the wall clock, which may
// jump. The scheduler therefore checks the clock periodically, even if the next reminder is far in the
// future.

import type { ActorError, Timer } from '@actor/core';
import { applicationClockOf, type TimerClock, yieldIfDue } from '@actor/core/internal';
import type { Alarm } from './alarm.ts';
import {
  correctScheduleForClockJump,
  type ScheduleState,
  nextSendMs,
  scheduleExtraAttempt,
} from './schedule-state.ts';
import type { Dispatcher, DispatcherOptions } from './dispatcher.ts';
import { occurrenceKeyOf, type ReminderEntry } from './reminder.ts';
import type { ReminderStore } from './reminder-store.ts';
import type { TypeContext } from '../context/type-context.ts';

export interface ReminderSchedulerOptions
  extends TypeContext, Pick<DispatcherOptions, 'stores' | 'calendar' | 'mayActivate' | 'whyUnknown'> {
  readonly dispatcher: Dispatcher;
}

type DueAlarm = readonly [atMs: number, alarm: Alarm];

/** The interval at which the clock is checked. A reminder that is due before the next check gets a timer. */
const checkIntervalMs = 10_000;
/** The smallest change of the wall clock that counts as a jump. A smaller one is treated as drift. */
const clockJumpMinMs = 1_000;

export class ReminderScheduler {
  readonly #options: ReminderSchedulerOptions;
  readonly #clock: TimerClock;
  /** The scheduled alarms, by reminder token. */
  readonly #alarms = new Map<string, Alarm>();
  #checkTimer: Timer | undefined;
  /** The shards whose reminders may still need a correction for a clock that was ahead. */
  readonly #uncorrectedShards = new Set<number>();
  /**
   * The stores that this node has not scanned yet. Their failed reminders get an extra attempt, because this node may
   * run newer code that fixes the failure.
   */
  readonly #newStores = new WeakSet<ReminderStore>();
  /** The stores that are being scanned for reminders to correct. */
  readonly #storesBeingScanned = new Set<ReminderStore>();
  /**
   * The schedules of reminders that were moved earlier while the clock was behind, and are now being moved
   * back to their original time. These reminders are not sent until that change is stored, because they would
   * fire early.
   */
  readonly #schedulesAwaitingCorrection = new WeakSet<ScheduleState>();
  /** Alarms that were being delivered when their time had to be corrected. */
  readonly #alarmsAwaitingCorrection = new WeakSet<Alarm>();
  /** The wall clock minus the monotonic clock, at the last check. */
  #clockOffsetMs: number;
  #isStopped = false;

  constructor(options: ReminderSchedulerOptions) {
    const { runtime } = options;
    this.#options = options;
    this.#clock = applicationClockOf(runtime);
    this.#clockOffsetMs = runtime.wallMs() - this.#clock.monotonicMs();
  }

  /** Starts to schedule the reminders of a shard whose store has been opened. */
  watchShard(shard: number, store: ReminderStore): void {
    store.subscribe({
      onSet: (id, name) => this.#scheduleByName(shard, id, name),
      onRemoved: (token) => this.#alarms.get(token)?.delivery?.withdraw(),
      onStale: () => this.#scheduleCheck(),
    });
    this.#newStores.add(store);
    const scheduleAll = (): void => this.#scheduleAll(this.#findDueAlarms(shard, store));
    // Schedule again after correcting for clock changes, because a corrected reminder may be due before the
    // next periodic check.
    void this.#correctSchedules(shard, store).then(scheduleAll);
    scheduleAll();
    this.#scheduleCheck();
  }

  /** Schedules the due reminders of all shards, without waiting for the next periodic check. */
  scheduleDueReminders(): void {
    const open = [...this.#options.stores.listOpenStores()];
    this.#scheduleAll(open.flatMap(([shard, store]) => this.#findDueAlarms(shard, store)));
  }

  /** Schedules a reminder that was set, or that has advanced to its next occurrence. */
  #scheduleByName(shard: number, id: string, name: string): void {
    const token = this.#options.stores.get(shard)?.of(id).get(name)?.token;
    if (token !== undefined && !this.#alarms.has(token))
      this.#scheduleAlarm({ shard, id, name, token, failedDeliveries: 0 });
    this.#scheduleCheck();
  }

  /** Returns true if the handler of the reminder with this token is running. */
  isRunning(token: string): boolean {
    const delivery = this.#alarms.get(token)?.delivery;
    return delivery?.stage === 'started' && !delivery.closed;
  }

  /** Returns true if the entity has stashed the reminder with this token. */
  isStashed(token: string): boolean {
    return this.#alarms.get(token)?.delivery?.isStashed === true;
  }

  /** Sends the reminder with this token immediately if it is due and waiting in the dispatch queue. */
  sendNowIfQueued(token: string): void {
    const alarm = this.#alarms.get(token);
    if (alarm !== undefined) this.#options.dispatcher.skipQueue(alarm);
  }

  /** Returns the last error that kept the reminder from reaching its entity, if any. */
  lastErrorOf(token: string): ActorError | undefined {
    return this.#alarms.get(token)?.lastError;
  }

  stop(): void {
    this.#isStopped = true;
    this.#checkTimer?.cancel();
    for (const { timer } of this.#alarms.values()) timer?.cancel();
  }

  #scheduleCheck(): void {
    if (this.#isStopped || this.#checkTimer !== undefined) return;
    // Reset the clock offset when the periodic checks start again. The wall clock may have drifted while they
    // were off, and that must not count as a jump.
    this.#clockOffsetMs += this.#clockJumpMs;
    this.#checkTimer = this.#options.runtime.after(
      checkIntervalMs,
      () => void this.#checkClockAndDueReminders(),
    );
  }

  /** How far the wall clock has jumped forward since the last check. */
  get #clockJumpMs(): number {
    return this.#options.runtime.wallMs() - this.#clock.monotonicMs() - this.#clockOffsetMs;
  }

  async #checkClockAndDueReminders(): Promise<void> {
    this.#checkTimer = undefined;
    const { stores, logger } = this.#options;
    const jumpMs = this.#clockJumpMs;
    this.#clockOffsetMs += jumpMs;
    const hasJumped = Math.abs(jumpMs) > clockJumpMinMs;
    const toCorrect = [...stores.listOpenStores()].filter(
      ([shard]) => this.#uncorrectedShards.delete(shard) || hasJumped,
    );
    // Correct the schedules first, because what was due by the old clock may not be due by the new one.
    if (toCorrect.length > 0)
      await Promise.all(toCorrect.map(([shard, store]) => this.#correctSchedules(shard, store, jumpMs)));
    const due: DueAlarm[] = [];
    for (const [shard, store] of stores.listOpenStores()) {
      store.runMaintenance().catch((error: unknown) => {
        logger.debug({ err: error, shard }, 'failed to count the reminders of a shard');
      });
      if (!store.isIdle) this.#scheduleCheck();
      due.push(...this.#findDueAlarms(shard, store));
    }
    this.#scheduleAll(due);
    if (this.#checkTimer !== undefined) stores.index.fetchDueReminders();
  }

  #scheduleAll(due: readonly DueAlarm[]): void {
    for (const [, alarm] of due.toSorted(([a], [b]) => a - b)) this.#scheduleAlarm(alarm);
  }

  /** Returns the reminders that are due before the next check and have no alarm yet. */
  #findDueAlarms(shard: number, store: ReminderStore): readonly DueAlarm[] {
    const untilMs = this.#options.runtime.wallMs() + checkIntervalMs;
    const due: DueAlarm[] = [];
    if (store.quietUntilMs > untilMs) return due;
    let nextMs = Infinity;
    for (const [id, name, reminder] of store.all()) {
      const { token } = reminder;
      const atMs = nextSendMs(reminder.course) ?? Infinity;
      nextMs = Math.min(nextMs, atMs);
      if (atMs > untilMs || this.#alarms.has(token)) continue;
      due.push([atMs, { shard, id, name, token, failedDeliveries: 0 }]);
    }
    store.quietUntilMs = nextMs;
    return due;
  }

  /** Sets a timer for an alarm, or leaves it to a later check if it is not due soon. */
  #scheduleAlarm(alarm: Alarm): void {
    const { runtime, mayActivate, stores } = this.#options;
    const reminder = stores.findReminder(alarm);
    const atMs = reminder && nextSendMs(reminder.course);
    const waitMs = (atMs ?? Infinity) - runtime.wallMs();
    // Leave the reminder to the next periodic check if the clock has just jumped forward, or if the
    // reminder's time may still be corrected.
    const isEarly = reminder !== undefined && this.#mayFireEarly(alarm.shard, reminder.course);
    const isDeferred = waitMs > checkIntervalMs || this.#clockJumpMs > clockJumpMinMs || isEarly;
    if (this.#isStopped || !mayActivate(alarm.shard) || isDeferred) this.#alarms.delete(alarm.token);
    else {
      this.#alarms.set(alarm.token, alarm);
      if (waitMs > 0) alarm.timer = this.#clock.after(waitMs, () => this.#scheduleAlarm(alarm));
      else void this.#fireAlarm(alarm);
    }
  }

  #mayFireEarly(shard: number, course: ScheduleState): boolean {
    if (course.before === undefined) return false;
    const store = this.#options.stores.get(shard);
    const isBeingScanned = store !== undefined && this.#storesBeingScanned.has(store);
    return (
      isBeingScanned || this.#uncorrectedShards.has(shard) || this.#schedulesAwaitingCorrection.has(course)
    );
  }

  async #fireAlarm(alarm: Alarm): Promise<void> {
    alarm.isFiring = true;
    await this.#options.dispatcher.dispatch(alarm);
    this.#alarms.delete(alarm.token);
    // If the clock changed during the delivery, correct the schedule now. A delivery that stored no outcome,
    // for example after the lease lapsed, has left the old time in the store.
    const store =
      this.#alarmsAwaitingCorrection.has(alarm) && !this.#isStopped
        ? this.#options.stores.get(alarm.shard)
        : undefined;
    if (store !== undefined) await this.#correctSchedules(alarm.shard, store);
    this.#scheduleByName(alarm.shard, alarm.id, alarm.name);
  }

  /** Corrects the due times of the shard's reminders for a change of the wall clock, or of the shard's owner. */
  async #correctSchedules(shard: number, store: ReminderStore, jumpMs?: number): Promise<void> {
    const { runtime, stores, logger } = this.#options;
    this.#storesBeingScanned.add(store);
    try {
      await this.#correctEachSchedule(shard, store, store.all(), jumpMs);
      for await (const page of store.remindersToRecheck(runtime.wallMs())) {
        if (this.#isStopped || stores.get(shard) !== store) return;
        await this.#correctEachSchedule(shard, store, page, jumpMs);
        await yieldIfDue(runtime);
      }
      if (!this.#uncorrectedShards.has(shard)) this.#newStores.delete(store);
    } catch (error) {
      this.#uncorrectedShards.add(shard);
      logger.debug({ err: error, shard }, 'failed to check the reminders of a shard after a clock change');
    } finally {
      this.#storesBeingScanned.delete(store);
    }
  }

  async #correctEachSchedule(
    shard: number,
    store: ReminderStore,
    entries: Iterable<ReminderEntry>,
    jumpMs: number | undefined,
  ): Promise<void> {
    const { runtime, calendar, logger, whyUnknown } = this.#options;
    const nowMs = runtime.wallMs();
    const changes: Promise<void>[] = [];
    for (const [id, name, { token, course, message, ...recurrence }] of entries) {
      const mayBeFixed = this.#newStores.has(store) && whyUnknown(message) === undefined;
      const isRetry = this.#schedulesAwaitingCorrection.delete(course);
      const correction =
        correctScheduleForClockJump(course, recurrence, nowMs, calendar, isRetry ? undefined : jumpMs) ??
        (mayBeFixed ? scheduleExtraAttempt(course, nowMs) : undefined);
      if (correction === undefined) continue;
      const alarm = this.#alarms.get(token);
      if (alarm?.isFiring === true) {
        this.#alarmsAwaitingCorrection.add(alarm);
        continue;
      }
      if (correction === course.before) this.#schedulesAwaitingCorrection.add(course);
      const occurrence = occurrenceKeyOf({ token, course });
      const change = store
        .change({ id, name, token, occurrence, course: correction })
        .catch((error: unknown) => {
          this.#uncorrectedShards.add(shard);
          logger.debug(
            { err: error, shard },
            'failed to store the corrected time of a reminder after a clock change',
          );
        });
      changes.push(change);
    }
    await Promise.all(changes);
  }
}
