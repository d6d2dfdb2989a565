// What a user can say about `gossip`, the defaults, and their check.
import {
  optionRules as rules,
  optionsError,
  type OptionRule,
  OptionTable,
  type PluginChange,
  type Timing,
  unchangeable,
} from '@actor/core/plugin';
import { profiles, type Profile, type SwimSettings } from './core/index.ts';
import { Keyring, secretMinBytes, type Secrets } from './udp/keyring.ts';

export interface GossipOptions {
  /**
   * The kind of network, which sets the figures of the protocol: `local` for one machine, `actor` for up to a hundred nodes
   * whose loss has to be known soon, `lan` for one data centre and up to ten thousand nodes, `wan` for several.
   * @defaultValue 'actor', in the rhythm of the cluster's `heartbeatIntervalMs`
   */
  readonly preset?: Profile | undefined;
  /**
   * Sends datagrams, sealed with the secrets of the keyring, instead of messages over the transport's connections: for clusters
   * of hundreds of nodes, where each would hold a connection to each. The same on all nodes. UDP listens on the
   * port number that the transport listens on. Of a list of secrets, the first one seals and all open.
   * @defaultValue over the transport
   */
  readonly udp?: Keyring | readonly string[] | undefined;
  /**
   * One member is asked for a sign of life in each period of this length, in milliseconds; all other times grow with it.
   * @defaultValue that of the preset
   */
  readonly probeIntervalMs?: number | undefined;
  /**
   * Members known at once, and ended lives remembered. Further ones are not taken in.
   * @defaultValue 20_000
   */
  readonly membersMax?: number | undefined;
  /**
   * Size of a member's encoded metadata, in bytes.
   * @defaultValue 512
   */
  readonly metadataMaxBytes?: number | undefined;
  /**
   * Size of one value of a shared map, and of the payload of one event, in bytes.
   * @defaultValue 65_536
   */
  readonly valueMaxBytes?: number | undefined;
  /**
   * Entries of all shared maps, counters and sets together: keys, and for counters and sets one for each node that changed them.
   * @defaultValue 100_000
   */
  readonly entriesMax?: number | undefined;
  /**
   * How long a deleted key of a shared map and a removed value of a set are remembered, in milliseconds. A node that was away for longer begins anew.
   * @defaultValue 86_400_000
   */
  readonly graceMs?: number | undefined;
  /**
   * How long `leave` waits until the news has spread, in milliseconds.
   * @defaultValue 5000
   */
  readonly leaveTimeoutMs?: number | undefined;
}

export interface CompleteOptions {
  /** What the rest is made of. */
  readonly options: SettledGossipOptions;
  readonly settings: SwimSettings;
  readonly keyring: Secrets | undefined;
  readonly metadataMaxBytes: number;
  readonly valueMaxBytes: number;
  readonly entriesMax: number;
  readonly graceMs: number;
  readonly leaveTimeoutMs: number;
}

const count = rules.whole(1);

const secret = rules.that(
  (value) => typeof value === 'string' && Buffer.byteLength(value) >= secretMinBytes,
  `a secret of at least ${secretMinBytes} bytes`,
);

const udp: OptionRule = (value, show) =>
  Array.isArray(value) && value.length > 0
    ? rules.listOf(secret)(value, show)
    : rules.that((one) => one instanceof Keyring, 'a Keyring')(value, show);

export const gossipOptions: OptionTable<GossipOptions, 'preset' | 'udp' | 'probeIntervalMs' | 'membersMax'> =
  new OptionTable(
    {
      preset: {
        rule: rules.oneOf(...Object.keys(profiles)),
        change: { restart: 'the table of members is made with its figures' },
      },
      // A text in its place is the secret.
      udp: { rule: udp, secret: true, change: 'node' },
      probeIntervalMs: { rule: count, change: 'node' },
      membersMax: { rule: count, change: { restart: 'the table of members is made with it' } },
      metadataMaxBytes: {
        rule: count,
        default: 512,
        change: { restart: 'it bounds what other nodes have sent already' },
      },
      valueMaxBytes: {
        rule: count,
        default: 65_536,
        change: { restart: 'it bounds what other nodes have sent already' },
      },
      entriesMax: { rule: count, default: 100_000, change: { restart: 'the shared state is made with it' } },
      graceMs: { rule: count, default: 86_400_000, change: { restart: 'the shared state is made with it' } },
      leaveTimeoutMs: { rule: count, default: 5_000, change: 'node' },
    },
    { under: 'gossip' },
  );

export type SettledGossipOptions = ReturnType<typeof gossipOptions.read>;

/** Completes the options once the cluster's rhythm is known. */
export function complete(options: SettledGossipOptions, timing: Timing): CompleteOptions {
  const { preset, udp, probeIntervalMs: ownMs, membersMax, ...limits } = options;
  const profile = profiles[preset ?? 'actor'];
  const own = preset === undefined ? timing.heartbeatIntervalMs : profile.probeIntervalMs;
  const probeIntervalMs = ownMs ?? own;
  const scale = probeIntervalMs / profile.probeIntervalMs;
  const settings = {
    ...profile,
    probeIntervalMs,
    probeTimeoutMs: profile.probeTimeoutMs * scale,
    gossipIntervalMs: profile.gossipIntervalMs * scale,
    membersMax: membersMax ?? profile.membersMax,
  };
  const keyring = udp === undefined || udp instanceof Keyring ? udp : { secrets: [...udp] };
  return { ...limits, options, settings, keyring };
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault. */
export function changed({ options }: CompleteOptions, change: PluginChange): CompleteOptions {
  const { udp: given } = change.options;
  // The command line can't tell a list of one from a text.
  const next = gossipOptions.changed(options, {
    ...change.options,
    udp: typeof given === 'string' ? [given] : given,
  });
  if (options.udp !== undefined || next.udp === undefined) return complete(next, change.timing);
  const never = 'it began without, and nodes with datagrams don’t hear nodes without';
  throw optionsError([unchangeable('gossip.udp', { never })]);
}
