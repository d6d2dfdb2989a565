// Evaluates the `deleteAt` deadline of one entity that is loaded, or being loaded, on this node.

import type { ActorError } from '@actor/core';
import type { Envelope } from '@actor/core/internal';
import { Delivery } from './delivery.ts';
import type { DispatcherOptions } from './dispatcher.ts';
import type { ExpiryChecker } from './expiry-checker.ts';
import { deadlineOf, type ExpiryVerdict, remindersDueByDeadline } from './expiry-rule.ts';
import { expiryReminder, occurrenceKeyOf } from './reminder.ts';
import type { ReminderRecord } from './reminder-record.ts';
import type { ReminderScheduler } from './scheduler.ts';

export interface EntityExpiryContext {
  readonly options: Pick<DispatcherOptions, 'send' | 'config'>;
  readonly expiries: ExpiryChecker;
  readonly scheduler: ReminderScheduler;
}

export class EntityExpiry {
  readonly #context: EntityExpiryContext;
  readonly #record: ReminderRecord;

  constructor(context: EntityExpiryContext, record: ReminderRecord) {
    this.#context = context;
    this.#record = record;
  }

  /** The stored deadline, or undefined if the entity has none. */
  get deadlineMs(): number | undefined {
    return deadlineOf(this.#record.storedSnapshot.reminders);
  }

  /**
   * True if the entity's `deleteAt` deadline may have passed. It is cheap enough to read for each message.
   */
  get mayHavePassed(): boolean {
    const { deadlineMs } = this;
    return deadlineMs !== undefined && this.#context.expiries.mayHavePassed(deadlineMs);
  }

  /** See {@link ExpiryChecker.isPostponed}. */
  get isPostponed(): boolean {
    return this.#context.expiries.isPostponed(this.#record.shard.number, this.#record.id);
  }

  /**
   * True if the entity has stashed a reminder that must run before the entity is deleted. Only a new message
   * can make the entity unstash it.
   */
  get hasStashedReminder(): boolean {
    const pending = remindersDueByDeadline(
      this.#record.storedSnapshot.reminders,
      this.deadlineMs ?? -Infinity,
    );
    return pending.some(({ token }) => this.#context.scheduler.isStashed(token));
  }

  /**
   * Decides whether the entity has expired. If earlier reminders must run first, they are sent ahead of other
   * queued reminders, because a message may be waiting for the decision.
   */
  decideExpiry(): ExpiryVerdict {
    const { id, shard, storedSnapshot } = this.#record;
    const verdict = this.mayHavePassed
      ? this.#context.expiries.decideExpiry(shard.number, id, storedSnapshot.reminders)
      : 'alive';
    if (verdict === 'reminder-first')
      for (const { token } of remindersDueByDeadline(storedSnapshot.reminders, this.deadlineMs ?? 0))
        this.#context.scheduler.sendNowIfQueued(token);
    return verdict;
  }

  /**
   * Returns whether the message has to be handled before a deletion: it arrived before the deadline, is an
   * outbox message that was sent before it, or is a reminder that was due by then.
   * @param arrivalMs - on the monotonic clock; undefined for a message that has just arrived
   */
  isOnTime({ reply }: Envelope, arrivalMs: number | undefined): boolean {
    const { deadlineMs } = this;
    if (deadlineMs === undefined || reply?.closed === true) return false;
    if (!(reply instanceof Delivery))
      return arrivalMs !== undefined && this.#context.expiries.wasBeforeDeadline(arrivalMs, deadlineMs);
    if (reply.sentMs !== undefined) return reply.sentMs < deadlineMs;
    return remindersDueByDeadline(this.#record.storedSnapshot.reminders, deadlineMs).some(
      (one) => occurrenceKeyOf(one) === reply.key,
    );
  }

  /**
   * Sends the entity an expiry check, the same message that its `deleteAt` timer sends. Resolves when the
   * check has been handled, with the error if it failed.
   */
  async sendExpiryCheck(): Promise<ActorError | undefined> {
    const { id, storedSnapshot } = this.#record;
    const reminder = storedSnapshot.reminders.get(expiryReminder.name);
    if (reminder === undefined) return undefined;
    const delivery = new Delivery(occurrenceKeyOf(reminder));
    this.#context.options.send(id, reminder, delivery);
    return delivery.failure;
  }
}
