// Encodes and decodes the values of collection items. An item has the same version prefix as a state, so an
// item of version 1 has none. An item that an earlier version has stored is migrated each time it is read.

import { ActorError, type Collection } from '@actor/core';
import { messageOf, readVersion, withVersion } from '@actor/core/plugin';
import type { StateFormat } from '../persistence/state-format.ts';

/** @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE */
export const encodeItem = (
  payloads: StateFormat,
  { version = 1 }: Collection<unknown>,
  value: unknown,
): Uint8Array => withVersion({ version, bytes: payloads.encodePayload(value) });

/**
 * Returns the value of a stored item in the collection's current version.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the item has a newer version, or `migrate` fails.
 */
export function decodeItem(
  payloads: StateFormat,
  { name, version: known = 1, migrate }: Collection<unknown>,
  key: string,
  stored: Uint8Array,
): unknown {
  const { version, bytes } = readVersion(stored);
  if (version === known) return payloads.decodeEvent(bytes);
  const item = `The item ${JSON.stringify(key)} of the collection "${name}"`;
  if (version > known) {
    const why = `${item} was stored as version ${version}, and this application reads only up to version ${known}. Deploy the newer application version.`;
    throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'version', version, known } });
  }
  const old = payloads.decodeEvent(bytes);
  try {
    const migrated = migrate?.(old as never, version);
    if (migrated === undefined) throw new TypeError('migrate returned undefined');
    return migrated;
  } catch (cause) {
    const why = `${item} can't be migrated from version ${version}: ${messageOf(cause)}`;
    throw new ActorError('ACTOR_CONFIG_INVALID', why, {
      cause,
      details: { path: 'migrate', version, known },
    });
  }
}
