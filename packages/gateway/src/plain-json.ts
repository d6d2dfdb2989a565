// Encodes values for HTTP clients. Unlike WebSocket frames, HTTP bodies are plain JSON without type tags such
// as `$date`, which clients in other languages couldn't decode. Only the fetch client's routes have them.

import { toWire, type ValueFormat, wireFormat } from '@actor/core/internal';
import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';

/**
 * Encodes values without type tags: a date as an ISO string, bytes as Base64, a bigint as digits, a set as an
 * array, and a map as an array of pairs.
 */
export const plainJsonFormat: ValueFormat = wireFormat(
  (name, content) => (name === '$undefined' || name === '$number' ? null : content),
  true,
);

/**
 * Serializes a value as JSON for an HTTP client.
 * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE
 */
export function toPlainJson(value: unknown, isTagged = false): string {
  try {
    return JSON.stringify(toWire(value, isTagged ? undefined : plainJsonFormat));
  } catch (cause) {
    const message = `The value can't be serialized for a client: ${messageOf(cause)}.`;
    throw new ActorError('ACTOR_NOT_SERIALIZABLE', message, { cause, outcome: 'unknown' });
  }
}
