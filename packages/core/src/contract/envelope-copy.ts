// Gives an envelope its own copy of the payload.

import { Envelope } from './envelope.ts';
import { withOwnBytes } from '../values/copies.ts';

/**
 * Returns the envelope with another payload.
 * @experimental
 */
export function withPayload(envelope: Envelope, copy: unknown): Envelope {
  const { method, payload, sender, reply, headers } = envelope;
  return Object.is(copy, payload) ? envelope : new Envelope(method, copy, sender, reply, headers);
}

/**
 * Returns the envelope with a copy of its payload if that contains bytes, so that the sender may reuse them.
 * @experimental
 */
export function withCopiedBytes(envelope: Envelope): Envelope {
  return withPayload(envelope, withOwnBytes(envelope.payload));
}
