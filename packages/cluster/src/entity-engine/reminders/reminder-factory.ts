// Validates the reminders that an application sets, and turns them into changes for a reminder store.

import { types } from 'node:util';
import type { Headers, SubjectOption } from '@actor/core';
import type { KeepOptions, ReminderRequest, SavedReminder, WakeOptions } from '@actor/core/internal';
import { optionRules as rules, OptionTable, requireText } from '@actor/core/plugin';
import type { Calendar } from './calendar.ts';
import {
  dateMaxMs,
  initialSchedule,
  invalidTimeError,
  readTime,
  type Recurrence,
  scheduleAfterSuccess,
} from './schedule-state.ts';
import { type ReminderChange, expiryReminder, type StoredReminder } from './reminder.ts';
import { requireMessage, toStoredMessage } from './reminder-message.ts';
import type { TypeContext } from '../context/type-context.ts';

export interface ReminderFactoryOptions extends TypeContext {
  /**
   * Returns a round-trip copy of a value, and its stored size.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE
   */
  readonly copy: <T>(value: T) => { readonly copy: T; readonly bytes: number };
  readonly calendar: Calendar;
  /** Returns the time from which `deleteAfterMs` counts. */
  readonly deadlineBase: () => number;
}

/**
 * Identifies a request to set a reminder, so that a retry is idempotent. The first attempt may have set the
 * reminder, and it may have fired since.
 */
export interface SetReminderAttempt {
  readonly token: string;
  readonly askedMs: number;
}

/**
 * The bytes that are added to each reminder's size, as a reserve for the growth of its schedule state and for
 * a failure message.
 */
const scheduleReserveBytes = 60;
const dayMs = 86_400_000;
const yearMs = 365 * dayMs;
/**
 * The smallest plausible `deleteAt` timestamp, 9 September 2001. A smaller number is probably a duration or a
 * time in seconds.
 */
const plausibleTimestampMinMs = 1e12;

const savedReminderOptions = new OptionTable<SavedReminder & SubjectOption, keyof SavedReminder | 'subject'>(
  {
    name: { rule: rules.anything },
    time: { rule: rules.anything },
    message: { rule: rules.anything },
    subject: { rule: rules.anything },
  },
  { called: 'remind' },
);

export class ReminderFactory {
  readonly #options: ReminderFactoryOptions;

  constructor(options: ReminderFactoryOptions) {
    this.#options = options;
  }

  createSetAttempt(): SetReminderAttempt {
    const { runtime } = this.#options;
    const token = Buffer.from(runtime.randomBytes(6)).toString('base64url');
    return { token, askedMs: runtime.wallMs() };
  }

  /**
   * Returns the change that sets a reminder of this node's application.
   * @throws {@link ActorError} naming the invalid argument.
   */
  #createSetChange(
    id: string,
    request: ReminderRequest,
    headers: Headers | undefined,
    isStarting: boolean,
  ): ReminderChange {
    const message = toStoredMessage(this.#options.config.actor.protocol, request.message);
    const stored = { ...request, message, ...this.createSetAttempt() };
    return this.createStoredSetChange(id, stored, headers, isStarting);
  }

  /** Like `createSetChange`, for a message that already has its stored name, because any node may have sent it. */
  createStoredSetChange(
    id: string,
    { name, time, message, subject, token, askedMs }: ReminderRequest & SetReminderAttempt,
    headers: Headers | undefined,
    isStarting: boolean,
  ): ReminderChange {
    const { config, calendar } = this.#options;
    requireText('name', name);
    const method = requireMessage(config.actor.protocol, message);
    const course = initialSchedule(time, askedMs, calendar);
    const { cron, timezone }: Recurrence = time;
    const { payload } = message;
    // Omit undefined fields, to keep the stored reminder small.
    const set = {
      token,
      message: method,
      ...(payload !== undefined && { payload }),
      ...(headers !== undefined && { headers }),
      ...(subject !== undefined && { subject }),
      ...(cron !== undefined && { cron }),
      ...(timezone !== undefined && { timezone }),
      bytes: 0,
      course,
    };
    const change = this.#copyChange({ id, name, set });
    return { setting: { nowMs: askedMs, isStarting }, ...change };
  }

  /**
   * Returns the reminder changes in the options of a write.
   * @throws {@link ActorError} naming the invalid option.
   */
  changesFromSaveOptions(id: string, options: KeepOptions, isStarting: boolean): readonly ReminderChange[] {
    const { remind, headers } = options;
    const changes = [remind ?? []].flat().map((saved): ReminderChange => {
      savedReminderOptions.check(saved);
      if (saved.time !== null) return this.#createSetChange(id, saved, headers, isStarting);
      requireText('name', saved.name);
      return { id, name: saved.name };
    });
    const dueMs = readDeadline(options, this.#options.deadlineBase);
    return dueMs === undefined ? changes : [...changes, this.createDeadlineChange(id, dueMs)];
  }

  /** Returns the change that sets an entity's `deleteAt`, or removes it. */
  createDeadlineChange(id: string, dueMs: number | null): ReminderChange {
    const { name, message } = expiryReminder;
    if (dueMs === null) return { id, name };
    const { token, askedMs } = this.createSetAttempt();
    const set = { token, message, bytes: 2 * scheduleReserveBytes, course: { dueMs } };
    // `deleteAt` is stored as an internal reminder. If `onStart` sets a reminder that is already due, the due
    // occurrence normally still fires. Here that would keep the old deadline in force, so pass
    // `isStarting: false` even during `onStart`.
    return { id, name, set, setting: { nowMs: askedMs, isStarting: false } };
  }

  isDue(dueMs: number): boolean {
    return dueMs <= this.#options.runtime.wallMs();
  }

  /** Returns the change that advances or removes a reminder after its entity has handled it. */
  createChangeForHandledReminder(
    id: string,
    name: string,
    { token, course, ...recurrence }: StoredReminder,
  ): ReminderChange {
    const { runtime, calendar } = this.#options;
    return { id, name, token, course: scheduleAfterSuccess(course, recurrence, runtime.wallMs(), calendar) };
  }

  /** Copies a change, so that later mutations of the payload don't affect it. */
  #copyChange(change: ReminderChange & { readonly set: StoredReminder }): ReminderChange {
    const { copy: roundTrip } = this.#options;
    try {
      const { copy, bytes } = roundTrip([change]);
      return { ...change, set: { ...change.set, ...copy[0]?.set, bytes: bytes + scheduleReserveBytes } };
    } catch (error) {
      // The copy failed. Encode the payload alone, so that the resulting error names a path inside the
      // application's payload instead of inside the change.
      roundTrip(change.set.payload);
      throw error;
    }
  }
}

/**
 * Converts the argument of `ctx.deleteAt` or `ctx.deleteAfter` to a deadline in milliseconds since 1970. Returns null
 * for never, or undefined if the options do not change it. A deletion cannot be undone, so a value that is probably a
 * mistake is rejected.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the option.
 */
function readDeadline(
  { deleteAt, deleteAfterMs }: WakeOptions,
  now: () => number,
): number | null | undefined {
  if (deleteAfterMs === undefined)
    return deleteAt === undefined || deleteAt === null ? deleteAt : readDeleteAt(deleteAt, now());
  if (deleteAfterMs === null) return null;
  // Zero is rejected, because callers often use it to mean "never".
  const deadlineMs = typeof deleteAfterMs === 'number' && deleteAfterMs > 0 ? now() + deleteAfterMs : NaN;
  if (deadlineMs <= dateMaxMs) return Math.ceil(deadlineMs);
  const why = 'it must be a positive, finite number of milliseconds, or null for never';
  throw invalidTimeError('deleteAfterMs', deleteAfterMs, why);
}

function readDeleteAt(deleteAt: unknown, nowMs: number): number {
  const atMs = types.isDate(deleteAt) || typeof deleteAt === 'number' ? Number(deleteAt) : NaN;
  if (!(atMs > 0))
    throw invalidTimeError(
      'deleteAt',
      deleteAt,
      'it must be a valid Date after 1970, the milliseconds since 1970, or null for never',
    );
  const isWholeYears =
    typeof deleteAt === 'number' && (atMs % yearMs === 0 || atMs % (yearMs + dayMs / 4) === 0);
  // Reject a number that looks like a duration or like seconds, but only if it is over a year in the past. A
  // simulated clock may really be near 1970.
  if (atMs < nowMs - yearMs && (atMs < plausibleTimestampMinMs || isWholeYears)) {
    const year = 1970 + Math.floor(atMs / yearMs);
    const why = `${atMs} is a time around ${year}. Give milliseconds since 1970, not seconds; for a duration, use deleteAfter()`;
    throw invalidTimeError('deleteAt', deleteAt, why);
  }
  return Math.ceil(readTime(atMs, nowMs, 'deleteAt'));
}
