// Reminders: messages of an entity to itself, which its store keeps until they are due. So they outlive the actor and its node.

import type { Message } from './envelope.ts';

/** When a reminder is due, by the wall clock of the node that has the entity: once, or each time that a cron line names. */
export type ReminderTime =
  | {
      /** In so many milliseconds. */
      readonly afterMs: number;
      readonly at?: undefined;
      readonly cron?: undefined;
    }
  | {
      /** Then: a date, or milliseconds since 1970. What is past is due at once. */
      readonly at: number | Date;
      readonly afterMs?: undefined;
      readonly cron?: undefined;
    }
  | {
      /** `0 9 * * MON-FRI`: minute, hour, day, month and weekday; with six fields, the first is the second. */
      readonly cron: string;
      /**
       * In which the line is read, as `Europe/Berlin`.
       * @defaultValue 'UTC'
       */
      readonly timezone?: string | undefined;
      readonly afterMs?: undefined;
      readonly at?: undefined;
    };

/** A reminder that is set with a save, as by `ctx.remind`. With `time: null` it is forgotten. */
export type SavedReminder =
  | { readonly name: string; readonly time: ReminderTime; readonly message: Message }
  | { readonly name: string; readonly time: null; readonly message?: Message | undefined };

/** The times that a save or an event changes, in the same write as the state. What it does not name stays as it is. */
export interface WakeOptions {
  readonly remind?: SavedReminder | readonly SavedReminder[] | undefined;
  /** When the entity is deleted: a date, or milliseconds since 1970. `null`: never. For a duration, use `deleteAfterMs`. */
  readonly deleteAt?: Date | number | null | undefined;
  /**
   * Deletes the entity this many milliseconds from now, unless a later write moves the deadline. `null`: never.
   * @example
   * await ctx.save({ deleteAfterMs: 30 * 86_400_000 });
   */
  readonly deleteAfterMs?: number | null | undefined;
}

/** A reminder that is set, or has failed. */
export interface Reminder {
  readonly name: string;
  readonly message: Message;
  /** When it is due, in milliseconds since 1970; undefined when it has failed and is not tried again. */
  readonly dueMs: number | undefined;
  readonly cron?: string | undefined;
  readonly timezone?: string | undefined;
  /** How often it has failed since it was due. */
  readonly failures: number;
  /** Why it has failed the last time. */
  readonly failure?: string | undefined;
}

/** One of all that the entities of a kind have. */
export interface EntityReminder extends Reminder {
  /** Of its entity. */
  readonly id: string;
}
