// What a client sends as a payload, before any code of the program sees it.

import { fromWire } from '@actor/client/wire';
import { conform, messageOf, type Method } from '@actor/core/plugin';
import { causedBy } from '../limits.ts';
import { invalid } from './failures.ts';

const depthMax = 32;
/** Of what a schema says: it may repeat the payload, and list thousands of issues. */
const whyMaxChars = 1_000;

class TooDeep extends TypeError {}

/** A payload that has passed the schema of its message. */
export interface Payload {
  /** The value as the client sent it. */
  readonly input: unknown;
  /** What the schema made of it. */
  readonly output: unknown;
}

/**
 * Validates parsed JSON with the schema of the message.
 * @param isTagged - dates, maps and the like are written as in stored states
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID, which says what is wrong.
 */
export function payloadOf({ name, payload: schema }: Method, json: unknown, isTagged: boolean): Payload {
  const refuse = (why: string, cause?: unknown): never => {
    const error = invalid(`The payload of "${name}" is wrong: ${why.slice(0, whyMaxChars)}`);
    throw cause instanceof TooDeep ? causedBy('payloadDepthMax', error) : error;
  };
  if (schema === undefined)
    return json === undefined || json === null
      ? { input: undefined, output: undefined }
      : refuse('the message has no schema, so it takes none.');
  let value = json;
  try {
    inspect(json, 0);
    if (isTagged) value = fromWire(json);
  } catch (error) {
    refuse(`it has ${messageOf(error)}.`, error);
  }
  // A transform may change its argument in place.
  const input = typeof value === 'object' ? structuredClone(value) : value;
  const checked = conform(schema, value);
  return checked.why === undefined ? { input, output: checked.value } : refuse(checked.why);
}

/** Code that merges a payload into another object would change a prototype by these keys. */
function inspect(json: unknown, depth: number): void {
  if (typeof json !== 'object' || json === null) return;
  if (depth >= depthMax) throw new TooDeep(`more than ${depthMax} levels`);
  for (const [key, part] of Object.entries(json) as [string, unknown][]) {
    // A tag may stand between `constructor` and its `prototype`.
    if (key === '__proto__' || (key === 'constructor' && typeof part === 'object' && part !== null))
      throw new TypeError(`the key ${key}`);
    inspect(part, depth + 1);
  }
}
