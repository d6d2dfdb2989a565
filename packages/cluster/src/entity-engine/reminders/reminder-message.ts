// Validates the message of a reminder, and converts it to and from its stored form. A message is stored with the version
// of the application that set it, and is migrated each time it is delivered or listed.

import { ActorError, type Message, type Protocol, type Reminder } from '@actor/core';
import {
  describeIssues,
  formatStoredName,
  messageVersionOf,
  parseStoredName,
  snapshotOf,
  validate,
} from '@actor/core/internal';
import { storedNameOf } from '@actor/core/plugin';
import { describeNewerVersion, migratePayload } from '../persistence/message-migration.ts';

/** Returns whether a reminder can send the message. An ask is allowed, and its reply is discarded. */
function canSendMessage({ methods }: Protocol, message: string): boolean {
  const kind = methods.get(message)?.kind;
  return kind === 'tell' || kind === 'ask';
}

/** Returns why the actor can't handle the message with this stored name, or undefined if it can. */
export function whyUndeliverable(protocol: Protocol, storedName: string): string | undefined {
  const { name, version } = parseStoredName(storedName);
  if (!canSendMessage(protocol, name)) return `the actor has no message "${name}"`;
  return version > messageVersionOf(protocol, name)
    ? describeNewerVersion(protocol, name, version)
    : undefined;
}

/** Adds the protocol's version to the name of a message. It leaves an invalid message to {@link requireMessage}. */
export const toStoredMessage = (protocol: Protocol, message: Message): Message =>
  typeof message?.name === 'string'
    ? { name: storedNameOf(protocol, message.name), payload: message.payload }
    : message;

/**
 * Returns a stored message that is not newer than the protocol's in its current version. The payload may be modified.
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID if `migrate` fails.
 */
export function toCurrentMessage(protocol: Protocol, stored: Message): Message {
  const { name, version } = parseStoredName(stored.name);
  return { name, payload: migratePayload(protocol, name, version, stored.payload) };
}

/**
 * Migrates the message of a listed reminder. A message that can't be migrated is listed as stored, with its version in
 * its name. Either form can be passed to `remind` again.
 */
export function toListedReminder<R extends Reminder>(protocol: Protocol, reminder: R): R {
  const { name, version } = parseStoredName(reminder.message.name);
  const known = messageVersionOf(protocol, name);
  if (known === 1 || version > known) return reminder;
  try {
    // `migrate` could modify the payload before it throws.
    const payload = snapshotOf(reminder.message.payload);
    return { ...reminder, message: { name, payload: migratePayload(protocol, name, version, payload) } };
  } catch {
    return { ...reminder, message: { ...reminder.message, name: `${name}@${version}` } };
  }
}

/**
 * Validates a reminder's message when the reminder is set, so that a mistake is reported to the caller and
 * not only when the reminder is due. Returns the name to store. A payload of another version is validated on delivery.
 * @param stored - the message with its stored name
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, ACTOR_UNKNOWN_MESSAGE or ACTOR_PAYLOAD_INVALID
 */
export function requireMessage(protocol: Protocol, stored: Message | undefined): string {
  if (typeof stored?.name !== 'string') {
    const why = 'message: a reminder needs a message to send, such as message("close").';
    throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'message' } });
  }
  const { name, version } = parseStoredName(stored.name);
  if (!canSendMessage(protocol, name)) {
    const why = `"${protocol.name}" has no message "${name}" that a reminder could send.`;
    throw new ActorError('ACTOR_UNKNOWN_MESSAGE', why, { details: { method: name, kind: 'tell' } });
  }
  const schema = protocol.methods.get(name)?.payload;
  const isCurrent = version === messageVersionOf(protocol, name);
  const { issues } = schema === undefined || !isCurrent ? {} : validate(schema, stored.payload);
  if (issues === undefined) return formatStoredName({ name, version });
  const why = describeIssues(issues);
  const text = `"${protocol.name}" rejects the payload of "${name}": ${why}`;
  throw new ActorError('ACTOR_PAYLOAD_INVALID', text, { details: { method: name, why } });
}
