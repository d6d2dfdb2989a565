// Validates the address that a transport listens on and advertises. An unauthenticated port on a routable
// address would let anyone join as a node, so it requires authentication or an explicit `insecure: true`.

import { isIP } from 'node:net';
import type { NodeAddress } from '@actor/core';
import { assertMayListen, assertPrivateSecrets } from '@actor/core/plugin';
import { isDialable } from './hello.ts';
import { invalidOption } from './options.ts';

function isUnspecified(ip: string): boolean {
  return ip === '0.0.0.0' || ip === '::';
}

export interface BindPolicy {
  readonly authenticated: boolean;
  readonly secrets: readonly (string | Uint8Array)[];
  readonly insecure: boolean;
  readonly advertise: { readonly host?: string | undefined };
}

/**
 * Validates the listen address before binding. A host name is checked again after it has been resolved.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the address is not allowed.
 */
export function assertListenAddressAllowed({ host }: NodeAddress, policy: BindPolicy): void {
  if (host === '' || isIP(host) !== 0) assertBoundIpAllowed(host === '' ? '::' : host, policy);
  else if (policy.advertise.host === undefined && !isDialable({ host, port: 1 })) {
    throw invalidOption(
      'host',
      `is invalid: other nodes can't connect to the host "${host}" that this node listens on`,
    );
  }
}

/**
 * Validates the IP address that the transport binds to.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID for a routable address without authentication, or for a
 * wildcard address without `advertise.host`.
 */
export function assertBoundIpAllowed(ip: string, policy: BindPolicy): void {
  if (isUnspecified(ip) && policy.advertise.host === undefined) {
    throw invalidOption(
      'transport.advertise.host',
      `is required to listen on ${ip}, because other nodes can't connect to a wildcard address`,
    );
  }
  assertMayListen(ip, policy, { path: 'transport.secret', advice: 'Pass secret or tls to tcp()' });
  assertPrivateSecrets(ip, policy.secrets, 'transport.secret');
}
