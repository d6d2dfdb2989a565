// Checks what a program says about reminders, and makes the changes that a store keeps.

import type { Headers, Protocol, Runtime, SavedReminder } from '@actor/core';
import {
  type KeepOptions,
  optionRules as rules,
  OptionTable,
  type ReminderRequest,
  requireText,
} from '@actor/core/plugin';
import type { Calendar } from './calendar.ts';
import { afterHandled, firstCourse, type Recurrence } from './course.ts';
import { readDeadline } from './deadline.ts';
import { type Change, expiry, type KeptReminder } from './reminder.ts';
import { requireMessage } from './reminder-message.ts';

export interface ReminderMakerOptions {
  readonly protocol: Protocol;
  /**
   * What the store would give back, and the bytes that it takes there.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE
   */
  readonly copy: <T>(value: T) => { readonly copy: T; readonly bytes: number };
  readonly calendar: Calendar;
  /** Returns the time from which `deleteAfterMs` counts. */
  readonly deadlineBase: () => number;
  readonly runtime: Runtime;
}

/** What tells a reminder that is asked for again from another one: the first try may have set it, and it may have been sent since. */
export interface Try {
  readonly token: string;
  readonly askedMs: number;
}

/** What a reminder gets besides what it is set with: its course, and why it has failed. */
const courseBytes = 60;

const savedOptions = new OptionTable<SavedReminder, keyof SavedReminder>(
  { name: { rule: rules.anything }, time: { rule: rules.anything }, message: { rule: rules.anything } },
  { called: 'remind' },
);

export class ReminderMaker {
  readonly #options: ReminderMakerOptions;

  constructor(options: ReminderMakerOptions) {
    this.#options = options;
  }

  newTry(): Try {
    const { runtime } = this.#options;
    const token = Buffer.from(runtime.randomBytes(6)).toString('base64url');
    return { token, askedMs: runtime.wallMs() };
  }

  /** @throws {@link ActorError} naming what is wrong. */
  setting(
    id: string,
    request: ReminderRequest,
    headers: Headers | undefined,
    isStarting: boolean,
    tried: Try = this.newTry(),
  ): Change {
    const { protocol, calendar } = this.#options;
    const { name, time, message } = request;
    requireText('name', name);
    requireMessage(protocol, message);
    const course = firstCourse(time, tried.askedMs, calendar);
    const { cron, timezone }: Recurrence = time;
    const { name: method, payload } = message;
    // What is not there takes no room.
    const set = {
      token: tried.token,
      message: method,
      ...(payload !== undefined && { payload }),
      ...(headers !== undefined && { headers }),
      ...(cron !== undefined && { cron }),
      ...(timezone !== undefined && { timezone }),
      bytes: 0,
      course,
    };
    const change = this.#copy({ id, name, set });
    return { setting: { nowMs: tried.askedMs, isStarting }, ...change };
  }

  /** Those that a write of the state is given. @throws {@link ActorError} naming what is wrong. */
  changesOf(id: string, options: KeepOptions, isStarting: boolean): readonly Change[] {
    const { remind, headers } = options;
    const changes = [remind ?? []].flat().map((saved): Change => {
      savedOptions.check(saved);
      if (saved.time !== null) return this.setting(id, saved, headers, isStarting);
      requireText('name', saved.name);
      return { id, name: saved.name };
    });
    const dueMs = readDeadline(options, this.#options.deadlineBase);
    if (dueMs === undefined) return changes;
    const { name, message } = expiry;
    if (dueMs === null) return [...changes, { id, name }];
    const { token, askedMs } = this.newTry();
    const set = { token, message, bytes: 2 * courseBytes, course: { dueMs } };
    // A new deadline replaces a due one also in `onStart`: an acknowledged renewal always holds.
    return [...changes, { id, name, set, setting: { nowMs: askedMs, isStarting: false } }];
  }

  isDue(dueMs: number): boolean {
    return dueMs <= this.#options.runtime.wallMs();
  }

  /** What follows a reminder that its entity has handled. */
  handled(id: string, name: string, { token, course, ...recurrence }: KeptReminder): Change {
    const { runtime, calendar } = this.#options;
    return { id, name, token, course: afterHandled(course, recurrence, runtime.wallMs(), calendar) };
  }

  /** As it is now, whatever becomes of the payload. */
  #copy(change: Change & { readonly set: KeptReminder }): Change {
    const { copy: inStore } = this.#options;
    try {
      const { copy, bytes } = inStore([change]);
      return { ...change, set: { ...change.set, ...copy[0]?.set, bytes: bytes + courseBytes } };
    } catch (error) {
      // Its path is to begin at what the program has given.
      inStore(change.set.payload);
      throw error;
    }
  }
}
