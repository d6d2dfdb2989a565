// Lets a sender that has to validate a payload itself, such as a gateway, do so without the schema being applied twice.

import { LocalPath } from '../addresses/local-path.ts';
import { Envelope, type Headers } from '../contract/envelope.ts';
import { ParsedMethod } from '../contract/parsed-method.ts';
import type { Protocol } from '../contract/protocol.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import { Handle } from './handle.ts';
import { HeadedRecipient } from './headed-recipient.ts';

class ParsedRecipient extends HeadedRecipient {
  readonly #output: unknown;

  constructor(way: Recipient, headers: Headers, output: unknown) {
    super(way, headers);
    this.#output = output;
  }

  override send({ method, payload, sender, reply, headers }: Envelope): SendResult {
    const parsed = new ParsedMethod(method, payload, this.#output);
    return super.send(new Envelope(parsed, payload, sender, reply, headers));
  }
}

/**
 * Returns a ref for sending one message with these headers. Send the schema's input through it. An actor of this thread that has the same
 * schema gets `output` and does not run the schema. Any other actor applies its own schema to the input.
 * @experimental
 */
export function withParsedPayload(ref: ActorRef, headers: Headers, output: unknown): ActorRef {
  return Handle.through(ref, new ParsedRecipient(Handle.wayOf(ref), headers, output));
}

/**
 * Returns the protocol that the actor behind a ref implements, which can differ from the ref's after `as()`. Returns undefined if this node
 * does not know it, as for an actor on another node.
 * @experimental
 */
export function receiverProtocolOf(ref: ActorRef): Protocol | undefined {
  const found = Handle.recipientOf(ref);
  const receiver = found instanceof LocalPath ? found.occupant() : found;
  return (receiver as { readonly protocol?: Protocol } | undefined)?.protocol;
}
