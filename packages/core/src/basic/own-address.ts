// Decides whether a basic transport may use an address. An IP address or a domain name is a network address,
// to which the rule of `tcp()` applies. So is any other name that DNS resolves. A name that it doesn't resolve
// is a queue or a channel, and only the user knows who can send to that. It is therefore allowed, with a warning.

import { withTimeout } from '../async/timeout.ts';
import { optionsError } from '../options/issue.ts';
import { assertMayListen } from '../plugin/listen-policy.ts';
import type { TransportContext } from '../plugin/transport.ts';
import { formatAddress, type NodeAddress, parseAddress } from '../runtime/node.ts';
import type { BasicTransportSettings } from './transport-options.ts';

type Policy = Pick<BasicTransportSettings, 'authenticated' | 'insecure'>;

const path = 'transport.address()';
const lookupTimeoutMs = 2_000;
const isNetworkHost = (host: string): boolean => /[.:]|^\d*$/.test(host);

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID for a routable host that the user has not allowed. */
export function checkListenHost(host: string, policy: Policy): void {
  if (!isNetworkHost(host)) return;
  assertMayListen(host === '' ? '::' : host, policy, {
    path: 'transport.authenticated',
    advice: 'Pass authenticated: true to basicTransport() if only your nodes can send to it',
  });
}

/**
 * Parses what the user's `address()` returned.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if peers can't send to it, or if it is not allowed.
 */
export async function checkOwnAddress(
  text: unknown,
  policy: Policy,
  { runtime, logger }: Pick<TransportContext, 'runtime' | 'logger'>,
): Promise<NodeAddress> {
  if (typeof text !== 'string')
    throw optionsError([{ path, message: `must return a string such as "node-1:8081", not ${typeof text}` }]);
  const address = parseAddress(text, path);
  const { host, port } = address;
  // Peers send to the normalized address, so a carrier that listens on another spelling would get nothing.
  if (formatAddress(address) !== text)
    throw optionsError([{ path, message: `must return "${formatAddress(address)}", not "${text}"` }]);
  if (port === 0 || host === '0.0.0.0' || host === '::')
    throw optionsError([
      { path, message: `must return an address that other nodes can send to, not "${text}"` },
    ]);
  checkListenHost(host, policy);
  if (policy.authenticated || policy.insecure || isNetworkHost(host) || host === 'localhost') return address;
  const lookup = runtime.lookupHost?.(host).catch(() => []) ?? Promise.resolve([]);
  const ips = await withTimeout(lookup, { runtime, timeoutMs: lookupTimeoutMs, onTimeout: () => [] });
  for (const ip of ips) checkListenHost(ip, policy);
  if (ips.length === 0)
    logger.warn(
      `Anyone who can send to ${text} can join as a node. Pass authenticated: true to basicTransport() if only your nodes can, or set insecure: true.`,
    );
  return address;
}
