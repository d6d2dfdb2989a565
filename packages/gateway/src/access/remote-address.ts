// Determines the IP address of a client for `authenticate`. It is the address of the socket, unless that belongs to a trusted proxy.

import { BlockList, isIP } from 'node:net';
import type { Credentials } from '@actor/core';

type Headers = Credentials['headers'];

/**
 * The name of the internal header that carries the client's IP address. As a header, the address is stored
 * with the session and forwarded between gateways like the other request headers.
 *
 * A client can't forge it, because Node converts incoming header names to lower case and this name has
 * capital letters.
 */
const addressHeader = 'Actor-Remote-Address';

const ipFamily = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 4 ? 'ipv4' : 'ipv6');

/** Parses an IP address or a CIDR range. Returns undefined for anything else. */
export function parseSubnet(
  text: unknown,
): { readonly address: string; readonly prefix: number } | undefined {
  const [, address = '', bits] =
    /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(typeof text === 'string' ? text.trim() : '') ?? [];
  const bitsMax = isIP(address) === 4 ? 32 : 128;
  const prefix = Number(bits ?? bitsMax);
  return isIP(address) === 0 || prefix > bitsMax ? undefined : { address, prefix };
}

export class TrustedProxies {
  readonly #subnets: BlockList | undefined;

  constructor(subnets: readonly string[]) {
    for (const { address, prefix } of subnets.flatMap((one) => parseSubnet(one) ?? []))
      (this.#subnets ??= new BlockList()).addSubnet(address, prefix, ipFamily(address));
  }

  /**
   * Returns the headers with the client's IP address added as an internal header. {@link splitRemoteAddress}
   * separates the two again.
   */
  withRemoteAddress(headers: Headers, socketAddress: string | undefined): Headers {
    const address = this.#clientAddress(headers, socketAddress);
    return address === undefined ? headers : { ...headers, [addressHeader]: address };
  }

  /**
   * Returns the client's IP address. Each proxy appends the address of its peer to `X-Forwarded-For`, so the
   * header is read from right to left, and the first address that is not a trusted proxy is the client's.
   */
  #clientAddress(headers: Headers, socketAddress: string | undefined): string | undefined {
    let address = normalizeAddress(socketAddress ?? '');
    if (this.#subnets === undefined) return address;
    const hops = [headers['x-forwarded-for'] ?? []].flat().flatMap((line) => line.split(','));
    for (const hop of hops.reverse()) {
      if (address === undefined || !this.#subnets.check(address, ipFamily(address))) break;
      address = normalizeAddress(hop.trim());
    }
    return address;
  }
}

export function splitRemoteAddress(all: Headers): Pick<Credentials, 'headers' | 'remoteAddress'> {
  const { [addressHeader]: address, ...headers } = all;
  return { headers, remoteAddress: typeof address === 'string' ? address : undefined };
}

/** Removes the port that some proxies add, and the IPv6 prefix that a dual-stack socket gives to an IPv4 address. */
function normalizeAddress(text: string): string | undefined {
  const [, bracketed, withPort] = /^\[(.+)\](?::\d+)?$|^([\d.]+):\d+$/.exec(text) ?? [];
  const address = (bracketed ?? withPort ?? text).replace(/^::ffff:(?=\d+\.)/i, '');
  return isIP(address) === 0 ? undefined : address;
}
