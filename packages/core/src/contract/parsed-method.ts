// Marks a message whose payload has already been parsed by its schema, so that the receiver doesn't parse it
// a second time. Within one thread, the mark is a special subclass of `Method`. Between threads and nodes, it
// is a header that handlers never see.

import { Envelope } from './envelope.ts';
import { Method } from './method.ts';

const parsedHeaderName = '$parsed';

const qualifiedMethodName = ({ protocol, name }: Method): string => `${protocol} ${name}`;

export class ParsedMethod extends Method {
  readonly originalMethod: Method;
  /**
   * The value of the `$parsed` header, which names the protocol and message whose schema has already parsed
   * the payload. It is undefined if the payload was parsed in this thread.
   */
  readonly #header: string | undefined;
  readonly #isSafeToParseTwice: (() => boolean) | undefined;

  /**
   * @param origin - for a message from another thread or node, the value of its `$parsed` header. For a
   * payload that was parsed in this thread, a function that returns true if parsing it again would leave it
   * unchanged.
   */
  constructor(unmarked: Method, origin: string | (() => boolean)) {
    const { name, kind, index, payload, reply, protocol, view } = unmarked;
    super(name, kind, index, payload, reply, protocol, view);
    this.originalMethod = unmarked;
    if (typeof origin === 'string') this.#header = origin;
    else this.#isSafeToParseTwice = origin;
  }

  /**
   * Returns true if the payload was parsed by the same schema that the receiver would apply. For a message
   * from another thread or node, the schemas can't be compared, so the protocol and message names are
   * compared instead.
   */
  wasParsedBySchemaOf(own: Method): boolean {
    return this.#header === undefined
      ? own.payload === this.payload
      : this.#header === qualifiedMethodName(own);
  }

  /**
   * Returns the value of the `$parsed` header, which tells a receiver in another thread or node not to parse
   * the payload again. Returns undefined if parsing twice is harmless. The receiver then validates the
   * payload with its own schema, which may be from another application version.
   */
  parsedHeaderValue(): string | undefined {
    return this.#header ?? (this.#isSafeToParseTwice?.() === true ? undefined : qualifiedMethodName(this));
  }
}

/**
 * Returns true if the message's payload has been parsed, and parsing it again would change it.
 * @experimental
 */
export const mustNotParseAgain = (method: Method): boolean =>
  method instanceof ParsedMethod && method.parsedHeaderValue() !== undefined;

/**
 * Returns the envelope to send to another thread or node. If its payload is already parsed, a header says so.
 * @experimental
 */
export function withParsedHeader(envelope: Envelope): Envelope {
  const { method, payload, sender, reply, headers } = envelope;
  if (!(method instanceof ParsedMethod)) return envelope;
  const header = method.parsedHeaderValue();
  const all = header === undefined ? headers : { ...headers, [parsedHeaderName]: header };
  return new Envelope(method.originalMethod, payload, sender, reply, all);
}

/**
 * Removes the `$parsed` header from an envelope that came from another thread or node, and marks its payload
 * as already parsed instead. This reverses {@link withParsedHeader}.
 */
export function withoutParsedHeader(envelope: Envelope): Envelope {
  if (envelope.headers?.[parsedHeaderName] === undefined) return envelope;
  const { method, payload, sender, reply } = envelope;
  const { [parsedHeaderName]: header, ...headers } = envelope.headers;
  // Only code outside actors, such as a gateway, parses a payload before sending it. So the `$parsed` header
  // is ignored if an actor sent the message.
  const marked = sender === undefined ? new ParsedMethod(method, header) : method;
  return new Envelope(marked, payload, sender, reply, headers);
}
