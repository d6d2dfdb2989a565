// Gives an envelope its own copy of the payload.

import { Envelope } from './envelope.ts';
import { copyIfContainsBytes, snapshotOf } from '../values/snapshot.ts';

/**
 * Returns the envelope with a copy of its payload. Shared memory and bytes marked by `move` are not copied.
 * @param instances - `flatten` turns a class instance into plain data, as a thread gets it. `keep` preserves its class for a serializer.
 * @experimental
 */
export function withSnapshot(envelope: Envelope, instances: 'flatten' | 'keep'): Envelope {
  const { method, payload, sender, reply, headers } = envelope;
  const copy = snapshotOf(payload, instances);
  return Object.is(copy, payload) ? envelope : new Envelope(method, copy, sender, reply, headers);
}

/**
 * Returns the envelope with a copy of its payload if that contains bytes, so that the sender may reuse them.
 * @experimental
 */
export function withCopiedBytes(envelope: Envelope): Envelope {
  const payload = copyIfContainsBytes(envelope.payload);
  if (Object.is(payload, envelope.payload)) return envelope;
  return new Envelope(envelope.method, payload, envelope.sender, envelope.reply, envelope.headers);
}
