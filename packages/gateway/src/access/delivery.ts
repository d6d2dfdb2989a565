// Decides how a validated payload is sent to its actor. The actor receives the output of the exposed schema,
// so it never sees fields that the schema strips. An actor normally applies its own schema to each payload,
// which would run the schema's transforms twice. To prevent that, the message is marked as parsed, and an
// actor with the same schema does not parse it again.

import { isDeepStrictEqual } from 'node:util';
import { fromWire, type Method, receiverProtocolOf, toWire, withParsedPayload } from '@actor/core/internal';
import { type ActorRef, type Headers, type StandardSchema, withHeaders } from '@actor/core';
import { conform } from '@actor/core/plugin';
import type { ValidatedPayload } from './payload.ts';

/** Returns the ref through which to send a user's message, and the payload to send. */
export function prepareDelivery(
  to: ActorRef,
  { name, payload: schema }: Method,
  { input, output }: ValidatedPayload,
  headers: Headers,
): { readonly ref: ActorRef; readonly payload: unknown } {
  const unmarked = (payload: unknown) => ({ ref: withHeaders(to, headers), payload });
  if (schema === undefined) return unmarked(output);
  const isUnchanged = isDeepStrictEqual(input, output);
  const receiver = receiverProtocolOf(to);
  if (receiver !== undefined) {
    const receiverSchema = receiver.methods.get(name)?.payload;
    // If the receiver is a workflow, send the client's original input instead of the schema's output. A
    // workflow applies the schema itself, and needs the original input to recognize a repeated start.
    if (receiverSchema !== undefined && 'checksFor' in receiverSchema && receiverSchema.checksFor === schema)
      return unmarked(input);
    if (receiverSchema !== schema) return unmarked(output);
    // If the schema's output doesn't survive serialization, such as a class instance, send the original input
    // for the actor to parse. The actor may be in another thread or on another node.
    if (!isUnchanged && !isUnchangedBy(output, encodeAndDecode)) return unmarked(input);
  }
  const isRepeatable = (): boolean =>
    isUnchanged || isUnchangedBy(output, (value) => reparseWithSchema(schema, value));
  return { ref: withParsedPayload(to, headers, isRepeatable), payload: output };
}

/** Returns true if calling `step` on the value returns an equal value and does not throw. */
function isUnchangedBy(value: unknown, step: (value: unknown) => unknown): boolean {
  try {
    return isDeepStrictEqual(step(value), value);
  } catch {
    return false;
  }
}

const encodeAndDecode = (value: unknown): unknown => fromWire(toWire(value));

function reparseWithSchema(schema: StandardSchema, value: unknown): unknown {
  const checked = conform(schema, structuredClone(value));
  if (checked.why !== undefined) throw new TypeError(checked.why);
  return checked.value;
}
