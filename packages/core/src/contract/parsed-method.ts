// The method of a single message whose payload was already parsed in this thread, so that the receiver need not run the schema again.
// Only the name of a method travels to another thread or node, so a peer can never claim that a payload was validated.

import { Method } from './method.ts';
import type { StandardSchema } from './standard-schema.ts';

export class ParsedMethod extends Method {
  readonly #input: unknown;
  /** What the schema made of the payload. */
  readonly output: unknown;

  constructor({ name, kind, index, payload, reply, protocol }: Method, input: unknown, output: unknown) {
    super(name, kind, index, payload, reply, protocol);
    this.#input = input;
    this.output = output;
  }

  /** Returns false if the receiver has another schema, or an interceptor has replaced the payload. */
  covers(schema: StandardSchema, payload: unknown): boolean {
    return schema === this.payload && Object.is(payload, this.#input);
  }
}
