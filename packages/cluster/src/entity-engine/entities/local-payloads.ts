// Handles a payload whose sender is on the node that owns the entity. With `serializePayloads`, the payload is
// encoded and decoded as if it came from another node. If that option is unset, the node warns about a payload that a
// remote handler would receive as a different value.

import { type ActorError, isActorError } from '@actor/core';
import { Envelope, withCopiedBytes } from '@actor/core/internal';
import type { PayloadLimits } from '../../codec/msgpack-format.ts';
import { NonPlainSearch } from '../../codec/non-plain-data.ts';
import { notSerializable } from '../../codec/not-serializable.ts';
import { entityAddress, type EntityName } from '../context/entity-address.ts';
import type { TypeContext } from '../context/type-context.ts';

/** How this node's links treat payloads. */
export interface LinkSettings {
  readonly limits: PayloadLimits;
  /** Returns the payload of a message as another node would receive it. @throws if no link can carry it. */
  readonly roundTrip: (payload: unknown, message: string) => unknown;
}

interface LocalPayloadsOptions extends TypeContext {
  readonly link: LinkSettings;
}

export interface LocalPayloads {
  /** Returns the message to deliver, or undefined if it has rejected the message. */
  receive(entity: EntityName, envelope: Envelope): Envelope | undefined;
}

/** Returns undefined if the payloads of the entity type are neither serialized nor checked. */
export function createLocalPayloads(options: LocalPayloadsOptions): LocalPayloads | undefined {
  const { serializePayloads, hooks, actor } = options.config;
  if (serializePayloads === true) return new SerializedPayloads(options);
  // A type with hooks belongs to a library, so the application can't set its options.
  if (serializePayloads === false || hooks !== undefined) return undefined;
  return new CheckedPayloads(actor.protocol.methods.keys(), options);
}

class SerializedPayloads implements LocalPayloads {
  readonly #options: LocalPayloadsOptions;

  constructor(options: LocalPayloadsOptions) {
    this.#options = options;
  }

  receive(entity: EntityName, envelope: Envelope): Envelope | undefined {
    const { method, payload, sender, reply, headers } = envelope;
    try {
      return new Envelope(method, this.#options.link.roundTrip(payload, method.name), sender, reply, headers);
    } catch (error) {
      this.#reject(entity, envelope, isActorError(error) ? error : notSerializable(payload, error));
      return undefined;
    }
  }

  #reject(entity: EntityName, envelope: Envelope, error: ActorError): void {
    const { logger, localSystem } = this.#options;
    const { code, message } = error;
    logger.warn({ code, entity: entity.id, method: envelope.method.name }, message);
    localSystem.discard(
      envelope,
      entityAddress(entity),
      code === 'ACTOR_FRAME_TOO_LARGE' ? 'too-large' : 'not-serializable',
    );
    envelope.reply?.reject(error);
  }
}

class CheckedPayloads implements LocalPayloads {
  readonly #options: LocalPayloadsOptions;
  /** The names of the messages that have not caused a warning yet. */
  readonly #unreported: Set<string>;

  constructor(names: Iterable<string>, options: LocalPayloadsOptions) {
    this.#options = options;
    this.#unreported = new Set(names);
  }

  receive(_entity: EntityName, envelope: Envelope): Envelope {
    const { method, payload } = envelope;
    const { logger, link } = this.#options;
    if (!this.#unreported.has(method.name)) return withCopiedBytes(envelope);
    const search = new NonPlainSearch(link.limits);
    const path = search.find(payload);
    if (path === undefined && !search.hasSeenBytes) return envelope;
    if (path !== undefined) {
      this.#unreported.delete(method.name);
      logger.warn(
        { method: method.name, path: `payload${path}` },
        'a payload is not plain data, so its handler gets another value if the entity is on another node; send plain data, or set "serializePayloads: true" in the options of entities()',
      );
    }
    return withCopiedBytes(envelope);
  }
}
