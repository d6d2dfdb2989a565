// Topics as values: a name and the type of what is published under it, for the nodes of a cluster to agree on.

import { requireText } from '../bound.ts';
import type { StandardSchema } from './standard-schema.ts';

declare const valueType: unique symbol;

/** What `cluster.publish` and `cluster.subscribe` speak of. `T` is the type of its values. */
export interface Topic<T> {
  readonly name: string;
  readonly schema: StandardSchema<T> | undefined;
  readonly [valueType]?: T;
}

/**
 * Names a topic. Nodes tell topics apart by `name`. A schema stands in for the type argument; subscribers check with it what
 * comes from other nodes, and a value that it refuses is a dead letter.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID when the name is no text of 1 to 256 whole characters.
 * @example
 * ```ts
 * import { topic } from '@actor/core';
 *
 * export const prices = topic<{ sku: string; cents: number }>('prices');
 * ```
 */
export function topic<T>(name: string, schema?: StandardSchema<T>): Topic<T> {
  requireText('name', name);
  return Object.freeze({ name, schema });
}

/**
 * One of many topics with the same values, named `<topic>/<key>`: the lines of one room. It is a topic of its own, whose values the
 * subscribers of `of` don't get.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID when the key is no text, or the whole name has more than 256 characters.
 */
export function subtopic<T>(of: Topic<T>, key: string): Topic<T> {
  requireText('key', key);
  return topic(`${of.name}/${key}`, of.schema);
}
