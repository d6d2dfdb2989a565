// Converts the payload of a stored message to the version that a protocol declares. The stored message stays unchanged.

import { ActorError, type Protocol } from '@actor/core';
import { messageVersionOf } from '@actor/core/internal';
import { messageOf } from '@actor/core/plugin';

/** Says why a message of a newer version than the protocol's is not delivered. */
export const describeNewerVersion = (protocol: Protocol, name: string, version: number): string =>
  `"${name}" was stored as version ${version}, and this application reads only up to version ${messageVersionOf(protocol, name)}`;

/**
 * Returns the payload in the message's current version. `migrate` may modify its argument, so pass a copy.
 * @param version - the version of the payload, which must not be newer than the protocol's
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID if `migrate` throws or returns a promise.
 */
export function migratePayload(protocol: Protocol, name: string, version: number, payload: unknown): unknown {
  const spec = protocol.messages[name];
  if (spec?.kind !== 'tell' || version === messageVersionOf(protocol, name)) return payload;
  try {
    const migrated = spec.migrate?.(payload as never, version);
    if (!(migrated instanceof Promise)) return migrated;
    migrated.catch(() => {});
    throw new TypeError('migrate returned a promise, but it must be synchronous');
  } catch (cause) {
    const why = `The payload of ${protocol.name}.${name} can't be migrated from version ${version}: ${messageOf(cause)}`;
    throw new ActorError('ACTOR_PAYLOAD_INVALID', why, {
      cause,
      details: { path: 'migrate', method: name, version },
    });
  }
}
