// Checks the values that a gateway sends. A client receives the output of a schema, or nothing.

import { ActorError } from '@actor/core';
import { type Method } from '@actor/core/internal';
import { conform, upgradeHint } from '@actor/core/plugin';

/**
 * Applies the reply schema to a reply or stream item, which strips the fields that the schema doesn't declare.
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID, whose message is logged but not sent to the client.
 */
export function validateOutgoing(source: Method, value: unknown): unknown {
  if (source.reply === undefined) return requireNoReply(source, value);
  const checked = conform(source.reply, value);
  if (checked.why === undefined) return checked.value;
  throw new ActorError(
    'ACTOR_PAYLOAD_INVALID',
    `A value returned by "${source.name}" does not match its schema: ${checked.why}`,
  );
}

/**
 * Fails a call that has a reply but no schema for it. Dropping the reply would give the client `undefined` in its place.
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID
 */
export function requireNoReply({ protocol, name }: Method, value: unknown): undefined {
  if (value === undefined) return undefined;
  const why = `A gateway sends no value without a schema, and there is none for the reply of "${protocol}.${name}". Pass one to ask(), or return nothing: ${upgradeHint('schemas')}.`;
  throw new ActorError('ACTOR_PAYLOAD_INVALID', why, { outcome: 'unknown' });
}
