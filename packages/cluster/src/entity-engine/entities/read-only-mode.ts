// Keeps the readers of views from bringing back a deleted entity. Its activation is read-only until it receives a message.

import { ActorError, type ActorRef, type Protocol } from '@actor/core';
import { declaredNameOf, type Envelope, ignoreUnhandledRejections } from '@actor/core/internal';
import { isExpiryCheck } from '../reminders/expiry-gate.ts';
import type { EntityTypeConfig } from '../context/entity-options.ts';

/** Returns true for a request that reads a view, even one that this version of the application lacks. */
function isViewRequest({ method: { name } }: Envelope, protocol: Protocol): boolean {
  return declaredNameOf(name) !== name || protocol.methods.get(name)?.view !== undefined;
}

export class ReadOnlyMode {
  /** The activation's `ctx.self`. No other activation has this object, so it identifies the messages that this one sends. */
  readonly self: ActorRef;
  hasRejectedWrite = false;
  readonly #config: EntityTypeConfig;

  constructor(self: ActorRef, config: EntityTypeConfig) {
    this.self = self;
    this.#config = config;
  }

  /** Returns true if the message may create the entity. */
  isEndedBy(envelope: Envelope): boolean {
    const isIgnored = envelope.reply?.closed === true || isExpiryCheck(envelope);
    return (
      !isIgnored && envelope.sender !== this.self && !isViewRequest(envelope, this.#config.actor.protocol)
    );
  }

  /** True if the activation has omitted a write, so that only a new one may handle messages. */
  get needsNewActivation(): boolean {
    return this.hasRejectedWrite || this.#config.remember;
  }
}

export function readOnlyError(): ActorError {
  const why =
    "The entity was deleted, and only a reader of its views has activated it, so it can't write. Send it a message to create it again.";
  const error = new ActorError('ACTOR_TERMINATED', why, { outcome: 'none' });
  // Otherwise any reader could end the process, if the entity writes in a promise that nothing awaits.
  ignoreUnhandledRejections(error);
  return error;
}
