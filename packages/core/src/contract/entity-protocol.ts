// What every entity understands besides its contract. No name of a contract begins with "$".

import type { Message } from './envelope.ts';
import type { Method } from './method.ts';
import { ask, type AskSpec, makeProtocol, type Protocol } from './protocol.ts';
import type { EntityReminder, Reminder, ReminderTime } from './reminder.ts';

/**
 * What sets a reminder of an entity from outside.
 * @experimental
 */
export interface ReminderRequest {
  readonly name: string;
  readonly time: ReminderTime;
  readonly message: Message;
}

/**
 * Reminders of the entities that move together, by their ids.
 * @experimental
 */
export interface ReminderPage {
  readonly reminders: readonly EntityReminder[];
  /** Others follow, of entities whose ids come after this one. */
  readonly last?: string | undefined;
  /** In how many groups the entities of the kind move. */
  readonly shards: number;
}

/**
 * What an entity understands besides its contract.
 * @experimental
 */
export type EntityMessages = {
  readonly $delete: AskSpec<void, void>;
  readonly $remind: AskSpec<ReminderRequest, void>;
  /** By its name. */
  readonly $forget: AskSpec<string, void>;
  readonly $reminders: AskSpec<void, readonly Reminder[]>;
  /** Returns its `deleteAt`, or null if it has none. */
  readonly $expiresAt: AskSpec<void, number | null>;
  /** Those of all entities that move with it, from the id on. */
  readonly $allReminders: AskSpec<{ readonly after?: string | undefined }, ReminderPage>;
  /** To find entities. The owner answers it, and only the cluster reads the texts. */
  readonly $query: AskSpec<string, string>;
};

/**
 * The messages that the cluster sends to entities itself.
 * @experimental
 */
export const EntityProtocol: Protocol<EntityMessages> = makeProtocol('$entity', {
  $delete: ask(),
  $remind: ask<ReminderRequest>(),
  $forget: ask<string>(),
  $reminders: ask<void, readonly Reminder[]>(),
  $expiresAt: ask<void, number | null>(),
  $allReminders: ask<{ readonly after?: string | undefined }, ReminderPage>(),
  $query: ask<string, string>(),
});

/**
 * Whether the message wants the entity to be deleted. From another node, it is known by its name alone.
 * @experimental
 */
export function isDeletion({ name, kind }: Method): boolean {
  return name === '$delete' && kind === 'ask';
}
