// Records the arrival time of each message that has to wait outside a mailbox. A message that arrived before
// its entity's `deleteAt` deadline must still be handled, even if the deadline passes while it waits. When
// such a message is forwarded to another node, its age travels in a header that handlers never see.

import { Envelope } from '@actor/core/internal';
import { headersMax } from '../../codec/wire.ts';

const messageAgeHeaderName = '$age-ms';

/** Arrival times, on this node's monotonic clock. */
const arrivalTimes = new WeakMap<Envelope, number>();

/** Returns the arrival time of a message, or undefined if the message has not waited. */
export const arrivalTimeOf = (envelope: Envelope): number | undefined => arrivalTimes.get(envelope);

/** Records the arrival time of a message, unless an earlier one is already recorded. */
export function recordArrival(envelope: Envelope, atMs: number): void {
  arrivalTimes.set(envelope, Math.min(atMs, arrivalTimes.get(envelope) ?? Infinity));
}

/** Returns a copy of the message with a header that says how long it has waited. */
export function withAgeHeader(envelope: Envelope, ageMs: number): Envelope {
  const { method, payload, sender, reply, headers } = envelope;
  if (Object.keys(headers ?? {}).length >= headersMax) return envelope;
  return new Envelope(method, payload, sender, reply, {
    ...headers,
    [messageAgeHeaderName]: `${Math.ceil(ageMs)}`,
  });
}

/**
 * Removes the age header from a message that another node has forwarded, and records the arrival time that
 * the header implies.
 */
export function withoutAgeHeader(envelope: Envelope, now: () => number): Envelope {
  if (envelope.headers?.[messageAgeHeaderName] === undefined) return envelope;
  const { method, payload, sender, reply } = envelope;
  const { [messageAgeHeaderName]: age, ...headers } = envelope.headers;
  const plain = new Envelope(
    method,
    payload,
    sender,
    reply,
    Object.keys(headers).length > 0 ? headers : undefined,
  );
  if (Number(age) >= 0) recordArrival(plain, now() - Number(age));
  return plain;
}
