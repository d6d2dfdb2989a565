// Validates the payload that a client sent, before any application code sees it.

import { fromWire, type Method } from '@actor/core/internal';
import { conform, messageOf } from '@actor/core/plugin';
import { markCausedByLimit } from '../limits.ts';
import { invalidPayloadError } from './failures.ts';

const payloadDepthMax = 32;
/**
 * The maximum length of the validation error that is sent to a client. A schema's error message may repeat
 * the payload and list thousands of issues, so it is truncated.
 */
const reasonMaxChars = 1_000;

class TooDeepError extends TypeError {}

/** A payload that has passed the schema of its message. */
export interface ValidatedPayload {
  /** The value as the client sent it. */
  readonly input: unknown;
  /** The value that the schema returned. */
  readonly output: unknown;
}

/**
 * Validates parsed JSON against the schema of the message.
 * @param isTagged - Whether dates, maps and similar values are encoded with type tags, as in stored state.
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID, with a message that describes the problem.
 */
export function parsePayload(
  { name, payload: schema }: Method,
  json: unknown,
  isTagged: boolean,
): ValidatedPayload {
  const reject = (reason: string, cause?: unknown): never => {
    const error = invalidPayloadError(
      `The payload of "${name}" is invalid: ${reason.slice(0, reasonMaxChars)}`,
    );
    throw cause instanceof TooDeepError ? markCausedByLimit('payloadDepthMax', error) : error;
  };
  if (schema === undefined)
    return json === undefined || json === null
      ? { input: undefined, output: undefined }
      : reject('the message has no schema, so it takes no payload.');
  let value: unknown;
  try {
    assertSafeJson(json, 0);
    // The schema gets a copy, because it may mutate its argument. `prepareDelivery` needs the unmodified input.
    value = isTagged ? fromWire(json) : copyJson(json);
  } catch (error) {
    reject(`it contains ${messageOf(error)}.`, error);
  }
  const checked = conform(schema, value);
  if (checked.why !== undefined) return reject(checked.why);
  return { input: isTagged ? fromWire(json) : json, output: checked.value };
}

/** Copies JSON that has passed `assertSafeJson`. For a small payload, this is much faster than `structuredClone`. */
function copyJson(json: unknown): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return json.map(copyJson);
  const copy: Record<string, unknown> = { ...json };
  for (const key of Object.keys(copy)) copy[key] = copyJson(copy[key]);
  return copy;
}

/**
 * Throws if the JSON is nested too deeply, or has a key that could cause prototype pollution when the payload
 * is merged into another object.
 */
function assertSafeJson(json: unknown, depth: number): void {
  if (typeof json !== 'object' || json === null) return;
  if (depth >= payloadDepthMax) throw new TooDeepError(`more than ${payloadDepthMax} levels of nesting`);
  if (Array.isArray(json)) return json.forEach((part) => assertSafeJson(part, depth + 1));
  for (const key of Object.keys(json)) {
    const part = (json as Record<string, unknown>)[key];
    // Guard against prototype pollution through
    // `constructor.prototype`. Reject any object under the key `constructor`, even one without a `prototype`
    // key. The payload has not been decoded yet, so that key could be nested inside a type tag such as
    // `$object`.
    if (key === '__proto__' || (key === 'constructor' && typeof part === 'object' && part !== null))
      throw new TypeError(`the forbidden key ${key}`);
    assertSafeJson(part, depth + 1);
  }
}
