// Defines pub/sub topics. A topic is a value with a name and a value type, which all nodes of a cluster
// share.

import { requireText } from '../argument-checks.ts';
import type { SchemaMark } from './protocol.ts';
import type { StandardSchema } from './standard-schema.ts';

declare const valueType: unique symbol;

/** A pub/sub topic for `cluster.publish` and `cluster.subscribe`. Publishers pass an `Input`, and subscribers get a `T`. */
export interface Topic<T, Input = T, S = unknown> extends SchemaMark<S> {
  readonly name: string;
  readonly schema: StandardSchema<T, Input> | undefined;
  readonly [valueType]?: T;
}

/**
 * Defines a pub/sub topic. Nodes identify topics by `name`. If you pass a schema, subscribers validate the
 * values that come from other nodes, and an invalid value becomes a dead letter.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the name is not a well-formed string of 1 to 256
 * characters.
 *
 * @example
 * ```ts
 * import { topic } from '@actor/core';
 *
 * export const prices = topic<{ sku: string; cents: number }>('prices');
 * ```
 */
export function topic<T, Input = T>(name: string): Topic<T, Input, never>;
export function topic<T, Input = T>(name: string, schema?: StandardSchema<T, Input>): Topic<T, Input>;
export function topic(name: string, schema?: StandardSchema): Topic<unknown> {
  requireText('name', name);
  return Object.freeze({ name, schema });
}

/**
 * Derives a topic named `<topic>/<key>` with the same value type, for example one per chat room. It is a
 * separate topic: subscribers of `of` don't receive its values.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the key is not a string, or the full name exceeds 256
 * characters.
 * @example
 * const lobby = subtopic(topic<string>('chat'), 'lobby');
 */
export function subtopic<T, Input = T>(of: Topic<T, Input>, key: string): Topic<T, Input> {
  requireText('key', key);
  return topic(`${of.name}/${key}`, of.schema);
}
