// Marks a message whose payload is already the output of its schema, so that the receiver does not apply that schema again. Within a thread the
// mark is the message's method. Between threads and nodes it is a header, which no handler sees.

import { Envelope } from './envelope.ts';
import { Method } from './method.ts';

const parsedHeader = '$parsed';

const idOf = ({ protocol, name }: Method): string => `${protocol} ${name}`;

export class ParsedMethod extends Method {
  readonly unmarked: Method;
  /** The header that the message arrived with. Undefined if it was parsed in this thread. */
  readonly #header: string | undefined;
  readonly #isRepeatable: (() => boolean) | undefined;

  /** @param origin - the header of a message that has arrived, or whether applying the schema again would leave the payload as it is */
  constructor(unmarked: Method, origin: string | (() => boolean)) {
    const { name, kind, index, payload, reply, protocol } = unmarked;
    super(name, kind, index, payload, reply, protocol);
    this.unmarked = unmarked;
    if (typeof origin === 'string') this.#header = origin;
    else this.#isRepeatable = origin;
  }

  /** Returns true if the payload has passed the schema of the receiver's method. Across threads and nodes, only names can be compared. */
  covers(own: Method): boolean {
    return this.#header === undefined ? own.payload === this.payload : this.#header === idOf(own);
  }

  /** Returns undefined if a second run is harmless. Then the receiver's schema, which may be of another version, still checks the payload. */
  header(): string | undefined {
    return this.#header ?? (this.#isRepeatable?.() === true ? undefined : idOf(this));
  }
}

/**
 * Returns the message as it travels to another thread or node.
 * @experimental
 */
export function withParsedHeader(envelope: Envelope): Envelope {
  const { method, payload, sender, reply, headers } = envelope;
  if (!(method instanceof ParsedMethod)) return envelope;
  const header = method.header();
  const all = header === undefined ? headers : { ...headers, [parsedHeader]: header };
  return new Envelope(method.unmarked, payload, sender, reply, all);
}

/** Reverses {@link withParsedHeader}. */
export function withoutParsedHeader(envelope: Envelope): Envelope {
  if (envelope.headers?.[parsedHeader] === undefined) return envelope;
  const { method, payload, sender, reply } = envelope;
  const { [parsedHeader]: header, ...headers } = envelope.headers;
  // On a node of an earlier release, a handler's own messages inherit the header. Those have a sender, and a parsed message has none.
  const marked = sender === undefined ? new ParsedMethod(method, header) : method;
  return new Envelope(marked, payload, sender, reply, headers);
}
