// How a validated payload goes to its actor, so that the schema is applied exactly once. Every actor applies its own schema to what it
// receives, in every release, so an actor with the exposed schema has to be sent that schema's input.

import { isDeepStrictEqual } from 'node:util';
import { type ActorRef, type StandardSchema, type User, withHeaders } from '@actor/core';
import { conform, type Method, receiverProtocolOf, withParsedPayload } from '@actor/core/plugin';
import type { Payload } from './payload.ts';

/** Returns the ref to send one message of the user through, and the payload to send. */
export function deliveryOf(
  to: ActorRef,
  method: Method,
  { input, output }: Payload,
  { subject }: User,
): { readonly ref: ActorRef; readonly payload: unknown } {
  const headers = { subject };
  const schema = method.payload;
  const receiver = schema && receiverProtocolOf(to);
  const own = receiver?.methods.get(method.name)?.payload;
  const isShared = own === schema || (own !== undefined && receiver?.name === method.protocol);
  if (schema === undefined || (receiver !== undefined && !isShared))
    return { ref: withHeaders(to, headers), payload: output };
  const payload = receiver === undefined ? stripped(schema, { input, output }) : input;
  return { ref: withParsedPayload(to, headers, output), payload };
}

/** Returns the input without the fields that the schema strips: an unknown receiver may have no schema that would strip them. */
function stripped(schema: StandardSchema, { input, output }: Payload): unknown {
  const smaller = withFieldsOf(output, input);
  if (isDeepStrictEqual(smaller, input)) return input;
  // A transform that renames a field still needs that field.
  const checked = conform(schema, structuredClone(smaller));
  return checked.why === undefined && isDeepStrictEqual(checked.value, output) ? smaller : input;
}

function withFieldsOf(model: unknown, value: unknown): unknown {
  if (Array.isArray(model) && Array.isArray(value))
    return value.map((one, at) => withFieldsOf(model[at], one));
  if (!isRecord(model) || !isRecord(value)) return value;
  const kept = Object.keys(value).filter((key) => Object.hasOwn(model, key));
  return Object.fromEntries(kept.map((key) => [key, withFieldsOf(model[key], value[key])]));
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
