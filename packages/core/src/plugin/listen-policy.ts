// The rule that all network transports share: a node that doesn't authenticate its peers listens only on
// loopback, unless the user passes `insecure: true`. The secret of the manual's examples authenticates no peer.

import { optionsError } from '../options/issue.ts';

/**
 * Returns whether the address is ::1 or in 127.0.0.0/8, including its IPv4-mapped IPv6 form.
 * @experimental
 */
export function isLoopback(ip: string): boolean {
  return ip === '::1' || /^(::ffff:)?127\.\d+\.\d+\.\d+$/i.test(ip);
}

/**
 * Checks that a transport may listen on a host.
 * @param remedy - the path of the option that turns authentication on, and the advice to set it
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID for a routable host without authentication or `insecure`.
 * @experimental
 */
export function assertMayListen(
  host: string,
  { authenticated, insecure }: { readonly authenticated: boolean; readonly insecure: boolean },
  remedy: { readonly path: string; readonly advice: string },
): void {
  if (authenticated || insecure || isLoopback(host)) return;
  const message =
    `is missing. Refused to listen on ${host} without authentication, because anyone who can reach the ` +
    `port could join as a node. ${remedy.advice}, listen on 127.0.0.1, or set insecure: true`;
  throw optionsError([{ path: remedy.path, message }]);
}

const exampleSecret = 'a secret of sixteen bytes or more';

/**
 * Checks that a listener on a host doesn't accept the secret of the manual's examples, unless the host is loopback.
 * @param path - the path of the option that has the secrets
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID
 * @experimental
 */
export function assertPrivateSecrets(
  host: string,
  secrets: readonly (string | Uint8Array | undefined)[],
  path: string,
): void {
  if (isLoopback(host) || host.toLowerCase() === 'localhost') return;
  const texts = secrets.map((secret) =>
    typeof secret === 'object' ? new TextDecoder().decode(secret) : secret,
  );
  if (!texts.some((text) => text?.trim() === exampleSecret)) return;
  const message = 'is the example from the manual, which anyone can read, so it works only on loopback';
  throw optionsError([{ path, message, hint: 'generate your own with: openssl rand -base64 32' }]);
}
