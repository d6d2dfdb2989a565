// How a program reaches the entities of one contract, from every node.

import {
  ActorError,
  type ActorRef,
  type AskOptions,
  type EntityReminder,
  isActorError,
  type Message,
  type Protocol,
  type Reminder,
  type ReminderTime,
} from '@actor/core';
import { EntityProtocol, shardOf } from '@actor/core/plugin';

import { type Answerers, finder } from '../queries/finder.ts';
import type { AnyFields, EntityFinder, NoFields } from '../queries/query.ts';
import type { EntityEvent, EntityEventsOptions } from './entity-events.ts';

export interface EntityHandle<P extends Protocol> {
  /**
   * A ref to the entity, wherever it lives, now and later. Its first message begins it.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID for an id that is longer than 1,024 bytes.
   */
  get(id: string): ActorRef<P>;
}

/** The entities of a contract. What only sends to them takes an {@link EntityHandle}, which tests can make by hand. */
export interface EntitiesOf<P extends Protocol> extends EntityHandle<P> {
  /**
   * Deletes what is kept of the entity: its state, its events, and that it is remembered. What was sent to it before from here is
   * handled first; the next message begins it anew. To delete what was never there succeeds.
   * @throws {@link ActorError} what an ask would; ACTOR_CONFIG_INVALID where the entities have no `store`; what the store throws.
   */
  delete(id: string, options?: AskOptions): Promise<void>;
  /**
   * Sets a reminder as the entity itself does by `ctx.remind`, without loading it. It has no order with messages that are on their way.
   * @throws {@link ActorError} what an ask would, and what `ctx.remind` does.
   */
  remind(id: string, name: string, time: ReminderTime, message: Message, options?: AskOptions): Promise<void>;
  /** Once this resolves, the reminder does not come any more, unless its handler has begun. Fails as `remind` does. */
  forget(id: string, name: string, options?: AskOptions): Promise<void>;
  /** Those of the entity that are set, or have failed. */
  reminders(id: string, options?: AskOptions): Promise<readonly Reminder[]>;
  /** Those of all entities, in no order. It asks the owner of one shard after the other, each as `options` say. */
  allReminders(options?: AskOptions): AsyncIterableIterator<EntityReminder>;
  /**
   * What all of them have recorded, in one order, and from then on what they record, until the signal aborts. An event may come again
   * to whoever does not go on after the last position.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID at a node without the actor, or whose store keeps no events;
   * ACTOR_NODE_NOT_STARTED; the signal's reason; what the store throws.
   */
  events(options?: EntityEventsOptions): AsyncIterableIterator<EntityEvent>;
}

/** What `entities()` returns. `F` is what `index.fields` returns. */
export interface FindableEntities<P extends Protocol, F = NoFields> extends EntitiesOf<P>, EntityFinder<F> {
  /**
   * Returns when the entity is deleted, in milliseconds since 1970, or undefined if it has no `deleteAt`. The entity is not loaded.
   * Fails as `remind` does.
   */
  expiresAt(id: string, options?: AskOptions): Promise<number | undefined>;
}

export interface EntityWay<P extends Protocol> {
  readonly get: (id: string) => ActorRef<P>;
  readonly events: EntitiesOf<P>['events'];
  readonly answerers: () => Answerers;
}

export function entityHandle<P extends Protocol>({
  get,
  events,
  answerers,
}: EntityWay<P>): FindableEntities<P, AnyFields> {
  const own = async <T>(id: string, body: (ask: Own) => Promise<T>): Promise<T> => {
    try {
      return await body(get(id).as(EntityProtocol).ask);
    } catch (error) {
      const isOwn =
        isActorError(error, 'ACTOR_UNKNOWN_MESSAGE') && String(error.details['method'])[0] === '$';
      throw isOwn ? atEarlierRelease(id, error) : error;
    }
  };
  return {
    get,
    events,
    ...finder(answerers, get),
    delete: (id, options) => own(id, (ask) => ask.$delete(undefined, options)),
    remind: (id, name, time, message, options) =>
      own(id, (ask) => ask.$remind({ name, time: asNumber(time), message }, options)),
    forget: (id, name, options) => own(id, (ask) => ask.$forget(name, options)),
    reminders: (id, options) => own(id, (ask) => ask.$reminders(undefined, options)),
    expiresAt: async (id, options) =>
      (await own(id, (ask) => ask.$expiresAt(undefined, options))) ?? undefined,
    async *allReminders(options) {
      const seen = new Set<number>();
      // Ids that lead to each shard, be there such entities or not.
      for (let number = 0, shards = 1; seen.size < shards; number += 1) {
        const id = `${number}`;
        if (seen.has(shardOf(id, shards))) continue;
        let after: string | undefined;
        // An entity whose time changes meanwhile may be on two pages.
        const told = new Set<string>();
        do {
          const page = await own(id, (ask) => ask.$allReminders({ after }, options));
          shards = page.shards;
          after = page.last;
          yield* page.reminders.filter((reminder) => !told.has(reminder.id));
          for (const reminder of page.reminders) told.add(reminder.id);
        } while (after !== undefined);
        seen.add(shardOf(id, shards));
      }
    },
  };
}

/** Not every serializer knows dates. What is no time is refused where the reminder is set. */
const asNumber = (time: ReminderTime): ReminderTime =>
  time?.at === undefined || (time.at as unknown) === null ? time : { ...time, at: Number(time.at) };

type Own = ActorRef<typeof EntityProtocol>['ask'];

function atEarlierRelease(id: string, cause: ActorError): ActorError {
  const why = `"${id}" lives at a node whose release of @actor/cluster can't do that: try again when that is renewed.`;
  return new ActorError('ACTOR_SHARD_MOVING', why, { cause, details: { id } });
}
