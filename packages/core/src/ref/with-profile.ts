// Lets the server attach trusted fields to a presence join. They travel in a header, which clients can't set.

import type { Headers } from '../contract/envelope.ts';
import { type PresenceProtocol, profileSchemaOf } from '../contract/presence.ts';
import type { ActorRef } from '../contract/ref.ts';
import { conform } from '../contract/standard-schema.ts';
import { fromWire, toWire } from '../values/wire-value.ts';
import { ActorError, configError } from '../errors.ts';
import { RefHandle } from './ref-handle.ts';

const profileHeader = 'presence-profile';
/** This is also the limit of a header between nodes. */
const profileMaxBytes = 1_024;

/**
 * Returns a ref to a presence list whose joins show this profile. Return it from a gateway's `to` function.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the protocol declares no profile, and ACTOR_PAYLOAD_INVALID if the
 * profile doesn't match its schema or has more than 1,024 bytes as JSON.
 * @example
 * web.expose(People, {
 *   messages: ['join', 'list'],
 *   to: ({ user, key }) => withProfile(people.get(key), { name: user.name }),
 * });
 */
export function withProfile<S, P, Input = S>(
  ref: ActorRef<PresenceProtocol<S, P, Input>>,
  profile: NoInfer<P>,
): ActorRef<PresenceProtocol<S, P, Input>> {
  const protocol = RefHandle.protocolOf(ref);
  const schema = profileSchemaOf(protocol);
  if (schema === undefined) {
    const why = `"${protocol.name}" declares no profile. Pass its schema as the third argument of presenceProtocol().`;
    throw configError(why, { path: 'profile' });
  }
  const invalid = (why: string): ActorError =>
    new ActorError('ACTOR_PAYLOAD_INVALID', `The profile for "${protocol.name}" is invalid: ${why}.`);
  const checked = conform(schema, profile);
  if (checked.why !== undefined) throw invalid(checked.why);
  const json = JSON.stringify(toWire(checked.value));
  const again = conform(schema, checked.value);
  if (again.why !== undefined || JSON.stringify(toWire(again.value)) !== json)
    throw invalid('its schema must accept its own output unchanged, because each gateway applies it again');
  const bytes = new TextEncoder().encode(json).length;
  if (bytes > profileMaxBytes) throw invalid(`it has ${bytes} bytes, but the limit is ${profileMaxBytes}`);
  return RefHandle.withHeaders(ref, { [profileHeader]: json });
}

/**
 * Returns the profile that {@link withProfile} has attached to a message, if any.
 * @experimental
 */
export function readProfile(headers: Headers | undefined): unknown {
  const json = headers?.[profileHeader];
  return json === undefined ? undefined : fromWire(JSON.parse(json));
}
