// The options, their defaults and their check.

import { parseAddress } from '@actor/core';
import { type OptionRule, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { isIP } from 'node:net';
import { isName } from './host-name.ts';
import { NodeResolver } from './node-resolver.ts';
import type { DnsResolver } from './resolver.ts';

/** What both kinds of question have in common. */
export interface DnsSharedOptions {
  /** The full name. No search domain is appended and no hosts file is read: `carts.shop.svc.cluster.local`, not `carts`. */
  readonly name: string;
  /**
   * How often, in milliseconds, `watch` asks again; up to a quarter longer by chance, so that nodes don't ask in step, and
   * not before the answer's time to live has passed.
   * @defaultValue the cluster's `discoveryIntervalMs`
   */
  readonly intervalMs?: number | undefined;
  /**
   * The longest pause of `watch`, in milliseconds, while the name server can't be asked: each failure doubles the pause.
   * @defaultValue 60_000
   */
  readonly backoffMaxMs?: number | undefined;
  /**
   * How much of a time to live is believed, in milliseconds: with a day in the zone, nodes would stay unknown for a day.
   * @defaultValue 60_000
   */
  readonly ttlMaxMs?: number | undefined;
  /**
   * How long one question may take, all tries and all name servers together, in milliseconds. Keep it below the cluster's
   * `discoveryIntervalMs`.
   * @defaultValue 2_000
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How many nodes an answer may have; what is above is cut off, with a warning.
   * @defaultValue 1_000
   */
  readonly recordsMax?: number | undefined;
  /**
   * Name servers by IP address, with or without a port: `10.96.0.10`, `10.96.0.10:5353`, `[fd00::a]:53`. The next is asked
   * when one is silent or fails. They are asked for the addresses of the targets of SRV records, too.
   * @defaultValue those of the system
   */
  readonly servers?: readonly string[] | undefined;
  /**
   * Who asks the name servers: something of your own for DNS over HTTPS, or for a test without a network.
   * @defaultValue Node's resolver, asking `servers`
   */
  readonly resolver?: DnsResolver | undefined;
}

/** Nodes by SRV records, which say host and port of each. */
export interface DnsSrvOptions extends DnsSharedOptions {
  readonly type: 'srv';
  readonly port?: undefined;
  readonly family?: undefined;
}

/** Nodes by the A and AAAA records of one name. */
export interface DnsAddressOptions extends DnsSharedOptions {
  readonly type: 'address';
  /** The port that every node listens on. */
  readonly port: number;
  /**
   * 4 for A records alone, 6 for AAAA records alone. Say it where each node has both kinds of address and listens on one.
   * @defaultValue both are asked for
   */
  readonly family?: 4 | 6 | undefined;
}

export type DnsOptions = DnsSrvOptions | DnsAddressOptions;

/** The options, checked and with their defaults in place. */
export interface DnsSettings {
  readonly question:
    | {
        readonly type: 'srv';
        readonly name: string;
        /** The addresses of the targets come from where the targets do, as the name servers of the system may know none of them. */
        readonly asksForTargets?: boolean | undefined;
      }
    | {
        readonly type: 'address';
        readonly name: string;
        readonly port: number;
        readonly families: readonly (4 | 6)[];
      };
  readonly resolver: DnsResolver;
  readonly intervalMs: number | undefined;
  readonly backoffMaxMs: number;
  readonly ttlMaxMs: number;
  readonly timeoutMs: number;
  readonly recordsMax: number;
}

/** A day: a timer of Node that is much longer fires at once. */
const longestMs = 86_400_000;

const name = rules.that(
  (value) => typeof value === 'string' && isName(withoutRoot(value)) && isIP(withoutRoot(value)) === 0,
  'a name of DNS, international ones in their xn-- form',
);

const server = rules.that(
  (value) => typeof value === 'string' && isServer(plainServer(value)),
  'an IP address, with or without a port',
);

const servers: OptionRule = (value, show) =>
  Array.isArray(value) && value.length === 0
    ? 'is empty; leave it out to ask the name servers of the system'
    : rules.listOf(server)(value, show);

export const dnsOptions: OptionTable<DnsOptions, 'port' | 'family' | 'intervalMs' | 'servers' | 'resolver'> =
  new OptionTable(
    {
      type: {
        rule: rules.oneOf('srv', 'address'),
        required: true,
        change: { restart: 'it says where the cluster is' },
      },
      name: { rule: name, required: true, change: { restart: 'it says where the cluster is' } },
      port: { rule: rules.whole(1, 65_535), change: { restart: 'it says where the cluster is' } },
      family: { rule: rules.oneOf(4, 6), change: { restart: 'it says where the cluster is' } },
      intervalMs: { rule: rules.whole(1, longestMs), change: 'node' },
      backoffMaxMs: { rule: rules.whole(1, longestMs), default: 60_000, change: 'node' },
      ttlMaxMs: { rule: rules.whole(0, longestMs), default: 60_000, change: 'node' },
      timeoutMs: {
        rule: rules.whole(1, longestMs),
        default: 2_000,
        change: { restart: 'the resolver is made with it' },
      },
      recordsMax: { rule: rules.whole(1, 1_000_000), default: 1_000, change: 'node' },
      servers: { rule: servers, change: { restart: 'the resolver is made with it' } },
      resolver: { rule: rules.object, change: { restart: 'it is code of the program' } },
    },
    {
      under: 'discovery',
      takesNull: true,
      together: ({ type, port, family, servers, resolver }) => ({
        port:
          type === 'srv'
            ? port !== undefined && 'is for type "address": an SRV record has its own'
            : port === undefined && 'is missing: type "address" needs the port that every node listens on',
        family: type === 'srv' && family !== undefined && 'is for type "address"',
        servers:
          servers !== undefined &&
          resolver !== undefined &&
          'is for the resolver of Node; it has no use beside discovery.resolver',
      }),
    },
  );

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault. */
export function settingsOf(options: DnsOptions): DnsSettings {
  const { type, name, port = 0, family, servers, resolver, ...limits } = dnsOptions.read(options);
  const question: DnsSettings['question'] =
    type === 'srv'
      ? { type, name: withoutRoot(name), asksForTargets: servers !== undefined }
      : { type, name: withoutRoot(name), port, families: family === undefined ? [4, 6] : [family] };
  const { timeoutMs } = limits;
  return {
    ...limits,
    question,
    resolver: resolver ?? new NodeResolver({ servers: servers?.map(plainServer), timeoutMs }),
  };
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault. */
export function changedSettings(before: DnsSettings, changes: object): DnsSettings {
  const { question, resolver, ...limits } = before;
  const port = question.type === 'address' ? question.port : undefined;
  const unset = { family: undefined, servers: undefined };
  const options = { ...limits, ...unset, type: question.type, name: question.name, port, resolver };
  const { intervalMs, backoffMaxMs, ttlMaxMs, recordsMax } = dnsOptions.changed(options, changes);
  return { ...before, intervalMs, backoffMaxMs, ttlMaxMs, recordsMax };
}

/** Given in full, with a dot at its end, a name is the same name; so it is with blanks around, as from a file. */
function withoutRoot(name: string): string {
  return name.trim().replace(/\.$/, '');
}

/** Without blanks around, and without the brackets that an address of IPv6 has where a port follows. */
function plainServer(server: string): string {
  const text = server.trim();
  const [, bare = text] = /^\[(.*)\]$/.exec(text) ?? [];
  return bare;
}

function isServer(server: string): boolean {
  if (isIP(server) !== 0) return true;
  try {
    const { host, port } = parseAddress(server);
    return isIP(host) !== 0 && port > 0 && !server.includes('/');
  } catch {
    return false;
  }
}
