// Derives an entity with more messages from an application's `durable()` entity. The derived entity has the same name
// and the same state, so hosting it needs no migration.

import { type DurableContext, type Entity, type Messages, protocol } from '@actor/core';
import { optionsError } from '@actor/core/plugin';

export type AnyContext = DurableContext<Messages, unknown, unknown>;
export type Handler = (ctx: AnyContext, payload: never) => unknown;

/** The functions of a definition that run as transactions. */
export interface Handlers {
  readonly on: Readonly<Record<string, Handler>>;
  readonly onStart?: Handler | undefined;
  readonly onTerminated?: Handler | undefined;
}

export const handlersOf = (entity: Entity): Handlers => entity.definition as unknown as Handlers;

/** Adds the messages, and adds or replaces the handlers. */
export function extendEntity(entity: Entity, added: Messages, handlers: Handlers): Entity {
  const { name, messages } = entity.protocol;
  const taken = Object.keys(added).find((one) => Object.hasOwn(messages, one));
  if (taken !== undefined)
    throw optionsError([
      { path: `${name}.${taken}`, message: 'is a message that manyEntities() adds', hint: 'rename yours' },
    ]);
  const definition = { ...entity.definition, ...handlers, on: { ...entity.definition.on, ...handlers.on } };
  return {
    ...entity,
    protocol: { ...entity.protocol, ...protocol(name, { ...messages, ...added }) },
    definition: definition as unknown as Entity['definition'],
  };
}
