// Chooses the version of the client protocol for a connection or an HTTP call: the lower of the client's and the gateway's.

import { previousProtocolVersion, protocolVersion, unannouncedVersion } from '@actor/client/wire';
import type { Authenticator } from './authenticator.ts';
import { invalidPayloadError, publicError } from './failures.ts';

/**
 * Returns the version in which to serve a client. Compare it with a literal, as for the version of a link between nodes.
 * @throws {@link ActorError} ACTOR_PROTOCOL_MISMATCH if the client is too old, or ACTOR_PAYLOAD_INVALID.
 */
export function negotiateVersion(
  authenticator: Pick<Authenticator, 'countRefusal'>,
  announced: unknown = unannouncedVersion,
): number {
  if (typeof announced !== 'number' || !Number.isSafeInteger(announced))
    throw invalidPayloadError("The version of the client's protocol must be an integer.");
  if (announced >= previousProtocolVersion) return Math.min(announced, protocolVersion);
  authenticator.countRefusal('version');
  throw publicError(
    'ACTOR_PROTOCOL_MISMATCH',
    `This client is too old: its protocol has version ${announced}, and the gateway needs at least ${previousProtocolVersion}. Reload the page, or upgrade the client.`,
    { outcome: 'none', details: { reason: 'client-too-old' } },
  );
}
