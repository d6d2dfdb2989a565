// Defines the built-in messages that every entity handles. Their names start with "$", which application
// protocols can't use.

import type { Message } from './envelope.ts';
import type { Method } from './method.ts';
import { ask, type AskSpec, makeProtocol, type Protocol } from './protocol.ts';
import type { EntityReminder, Reminder, ReminderTime } from './reminder.ts';

/**
 * A request to set a reminder from outside the entity.
 * @experimental
 */
export interface ReminderRequest {
  readonly name: string;
  readonly time: ReminderTime;
  readonly message: Message;
  readonly subject?: string | undefined;
}

/**
 * A page of the reminders of a shard, ordered by entity id.
 * @experimental
 */
export interface ReminderPage {
  readonly reminders: readonly EntityReminder[];
  /**
   * The cursor for the next page, which is the last entity id on this page. It is absent on the last page.
   */
  readonly last?: string | undefined;
  /** The number of shards of the entity type. */
  readonly shards: number;
}

/** An operator's decision about a failed occurrence of a reminder. @experimental */
export interface FailedReminderRequest {
  readonly name: string;
  /** The deduplication key of the occurrence. */
  readonly occurrence: string;
  /** True if the occurrence counts as handled, and false if it gets an extra attempt. */
  readonly discards: boolean;
}

/**
 * The built-in messages that every entity handles in addition to its protocol.
 * @experimental
 */
export type EntityMessages = {
  readonly $delete: AskSpec<void, void>;
  /** Replies when it reaches the front of the mailbox. Plain actors answer it too. */
  readonly $ping: AskSpec<void, void>;
  readonly $remind: AskSpec<ReminderRequest, void>;
  /** Cancels the reminder with the given name. */
  readonly $forget: AskSpec<string, void>;
  /**
   * Cancels the entity's reminders of this subject, and makes the entity discard the outbox messages that it has read but
   * not yet delivered. The reply is true if the entity is active.
   */
  readonly $erase: AskSpec<string, boolean>;
  /** The reply is false if the occurrence has been handled or replaced. */
  readonly $resolveReminder: AskSpec<FailedReminderRequest, boolean>;
  readonly $reminders: AskSpec<void, readonly Reminder[]>;
  /** Returns the entity's `deleteAt`, or null if it has none. */
  readonly $expiresAt: AskSpec<void, number | null>;
  /** Returns the reminders of all entities in the same shard whose ids come after `after`. */
  readonly $allReminders: AskSpec<{ readonly after?: string | undefined }, ReminderPage>;
  /**
   * Runs an entity query on the shard's owner. The request and the reply are strings that only the cluster
   * interprets.
   */
  readonly $query: AskSpec<string, string>;
};

/**
 * The protocol of the built-in messages that the cluster sends to entities.
 * @experimental
 */
export const EntityProtocol: Protocol<EntityMessages> = makeProtocol('$entity', {
  $delete: ask(),
  $ping: ask(),
  $remind: ask<ReminderRequest>(),
  $forget: ask<string>(),
  $erase: ask<string, boolean>(),
  $resolveReminder: ask<FailedReminderRequest, boolean>(),
  $reminders: ask<void, readonly Reminder[]>(),
  $expiresAt: ask<void, number | null>(),
  $allReminders: ask<{ readonly after?: string | undefined }, ReminderPage>(),
  $query: ask<string, string>(),
});

/**
 * Returns true if the method is a request to delete the entity. It compares by name, because a remote message
 * carries only that.
 * @experimental
 */
export function isDeletion({ name, kind }: Method): boolean {
  return name === '$delete' && kind === 'ask';
}
