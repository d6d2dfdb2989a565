// The reminders of the entities of one type. This class connects the reminder stores, the scheduler and the
// dispatcher. It serves both the calls of active entities and the calls on an entity handle.

import { ActorError, type Headers, type Reminder } from '@actor/core';
import { type DueWork, timeSkippings, yieldIfDue } from '@actor/core/internal';
import type { FailedReminderRequest, ReminderPage, ReminderRequest } from '@actor/core/internal';
import { requireText } from '@actor/core/plugin';
import type { EntityLocation, Shard } from '../shards/shard.ts';
import { ReminderScheduler } from './scheduler.ts';
import { Calendar } from './calendar.ts';
import { Dispatcher, type DispatcherOptions } from './dispatcher.ts';
import { ExpiryChecker, type ExpiryCheckerOptions } from './expiry-checker.ts';
import { deadlineOf } from './expiry-rule.ts';
import { EntityReminders, type EntityRemindersContext, type RemindedEntity } from './entity-reminders.ts';
import {
  type RemindersByName,
  type ReminderCounts,
  createErasureChanges,
  expiryReminder,
  occurrenceKeyOf,
  renewalTokenOf,
} from './reminder.ts';
import { ReminderList } from './reminder-list.ts';
import { ReminderStores, type ReminderStoresOptions } from './reminder-stores.ts';
import { ReminderFactory, type ReminderFactoryOptions, type SetReminderAttempt } from './reminder-factory.ts';
import { scheduleExtraAttempt } from './schedule-state.ts';
import { toCurrentMessage, whyUndeliverable } from './reminder-message.ts';

export interface RemindersOptions
  extends
    Omit<ReminderStoresOptions, 'onOpened'>,
    Pick<DispatcherOptions, 'mayActivate' | 'send' | 'onOutcomeStored'>,
    Pick<ExpiryCheckerOptions, 'expiry'>,
    Pick<ReminderFactoryOptions, 'copy'> {}

export interface PageRequest {
  /** The cursor from the previous page. */
  readonly after?: string | undefined;
}

export class Reminders implements EntityRemindersContext {
  readonly options: RemindersOptions;
  readonly factory: ReminderFactory;
  readonly stores: ReminderStores;
  readonly expiries: ExpiryChecker;
  readonly dispatcher: Dispatcher;
  readonly scheduler: ReminderScheduler;
  /** The earliest due time that a test has seen before it skipped time. */
  #listedDueMs = Infinity;

  constructor(options: RemindersOptions) {
    this.options = options;
    const { protocol } = options.config.actor;
    const mayActivate = (shard: number): boolean => options.gate.isOpen && options.mayActivate(shard);
    const whyUnknown = (message: string): string | undefined =>
      message === expiryReminder.message ? undefined : whyUndeliverable(protocol, message);
    const calendar = new Calendar();
    const stores = new ReminderStores({
      ...options,
      onOpened: (shard, store) => this.scheduler.watchShard(shard, store),
    });
    const common = { ...options, stores, calendar, mayActivate };
    this.stores = stores;
    this.expiries = new ExpiryChecker(common);
    this.factory = new ReminderFactory({ ...common, deadlineBase: () => this.expiries.nowMs() });
    this.dispatcher = new Dispatcher({
      ...common,
      whyUnknown,
      hasExpired: ({ shard, id }) =>
        this.expiries.decideExpiry(shard, id, stores.get(shard)?.of(id) ?? new Map()) === 'expired',
      send: (id, reminder, delivery) => {
        // The handler gets a copy, because it may modify the payload and the reminder may be sent again.
        const stored = {
          name: reminder.message,
          payload: reminder.payload && options.copy(reminder.payload).copy,
        };
        const { name: message, payload } = toCurrentMessage(protocol, stored);
        options.send(id, { ...reminder, message, payload }, delivery);
      },
    });
    this.scheduler = new ReminderScheduler({ ...common, whyUnknown, dispatcher: this.dispatcher });
    timeSkippings.get(options.runtime)?.sources.add(this);
  }

  async listDueWork(): Promise<readonly DueWork[]> {
    const work = await this.stores.index.listDueWork(this.options.config.hooks?.pollReminder);
    this.#listedDueMs = work.reduce((first, { dueMs }) => Math.min(first, dueMs), Infinity);
    return work;
  }

  onSkipped(): void {
    if (this.#listedDueMs > this.stores.index.lookaheadEndMs) return;
    this.scheduler.scheduleDueReminders();
    this.stores.index.fetchDueReminders();
  }

  /**
   * Starts or stops serving a shard's reminders to match its ownership. Call it for each shard after a change
   * of ownership.
   */
  handleOwnerChange(shard: number): void {
    this.stores.handleOwnerChange(shard);
    this.expiries.handleOwnerChange(shard);
    if (this.stores.get(shard) === undefined) this.dispatcher.abortQueuedDeliveries(shard);
  }

  /** Returns the reminders of an entity that is being activated. The caller must release them when the entity stops. */
  forEntity(location: EntityLocation, entity?: RemindedEntity): EntityReminders {
    return new EntityReminders(this, location, entity);
  }

  /** The numbers of reminders and of failed reminders on this node. */
  get counts(): ReminderCounts {
    let [reminders, failedReminders] = [0, 0];
    for (const [, { counts }] of this.stores.listOpenStores()) {
      reminders += counts.reminders;
      failedReminders += counts.failedReminders;
    }
    return { reminders, failedReminders };
  }

  /**
   * Resolves with the tokens of the entity's reminders that are still in its shard's list. The write that deletes the
   * entity can't remove those, so its tombstone names them.
   */
  async renewalsOf({ id, shard }: EntityLocation): Promise<readonly string[]> {
    const opened = await this.stores.openStoreOrList(shard);
    return opened instanceof ReminderList ? Array.from(opened.read(id).values(), renewalTokenOf) : [];
  }

  /** Removes the reminders of a deleted entity that have these tokens. See {@link ReminderStore.drop}. */
  async drop({ id, shard }: EntityLocation, renewals: readonly string[]): Promise<void> {
    if (renewals.length > 0) await (await this.stores.openStoreOrList(shard)).drop(id, new Set(renewals));
  }

  /** Sets a reminder without activating the entity. */
  async set(
    { id, shard }: EntityLocation,
    request: ReminderRequest & SetReminderAttempt,
    headers: Headers | undefined,
  ): Promise<void> {
    await this.stores.change(shard, this.factory.createStoredSetChange(id, request, headers, false));
  }

  /** Removes a reminder without activating the entity. */
  async forget({ id, shard }: EntityLocation, name: string): Promise<void> {
    requireText('name', name);
    await this.stores.change(shard, { id, name });
  }

  /** Retries or discards a failed occurrence. Resolves with false if it is no longer the reminder's current one. */
  async resolve(
    { id, shard }: EntityLocation,
    { name, occurrence, discards }: FailedReminderRequest,
  ): Promise<boolean> {
    const reminder = (await (await this.stores.open(shard)).read(id)).get(name);
    if (reminder === undefined || occurrenceKeyOf(reminder) !== occurrence) return false;
    if (discards && reminder.cron === undefined && this.options.config.hooks?.isWorkflow === true) {
      const why = `The run "${id}" needs its reminder "${name}" to continue, so that can't be discarded. Fix the cause, and retry it.`;
      throw new ActorError('ACTOR_CONFIG_INVALID', why);
    }
    const course = discards
      ? this.factory.createChangeForHandledReminder(id, name, reminder).course
      : (scheduleExtraAttempt(reminder.course, this.options.runtime.wallMs()) ?? reminder.course);
    await this.stores.change(shard, { id, name, token: reminder.token, occurrence, course });
    return true;
  }

  /** Removes the entity's reminders of a subject, without activating the entity. */
  async erase({ id, shard }: EntityLocation, subject: string): Promise<void> {
    const stored = await (await this.stores.openStoreOrList(shard)).read(id);
    await Promise.all(createErasureChanges(id, stored, subject).map((one) => this.stores.change(shard, one)));
  }

  /** Resolves with the entity's reminders, earliest first. Their messages are as stored, and the caller migrates them. */
  async list({ id, shard }: EntityLocation): Promise<readonly Reminder[]> {
    return this.#toPublicReminders(await (await this.stores.openStoreOrList(shard)).read(id));
  }

  /** Resolves with the entity's `deleteAt`, or undefined if it has none. */
  async expiresAt({ id, shard }: EntityLocation): Promise<number | undefined> {
    return deadlineOf(await (await this.stores.openStoreOrList(shard)).read(id));
  }

  /** Resolves with a page of the reminders of all entities in the shard. */
  async page(shard: Shard, { after }: PageRequest): Promise<ReminderPage> {
    await yieldIfDue(this.options.runtime);
    const { entities, last } = await (await this.stores.open(shard)).page(after);
    const reminders = entities.flatMap(([id, stored]) =>
      this.#toPublicReminders(stored).map((one) => ({ id, ...one })),
    );
    const { type, ownership } = this.options;
    return { reminders, shards: ownership.shardsOf(type) ?? 1, last };
  }

  stop(): void {
    timeSkippings.get(this.options.runtime)?.sources.delete(this);
    this.scheduler.stop();
    this.dispatcher.stop();
    this.stores.stop();
  }

  /** Converts stored reminders to their public form. */
  #toPublicReminders(stored: RemindersByName): readonly Reminder[] {
    const own = [...stored].filter(([name]) => name !== expiryReminder.name);
    return own
      .map(([name, { token, message, payload, cron, timezone, course }]) => ({
        name,
        message: { name: message, payload: payload && this.options.copy(payload).copy },
        dueMs: course.end === undefined ? course.dueMs : undefined,
        cron,
        timezone,
        failures: course.failures ?? 0,
        failure: this.scheduler.lastErrorOf(token)?.message ?? course.failure,
      }))
      .toSorted((a, b) => (a.dueMs ?? Infinity) - (b.dueMs ?? Infinity));
  }
}
