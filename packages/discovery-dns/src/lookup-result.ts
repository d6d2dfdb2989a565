// Converts DNS records to nodes, without I/O. Records can be wrong or forged, so undialable records are
// dropped and counted, the list is truncated to a limit, and equal sets of records produce equal lists.

import { formatAddress, parseAddress, type NodeAddress, type NodeInfo } from '@actor/core';
import { compareCodePoints } from '@actor/core/plugin';
import { isHost, isNodeAddress } from './host-name.ts';
import type { AddressRecord, SrvRecord } from './resolver.ts';

export interface LookupResult {
  /** The nodes without duplicate addresses, most preferred first. */
  readonly nodes: readonly NodeInfo[];
  /** How long the result may be cached, or 0 if the resolver doesn't report a TTL. */
  readonly ttlMs: number;
  /** The records that were dropped because they can't identify a node, formatted for logging. */
  readonly ignored: readonly string[];
  /** The number of nodes that were dropped because of `recordsMax`. */
  readonly cutOff: number;
}

interface WeightedAddress extends NodeAddress {
  readonly priority: number;
  readonly weight: number;
}

export function nodesFromSrv(records: readonly SrvRecord[], recordsMax: number): LookupResult {
  const candidates: WeightedAddress[] = [];
  const ignored: string[] = [];
  for (const { target, port, priority, weight } of records) {
    const host = target.replace(/\.$/, '');
    // In RFC 2782, the target "." means that the service is not available. That is a valid response, so it is
    // not counted as ignored.
    if (host === '') continue;
    if (isHost(host) && isPort(port)) candidates.push({ host, port, priority, weight });
    else ignored.push(`${target}:${port}`);
  }
  return toLookupResult(candidates, records, ignored, recordsMax);
}

export function nodesFromAddresses(
  records: readonly AddressRecord[],
  port: number,
  recordsMax: number,
): LookupResult {
  const candidates: WeightedAddress[] = [];
  const ignored: string[] = [];
  for (const { address } of records) {
    if (isNodeAddress(address)) candidates.push({ host: address, port, priority: 0, weight: 0 });
    else ignored.push(address);
  }
  return toLookupResult(candidates, records, ignored, recordsMax);
}

/** Replaces each host name with its addresses. A host without usable addresses keeps its name. */
export function replaceHostsWithAddresses(
  found: LookupResult,
  addresses: ReadonlyMap<string, readonly AddressRecord[]>,
  recordsMax: number,
): LookupResult {
  const ignored = [...found.ignored];
  const nodes = new Map<string, NodeInfo>();
  for (const node of found.nodes) {
    const { host, port } = node.address;
    const records = (addresses.get(host) ?? []).map(({ address }) => address);
    ignored.push(...records.filter((address) => !isNodeAddress(address)));
    const usable = records.filter((address) => isNodeAddress(address));
    for (const each of usable.length > 0 ? usable.toSorted(compareCodePoints) : [host]) {
      const address = parseAddress(formatAddress({ host: each, port }));
      nodes.set(formatAddress(address), { address });
    }
  }
  const cutOff = found.cutOff + Math.max(0, nodes.size - recordsMax);
  return { ...found, nodes: [...nodes.values()].slice(0, recordsMax), ignored, cutOff };
}

function toLookupResult(
  candidates: readonly WeightedAddress[],
  records: readonly { readonly ttlMs?: number }[],
  ignored: readonly string[],
  recordsMax: number,
): LookupResult {
  const sorted = candidates
    // Parsing normalizes each host, because a server may use any letter case and leading zeros.
    .map((candidate) => ({ ...candidate, ...parseAddress(formatAddress(candidate)) }))
    .map((candidate) => ({ ...candidate, key: formatAddress(candidate) }))
    // Name servers rotate their records on each query. Sorting makes a truncated list keep the same nodes.
    .toSorted((a, b) => a.priority - b.priority || b.weight - a.weight || compareCodePoints(a.key, b.key));
  const unique = new Map(sorted.map(({ key, host, port }) => [key, { address: { host, port } }]));
  return {
    nodes: [...unique.values()].slice(0, recordsMax),
    ttlMs: shortestTtlMs(records),
    ignored,
    cutOff: Math.max(0, unique.size - recordsMax),
  };
}

/** Returns the shortest TTL of the records, which applies to the whole set. */
function shortestTtlMs(records: readonly { readonly ttlMs?: number }[]): number {
  const known = records.map(({ ttlMs = 0 }) => (ttlMs > 0 ? ttlMs : 0));
  return known.reduce((least, ttlMs) => Math.min(least, ttlMs), known[0] ?? 0);
}

function isPort(port: number): boolean {
  return Number.isInteger(port) && port >= 1 && port <= 65_535;
}
