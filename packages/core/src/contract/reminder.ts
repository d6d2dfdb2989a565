// Defines reminders, which are messages that an entity schedules for itself. They are persisted in its store,
// so they survive passivation and the loss of the node.

import { ActorError } from '../errors.ts';
import { upgradeHint } from '../options/upgrade-steps.ts';
import type { Message } from './envelope.ts';

/**
 * The schedule of a reminder: a delay, a point in time or a cron expression. Times follow the wall clock of
 * the node that owns the entity.
 */
export type ReminderTime =
  | {
      /** The delay in milliseconds. */
      readonly afterMs: number;
      readonly at?: undefined;
      readonly cron?: undefined;
    }
  | {
      /**
       * The due time, as a date or in milliseconds since the Unix epoch. A time in the past is due
       * immediately.
       */
      readonly at: number | Date;
      readonly afterMs?: undefined;
      readonly cron?: undefined;
    }
  | {
      /**
       * A cron expression such as `0 9 * * MON-FRI`: minute, hour, day, month and weekday. With six fields,
       * the first is the seconds. The day `31L` is the 31st, or the last day of a shorter month.
       */
      readonly cron: string;
      /**
       * The time zone of the cron expression, such as `Europe/Berlin`.
       * @defaultValue 'UTC'
       */
      readonly timezone?: string | undefined;
      readonly afterMs?: undefined;
      readonly at?: undefined;
    };

/** A reminder that is set as part of a write, as with `ctx.remind`. `time: null` cancels the reminder. */
export type SavedReminder<T extends Message = Message> =
  | {
      /** The reminder's name. It replaces the entity's earlier reminder with that name. */
      readonly name: string;
      /** When the reminder is due, or `null` to cancel it. */
      readonly time: ReminderTime;
      /** The message that the entity receives when the reminder is due. */
      readonly message: T;
      /** Whose data the reminder is. */
      readonly subject?: string | undefined;
    }
  | { readonly name: string; readonly time: null; readonly message?: Message | undefined };

/**
 * Changes to reminders and expiry that are written atomically with a state or an event. Anything omitted stays
 * unchanged. `T` is the type of the reminders' messages.
 */
export interface WakeOptions<T extends Message = Message> {
  /** The reminders to set or cancel. */
  readonly remind?: SavedReminder<T> | readonly SavedReminder<T>[] | undefined;
  /**
   * The time at which the entity is deleted, as a date or in milliseconds since the Unix epoch.
   * `null` removes the expiry. For a duration, use `deleteAfterMs`.
   */
  readonly deleteAt?: Date | number | null | undefined;
  /**
   * Deletes the entity this many milliseconds from now, unless a later write sets another time. `null`
   * removes the expiry.
   */
  readonly deleteAfterMs?: number | null | undefined;
}

/** A scheduled or failed reminder. */
export interface Reminder {
  readonly name: string;
  readonly message: Message;
  /**
   * The due time in milliseconds since the Unix epoch, or undefined if the reminder has failed, and waits for a
   * deploy or an operator. While a recurring reminder fails, it is the time of the failed occurrence.
   */
  readonly dueMs: number | undefined;
  readonly cron?: string | undefined;
  readonly timezone?: string | undefined;
  /** The number of failed attempts since the reminder became due. */
  readonly failures: number;
  /** The error message of the last failed attempt. */
  readonly failure?: string | undefined;
}

/** A reminder in a listing that covers all entities of a type. */
export interface EntityReminder extends Reminder {
  /** The id of the entity that owns the reminder. */
  readonly id: string;
}

/** Creates the error for a reminder or an expiry of an entity whose store has no index. */
export function noIndexError(): ActorError {
  const why = `store: reminders and expiry need a store with an index. Use a built-in store, or ${upgradeHint('stores')}.`;
  return new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'store' }, outcome: 'none' });
}
