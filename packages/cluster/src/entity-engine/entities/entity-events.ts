// Streams the recorded events of an entity type, for projections such as reports, search indexes or another
// team's tables.

import { ActorError, type PastEvent } from '@actor/core';
import { optionRules as rules, OptionTable, pause } from '@actor/core/plugin';

import type { EntityTypeStore } from './entity-type-store.ts';
import type { TypeContext } from '../context/type-context.ts';

/** An event that an entity has recorded. */
export interface EntityEvent {
  readonly id: string;
  /** The event that the entity recorded. Undefined if this item marks the deletion of the entity. */
  readonly event: unknown;
  /**
   * True if this item is not an event, but marks the deletion of the entity. It follows the entity's last
   * event, and is yielded only by `events({ deletions: true })`.
   */
  readonly deleted?: true | undefined;
  /**
   * The event's position among all events of the store. Save it with your projection, and pass it as `after`
   * to resume.
   */
  readonly position: number;
  /** The time at which the event was recorded, in milliseconds since the Unix epoch. */
  readonly recordedMs: number;
}

export interface EntityEventsOptions {
  /**
   * The position of the last event that was processed. The stream resumes after it.
   * @defaultValue 0: start at the oldest retained event
   */
  readonly after?: number | undefined;
  /**
   * Also yields a marker, with `deleted: true`, for each entity that is deleted.
   * @defaultValue false
   */
  readonly deletions?: boolean | undefined;
  /** Ends the stream when aborted: the iteration throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface EntityEventsSource extends Pick<TypeContext, 'type' | 'runtime' | 'logger'> {
  /** The store of the entity type. Undefined if the type has no store on this node. */
  readonly typeStore: EntityTypeStore | undefined;
}

const eventsOptions = new OptionTable<EntityEventsOptions, 'signal'>(
  {
    after: { rule: rules.finite, default: 0 },
    deletions: { rule: rules.flag, default: false },
    signal: { rule: rules.signal },
  },
  { others: 'any' },
);

/** The delay before the store is polled again when it had no new events. */
const pollIntervalMs = 500;

/**
 * Yields the recorded events of an entity type, and then polls for new ones.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the store retains no events; also the signal's reason,
 * and any error of the store.
 */
export async function* entityEvents(
  { type, typeStore, runtime, logger }: EntityEventsSource,
  options?: EntityEventsOptions,
): AsyncGenerator<EntityEvent, never> {
  const { after, deletions, signal } = eventsOptions.read(options);
  const read = typeStore?.store.eventsAfter;
  if (read === undefined) {
    const why = `store: the events of "${type}" are not retained on this node. Call entities() with the actor and a store that retains events, such as postgres({ keepEvents: true }).state.`;
    throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'store' } });
  }
  const prefix = `${type}/`;
  // The position up to which the store had deleted old events at the last read. If it advances past events
  // that this consumer hasn't read, a warning is logged. For a consumer that starts at the beginning it is
  // undefined at first, so that events deleted before the start cause no warning.
  let knownPruned = after > 0 ? 0 : undefined;
  for (let from = after; ;) {
    signal?.throwIfAborted();
    await typeStore?.proof.prove();
    const page = await read(from, { prefix, deletions });
    const { position, prunedThrough = 0 } = page;
    if (deletions && page.deletions === undefined) throw noDeletionsError(type);
    if (prunedThrough > Math.max(from, knownPruned ?? Infinity))
      logger.warn(
        { kind: type, entities: type, after: from, prunedThrough },
        'a follower of events() has missed events of deleted entities: their retention time has passed',
      );
    knownPruned = prunedThrough;
    const entries = [...page.events, ...(page.deletions ?? [])].toSorted((a, b) => a.position - b.position);
    for (const entry of entries as readonly (Omit<PastEvent, 'event'> & Partial<PastEvent>)[]) {
      const { key, event, ...rest } = entry;
      const content =
        event === undefined
          ? { event, deleted: true as const }
          : { event: typeStore?.eventFormat.decodeEvent(event) };
      yield { id: key.slice(prefix.length), ...content, ...rest };
      signal?.throwIfAborted();
    }
    if (position === from) await pause(runtime, pollIntervalMs, signal);
    from = position;
  }
}

function noDeletionsError(type: string): ActorError {
  const why = `deletions: the store of "${type}" does not record deletions. With PostgreSQL, keepDeletedEventsMs must be above 0, and the tables must be up to date.`;
  return new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'deletions' } });
}
