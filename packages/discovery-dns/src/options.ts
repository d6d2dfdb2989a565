// The options of dns(), with their defaults and validation.

import { parseAddress } from '@actor/core';
import { type OptionRule, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { isIP } from 'node:net';
import { isDnsName } from './host-name.ts';
import { NodeResolver } from './node-resolver.ts';
import type { DnsResolver } from './resolver.ts';

/** The options that apply to both SRV and address lookups. */
export interface DnsSharedOptions {
  /**
   * The fully qualified name, such as `carts.shop.svc.cluster.local` rather than `carts`. No search domain is
   * appended, and the hosts file is not read.
   */
  readonly name: string;
  /**
   * The timeout of one query, across all attempts and name servers, in milliseconds. Keep it below the
   * cluster's `discoveryIntervalMs`.
   * @defaultValue 2_000
   */
  readonly timeoutMs?: number | undefined;
  /**
   * The IP addresses of the name servers, with or without a port: `10.96.0.10`, `10.96.0.10:5353`,
   * `[fd00::a]:53`. If a server fails or doesn't respond, the next one is tried. These servers also resolve
   * the targets of SRV records.
   * @defaultValue the system's name servers
   */
  readonly servers?: readonly string[] | undefined;
  /**
   * A custom resolver, for example for DNS over HTTPS or for tests without a network.
   * @defaultValue Node's resolver, using `servers`
   */
  readonly resolver?: DnsResolver | undefined;
}

/** Options for finding nodes from SRV records, which give the host and port of each node. */
export interface DnsSrvOptions extends DnsSharedOptions {
  /** The records to look up: `srv` for SRV records, or `address` for A and AAAA records. */
  readonly type: 'srv';
  readonly port?: undefined;
  readonly family?: undefined;
}

/** Options for finding nodes from the A and AAAA records of one name. */
export interface DnsAddressOptions extends DnsSharedOptions {
  readonly type: 'address';
  /**
   * The port that every node listens on. It is required with `type: 'address'`, and not allowed with `srv`.
   */
  readonly port: number;
  /**
   * Limits `type: 'address'` to A records (4) or to AAAA records (6). Set this if nodes
   * have both kinds of address but listen on only one.
   * @defaultValue both families are queried
   */
  readonly family?: 4 | 6 | undefined;
}

export type DnsOptions = DnsSrvOptions | DnsAddressOptions;

/** The validated options, with defaults applied. */
export interface DnsSettings {
  readonly question:
    | {
        readonly type: 'srv';
        readonly name: string;
        /**
         * Whether the discovery itself resolves the host names in SRV records, using the configured name
         * servers. Otherwise the transport resolves them through the system's name servers, which may not
         * know them.
         */
        readonly asksForTargets?: boolean | undefined;
      }
    | {
        readonly type: 'address';
        readonly name: string;
        readonly port: number;
        readonly families: readonly (4 | 6)[];
      };
  readonly resolver: DnsResolver;
  readonly timeoutMs: number;
}

/**
 * The upper limit of `timeoutMs`: one day. A limit is needed because Node fires a timer immediately
 * if its delay exceeds about 24 days.
 */
const durationMaxMs = 86_400_000;

const name = rules.that(
  (value) => typeof value === 'string' && isDnsName(normalizeName(value)) && isIP(normalizeName(value)) === 0,
  'a DNS name (use the xn-- form for an international name)',
);

const nameServerRule = rules.that(
  (value) => typeof value === 'string' && isNameServerAddress(normalizeServer(value)),
  'an IP address, with or without a port',
);

const servers: OptionRule = (value, show) =>
  Array.isArray(value) && value.length === 0
    ? "is empty; omit it to use the system's name servers"
    : rules.listOf(nameServerRule)(value, show);

const lookupChange = { restart: 'it determines where the nodes are looked up' };
const resolverChange = { restart: 'the resolver is created with this value' };

export const dnsOptions: OptionTable<DnsOptions, 'port' | 'family' | 'servers' | 'resolver'> =
  new OptionTable(
    {
      type: { rule: rules.oneOf('srv', 'address'), required: true, change: lookupChange },
      name: { rule: name, required: true, change: lookupChange },
      port: { rule: rules.whole(1, 65_535), change: lookupChange },
      family: { rule: rules.oneOf(4, 6), change: lookupChange },
      timeoutMs: { rule: rules.whole(1, durationMaxMs), default: 2_000, change: resolverChange },
      servers: { rule: servers, change: resolverChange },
      resolver: { rule: rules.object, change: { restart: 'the resolver is application code' } },
    },
    {
      under: 'discovery',
      takesNull: true,
      together: ({ type, port, family, servers, resolver }) => ({
        port:
          type === 'srv'
            ? port !== undefined && 'applies only to type "address"; an SRV record includes the port'
            : port === undefined && 'is missing: type "address" needs the port that every node listens on',
        family: type === 'srv' && family !== undefined && 'applies only to type "address"',
        servers:
          servers !== undefined &&
          resolver !== undefined &&
          "applies only to the built-in resolver and can't be combined with discovery.resolver",
      }),
    },
  );

/**
 * Validates the options and applies the defaults.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, listing every invalid option.
 */
export function resolveSettings(options: DnsOptions): DnsSettings {
  const { type, name, port = 0, family, servers, resolver, timeoutMs } = dnsOptions.read(options);
  const question: DnsSettings['question'] =
    type === 'srv'
      ? { type, name: normalizeName(name), asksForTargets: servers !== undefined }
      : { type, name: normalizeName(name), port, families: family === undefined ? [4, 6] : [family] };
  return {
    timeoutMs,
    question,
    resolver: resolver ?? new NodeResolver({ servers: servers?.map(normalizeServer), timeoutMs }),
  };
}

/**
 * Removes the trailing dot of a fully qualified name, and surrounding whitespace, as in a value read from a
 * file.
 */
function normalizeName(name: string): string {
  return name.trim().replace(/\.$/, '');
}

/** Removes surrounding whitespace, and the brackets around an IPv6 address that has no port. */
function normalizeServer(server: string): string {
  const text = server.trim();
  const [, bare = text] = /^\[(.*)\]$/.exec(text) ?? [];
  return bare;
}

function isNameServerAddress(server: string): boolean {
  if (isIP(server) !== 0) return true;
  try {
    const { host, port } = parseAddress(server);
    return isIP(host) !== 0 && port > 0 && !server.includes('/');
  } catch {
    return false;
  }
}
