// Formats and parses the name under which an outbox message or a reminder is stored. This is a stored format:
//
// ```
// credit            version 1 of the message "credit"
// credit@2          version 2
// refund:credit@2   the `onFailure` message "refund", which returns a payload of version 2 of "credit"
// ```
//
// The version is part of the name, so code that copies a message can't drop it.

import type { Protocol } from './protocol.ts';

/**
 * The parts of a stored message's name.
 * @experimental
 */
export interface StoredName {
  readonly name: string;
  /** The message whose payload an `onFailure` message returns. */
  readonly failedName?: string | undefined;
  /** The version of the payload, which for an `onFailure` message is the returned one. */
  readonly version: number;
}

const versionedName = /^([\w-]+)(?::([\w-]+))?@([1-9]\d{0,6})$/;

/**
 * Returns the version that a protocol declares for a message, or 1 if it declares none.
 * @experimental
 */
export function messageVersionOf({ messages, methods }: Protocol, name: string): number {
  const spec = methods.has(name) ? messages[name] : undefined;
  return (spec?.kind === 'tell' ? spec.version : undefined) ?? 1;
}

/**
 * Returns the stored name of a message whose payload has the protocol's current version.
 * @experimental
 */
export const storedNameOf = (protocol: Protocol, name: string): string =>
  formatStoredName({ name, version: messageVersionOf(protocol, name) });

/**
 * Returns the name under which a message is stored. Version 1 has the plain name.
 * @experimental
 */
export function formatStoredName({ name, failedName, version }: StoredName): string {
  if (version === 1) return name;
  return failedName === undefined ? `${name}@${version}` : `${name}:${failedName}@${version}`;
}

/**
 * Splits a stored name into its parts. Any text without a version is the name of a message of version 1.
 * @experimental
 */
export function parseStoredName(stored: string): StoredName {
  const [, name = stored, failedName, version = 1] = versionedName.exec(stored) ?? [];
  return { name, failedName, version: Number(version) };
}
