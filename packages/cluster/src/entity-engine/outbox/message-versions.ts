// Converts a stored outbox message to the form that this node's handlers expect. It follows three rules:
// - A payload of an earlier version is migrated.
// - A payload of a newer version is never delivered. Its message waits for a node that can read it.
// - An `onFailure` message has the version of the message that failed, whose `migrate` converts the returned payload.

import { isDeepStrictEqual } from 'node:util';

import { ActorError, type Protocol, type StandardSchema, type Undelivered } from '@actor/core';
import {
  messageVersionOf,
  parseStoredName,
  queuedAskName,
  queuedCancelName,
  queuedStartName,
  snapshotOf,
} from '@actor/core/internal';
import { conform, type MessageContent, type QueuedMessage } from '@actor/core/plugin';
import { describeNewerVersion, migratePayload } from '../persistence/message-migration.ts';
import { parseEntityKey } from '../persistence/entity-key.ts';
import type { EngineContext } from '../context/engine-context.ts';

export interface MessageVersionsOptions extends EngineContext {
  /** Returns the protocol of an entity type that this node hosts, or has passed to `cluster.entities()`. */
  readonly protocolOf: (type: string) => Protocol | undefined;
}

const reportedWaitsMax = 1_000;

export class MessageVersions {
  readonly #options: MessageVersionsOptions;
  /** The ids of the waiting messages that have been logged. */
  readonly #reportedWaits = new Set<string>();

  constructor(options: MessageVersionsOptions) {
    this.#options = options;
  }

  /**
   * Returns what to store for a message that an entity is staging for an entity of this `type`.
   * @param given - the protocol that the handler has passed to `ctx.outbox`
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if this node could not read the `onFailure` message. `given` doesn't
   * count for that: after a restart, an `onFailure` message can arrive before any handler has passed it again.
   */
  toStored(type: string, message: MessageContent, given: Protocol | undefined): MessageContent {
    if (message.onFailure === undefined || message.name === queuedAskName) return message;
    const { failedName, version } = parseStoredName(message.onFailure);
    const known = this.#options.protocolOf(type);
    if (
      failedName !== undefined &&
      (known === undefined || messageVersionOf(known, failedName) !== version)
    ) {
      const why = `onFailure: this node needs the protocol with version ${version} of ${type}.${failedName} to migrate returned payloads. Pass that protocol to cluster.entities() before you host the sender.`;
      throw new ActorError('ACTOR_CONFIG_INVALID', why, {
        details: { path: 'onFailure', kind: type, version },
      });
    }
    const protocol = known ?? given;
    const schema = protocol && schemaOf(protocol, parseStoredName(message.name).name);
    const isNormalized = schema === undefined || acceptsUnchanged(schema, message.payload);
    return isNormalized ? { ...message, isNormalized } : message;
  }

  /**
   * Returns the message to deliver, or undefined if it must wait for a newer application version.
   * @param content - the decoded content of `queued`, which this method may modify
   * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID if the payload can't be converted.
   */
  toCurrent(queued: QueuedMessage, content: MessageContent, isForRun: boolean): MessageContent | undefined {
    const { protocolOf } = this.#options;
    const { name, version, failedName = content.failedName } = parseStoredName(content.name);
    const own = protocolOf(parseEntityKey(queued.receiver).type);
    if (content.name === queuedCancelName || (content.name === queuedStartName && content.startOptions)) {
      if (isForRun) return { ...content, name };
      const why = `entity://${queued.receiver} is not a workflow run, so it accepts neither cancel() nor the options of start().`;
      throw new ActorError('ACTOR_PAYLOAD_INVALID', why, { details: { method: name } });
    }
    if (own?.methods.has(name) !== true) return { ...content, name };
    if (failedName === undefined) {
      if (version > messageVersionOf(own, name))
        return this.#reportWait(queued, describeNewerVersion(own, name, version));
      if (messageVersionOf(own, name) === 1) this.#rejectUnnamedFailure(queued, content);
      return { ...content, name, payload: migratePayload(own, name, version, content.payload) };
    }
    // The sender of an `onFailure` message is the receiver of the message that failed.
    const { type } = parseEntityKey(queued.sender);
    const protocol = protocolOf(type);
    if (protocol?.methods.has(failedName) !== true) {
      const why = `this node has no protocol that declares ${type}.${failedName}; pass it to cluster.entities()`;
      return version === 1 ? content : this.#reportWait(queued, why);
    }
    if (version > messageVersionOf(protocol, failedName))
      return this.#reportWait(queued, describeNewerVersion(protocol, failedName, version));
    const undelivered = content.payload as Undelivered<unknown>;
    const migrated = migratePayload(protocol, failedName, version, undelivered.payload);
    const payload = content.isNormalized === true ? normalize(protocol, failedName, migrated) : migrated;
    return {
      ...content,
      name,
      payload: payload === undelivered.payload ? undelivered : { ...undelivered, payload },
    };
  }

  /**
   * Rejects an `onFailure` message of an earlier release if its payload may be outdated. Those releases didn't store
   * which message had failed, so only the `migrate` of the `onFailure` message itself can convert it.
   */
  #rejectUnnamedFailure({ sender }: QueuedMessage, { name, payload }: MessageContent): void {
    const { to, failure } = (payload ?? {}) as { to?: unknown; failure?: { reason?: unknown } };
    if (failure?.reason !== 'refused' && failure?.reason !== 'failed') return;
    const { type, id } = parseEntityKey(sender);
    const protocol = to === id ? this.#options.protocolOf(type) : undefined;
    if (protocol === undefined) return;
    if ([...protocol.methods.keys()].every((one) => messageVersionOf(protocol, one) === 1)) return;
    const why = `An earlier release stored "${name}" without the name of the "${type}" message that failed, so its payload can't be migrated. Give "${name}" a version and a migrate that converts it.`;
    throw new ActorError('ACTOR_PAYLOAD_INVALID', why, { details: { path: 'migrate', method: name } });
  }

  #reportWait({ id, receiver, sender }: QueuedMessage, why: string): undefined {
    if (this.#reportedWaits.has(id)) return;
    if (this.#reportedWaits.size >= reportedWaitsMax) this.#reportedWaits.clear();
    this.#reportedWaits.add(id);
    const { type: entities, id: entity } = parseEntityKey(receiver);
    this.#options.logger.warn(
      { entities, entity, sender, why },
      'an outbox message waits for an application version that can read it',
    );
  }
}

function schemaOf({ methods }: Protocol, name: string): StandardSchema | undefined {
  const declared = methods.get(name)?.payload;
  // A workflow run wraps the application's schema of its input.
  return (declared as { readonly checksFor?: StandardSchema } | undefined)?.checksFor ?? declared;
}

function acceptsUnchanged(schema: StandardSchema, payload: unknown): boolean {
  const result = conform(schema, snapshotOf(payload));
  return result.why === undefined && isDeepStrictEqual(result.value, payload);
}

/**
 * Takes a payload that its schema accepted unchanged when it was sent, and returns it in the form that today's schema
 * accepts unchanged. If there is no such form, the sender gets back what it sent, so that it can still compensate.
 */
function normalize(protocol: Protocol, name: string, payload: unknown): unknown {
  const schema = schemaOf(protocol, name);
  if (schema === undefined) return payload;
  const result = conform(schema, snapshotOf(payload));
  return result.why === undefined && acceptsUnchanged(schema, result.value) ? result.value : payload;
}
