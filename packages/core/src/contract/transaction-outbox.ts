// Builds the messages that an application queues in its own database transaction, outside any entity. A store's plugin
// only has to insert them.

import { withoutGaps } from '../options/partial-options.ts';
import { subjectOptions } from './call-options.ts';
import type { Headers } from './envelope.ts';
import { encodeMessageContent, type MessageContent } from './message-content.ts';
import type { RunTags } from './outbox.ts';
import type { Protocol } from './protocol.ts';
import { taggedStartContent } from './queued-run-request.ts';
import { canRefuse } from './refusal.ts';
import { conform } from './standard-schema.ts';
import { storedNameOf } from './stored-name.ts';
import { upgradeHintFor } from '../values/error-parts.ts';
import type { ValueRejection } from '../values/value-rule.ts';
import { ActorError, configError } from '../errors.ts';
import { upgradeHint } from '../options/upgrade-steps.ts';
import { messageOf } from '../thrown.ts';

/**
 * Returns the outbox that a store offers for the application's own transactions. It has a function under `tell` for each
 * tell of the protocol, and `start` if the protocol is a workflow's. Each validates and encodes its message.
 * @param insert - adds the encoded message to the receiver's queue. `name` is its stored name, for error messages.
 */
export function createTransactionOutbox(
  protocol: Protocol,
  headers: Headers | undefined,
  insert: (content: Uint8Array, name: string) => Promise<void>,
): object {
  const enqueue =
    (name: string, isStart = false) =>
    async (payload: unknown, tags?: RunTags) => {
      if (!isStart && canRefuse(protocol, name)) throw refusableError(protocol, name);
      assertValidPayload(protocol, name, payload);
      const content = {
        name: storedNameOf(protocol, name),
        payload,
        headers,
        ...(isStart ? taggedStartContent(tags) : withoutGaps(subjectOptions.read(tags))),
      };
      await insert(encodeContent(content), content.name);
    };
  const tells = [...protocol.methods.values()].filter(({ kind }) => kind === 'tell');
  return {
    tell: Object.fromEntries(tells.map(({ name }) => [name, enqueue(name)])),
    ...(protocol.methods.get('run')?.kind === 'ask' && { start: enqueue('run', true) }),
  };
}

function refusableError(protocol: Protocol, name: string): ActorError {
  const why = `${protocol.name}.${name} declares refusals, but a database transaction has no onFailure that could receive them. Send a tell that declares none, or start a workflow: ${upgradeHint('failures')}.`;
  return configError(why, { method: name });
}

/** Validates a payload. The schema's output is discarded, because the receiver applies the schema itself. */
function assertValidPayload(protocol: Protocol, name: string, payload: unknown): void {
  const schema = protocol.methods.get(name)?.payload;
  const why = schema === undefined ? undefined : conform(schema, payload).why;
  if (why === undefined) return;
  const message = `The payload of ${protocol.name}.${name} is invalid: ${why}`;
  throw new ActorError('ACTOR_PAYLOAD_INVALID', message, { details: { method: name, why }, outcome: 'none' });
}

function encodeContent(content: MessageContent): Uint8Array {
  try {
    return new TextEncoder().encode(encodeMessageContent(content));
  } catch (cause) {
    const message = `The payload of "${content.name}" cannot be stored: ${messageOf(cause)}${upgradeHintFor(cause as ValueRejection)}.`;
    throw new ActorError('ACTOR_NOT_SERIALIZABLE', message, { cause, outcome: 'none' });
  }
}
