// Checks the stored reminders of an entity against its protocol, as their delivery would, however late they are due.

import { ActorError, type Protocol } from '@actor/core';
import { snapshotOf } from '@actor/core/internal';
import type { StoredState } from '@actor/core/plugin';
import {
  requireMessage,
  toCurrentMessage,
  toStoredMessage,
  whyUndeliverable,
} from '../../entity-engine/reminders/reminder-message.ts';
import { expiryReminder, type StoredReminder } from '../../entity-engine/reminders/reminder.ts';
import type { StoredType } from './stored-type.ts';

/** A stored reminder of an entity. @experimental */
export interface CheckedReminder {
  readonly name: string;
  /** The stored name of its message. */
  readonly message: string;
  /** Undefined if the reminder has failed, and no attempt is planned. */
  readonly dueMs: number | undefined;
  /** Why the protocol doesn't accept the message, if so. */
  readonly error?: unknown;
}

/** The store must have an index, because another store has the reminders in a list for each shard. */
export function checkReminders({ config, typeStore }: StoredType, { times }: StoredState): CheckedReminder[] {
  if (times?.wake === undefined) return [];
  const { protocol } = config.actor;
  return [...typeStore.reminderNotes.decode(times.wake)]
    .filter(([name]) => name !== expiryReminder.name)
    .map(([name, reminder]) => {
      const { message, course, next } = reminder;
      if (course.end !== undefined) return { name, message, dueMs: undefined };
      const error = findError(protocol, reminder) ?? (next && findError(protocol, next));
      return { name, message, dueMs: course.dueMs, error };
    });
}

function findError(protocol: Protocol, { message: name, payload }: StoredReminder): unknown {
  const why = whyUndeliverable(protocol, name);
  if (why !== undefined) return new ActorError('ACTOR_UNKNOWN_MESSAGE', why);
  try {
    const current = toCurrentMessage(protocol, { name, payload: snapshotOf(payload) });
    requireMessage(protocol, toStoredMessage(protocol, current));
    return undefined;
  } catch (error) {
    return error;
  }
}
