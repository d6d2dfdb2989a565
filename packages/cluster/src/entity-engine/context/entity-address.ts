// Formats and parses entity addresses and paths. An address such as `entity://cart/user-42` is independent of
// any node. Between nodes, a message goes to a path such as `entity:cart:7/user-42`, where 7 is the shard's
// ownership epoch as the sender knows it.

import { ActorError } from '@actor/core';
import { parseEntityKey } from '../persistence/entity-key.ts';

export interface EntityName {
  readonly type: string;
  readonly id: string;
}

const entityAddressScheme = 'entity://';
const idMaxBytes = 1_024;

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID if the id is too long or is not a well-formed string. */
export function requireEntityId(id: string): void {
  if (isEntityId(id)) return;
  const why = `id: an entity id must be a well-formed Unicode string of at most ${idMaxBytes} bytes in UTF-8.`;
  throw new ActorError('ACTOR_CONFIG_INVALID', why, {
    details: { path: 'id', value: String(id).slice(0, 64) },
  });
}

/** Returns the address of an entity. @throws as {@link requireEntityId} does. */
export function entityAddress({ type, id }: EntityName): string {
  requireEntityId(id);
  return `${entityAddressScheme}${type}/${id}`;
}

/** Parses an entity address. Returns undefined for any other address. */
export function readEntityAddress(address: string): EntityName | undefined {
  return address.startsWith(entityAddressScheme)
    ? parseEntityKey(address.slice(entityAddressScheme.length))
    : undefined;
}

export function entityPath({ type, id }: EntityName, epoch: number | undefined): string {
  return `entity:${type}:${epoch ?? ''}/${id}`;
}

/** Parses an entity path. Returns undefined for the path of any other actor. */
export function readEntityPath(
  path: string,
): (EntityName & { readonly epoch: number | undefined }) | undefined {
  // An ordinary actor's name may also start with "entity:".
  if (!path.startsWith('entity:') || !/^entity:[^:/]*:\d*\//.test(path)) return undefined;
  const { type: typeAndEpoch, id } = parseEntityKey(path.slice('entity:'.length));
  const [type = '', epoch = ''] = typeAndEpoch.split(':');
  return { type, id, epoch: epoch === '' ? undefined : Number(epoch) };
}

/**
 * Returns whether a string is a valid entity id. A lone surrogate is invalid because UTF-8 encoding would
 * change it.
 */
export function isEntityId(id: string): boolean {
  return typeof id === 'string' && !/\p{Surrogate}/u.test(id) && Buffer.byteLength(id) <= idMaxBytes;
}
