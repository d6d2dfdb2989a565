// Removes handled messages from their queues on behalf of entities that can't run, because the cluster is in
// maintenance mode.

import type { Runtime } from '@actor/core';
import type { Entities } from '../../entity-engine/entities/entities.ts';
import type { HandledMessage } from '../../entity-engine/persistence/outbox-marker.ts';
import { parseSource, type SourceQueue } from '../../entity-engine/outbox/queue-source.ts';
import { dequeueHandledMessages } from '../../entity-engine/outbox/dequeue.ts';

/** @param storedTypes - the entity types that any member stores. The queue of another type is out of reach. */
export function createDequeuer(
  entities: Pick<Entities, 'storeOf' | 'outbox'>,
  storedTypes: ReadonlySet<string>,
  runtime: Runtime,
): (receiver: string, handled: readonly HandledMessage[]) => Promise<void> {
  // The local store comes first, because a source may name this node by a name that it no longer has.
  const queueOf = (source: string): SourceQueue =>
    entities.storeOf(parseSource(source).type)?.store.queueStore?.queue ??
    entities.outbox.openQueue(source).queue;
  const context = { runtime, queueOf, notify: () => {} };
  return async (receiver, handled) => {
    const errors = await dequeueHandledMessages(context, receiver, {
      durablyHandledMessages: handled.filter(({ source }) => storedTypes.has(parseSource(source).type)),
      forgetHandledMessage: () => {},
    });
    if (errors.size > 0) throw errors.values().next().value;
  };
}
