// The options of `gossip`, with their defaults and validation.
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
   * The preset of protocol parameters: `local` for one machine, `actor` for up to 100 nodes with fast failure
   * detection, `lan` for up to 10,000 nodes in one data centre, or `wan` for several data centres.
   * @defaultValue 'actor', scaled to the cluster's `heartbeatIntervalMs`
   */
  readonly preset?: Profile | undefined;
  /**
   * Sends encrypted UDP datagrams instead of using the transport's connections. Use it for clusters of
   * hundreds of nodes, where a full mesh of connections is too expensive. All nodes must use the same
   * setting. UDP listens on the same port number as the transport. In a list of secrets, the first encrypts
   * and all decrypt.
   * @defaultValue messages use the transport
   */
  readonly udp?: Keyring | readonly string[] | undefined;
  /**
   * The maximum number of live members, and also of member tombstones. Further members are not admitted.
   * @defaultValue 20_000
   */
  readonly membersMax?: number | undefined;
  /**
   * The maximum size of a member's encoded metadata, in bytes.
   * @defaultValue 512
   */
  readonly metadataMaxBytes?: number | undefined;
  /**
   * The maximum size of a shared map value or an event payload, in bytes.
   * @defaultValue 65_536
   */
  readonly valueMaxBytes?: number | undefined;
  /**
   * The maximum total number of entries in all shared maps, counters and sets, including tombstones. A full
   * node ignores new entries. A map has one entry per key. A counter or set value has one for each node that
   * changed it.
   * @defaultValue 100_000
   */
  readonly entriesMax?: number | undefined;
  /**
   * How long tombstones of deleted map keys and set values are retained, in milliseconds. A node that was
   * disconnected for longer discards its replica.
   * @defaultValue 86_400_000
   */
  readonly graceMs?: number | undefined;
}

type Limits = Omit<ValidatedGossipOptions, 'preset' | 'udp' | 'membersMax'>;

export interface ResolvedOptions extends Limits {
  /** The validated options from which the other fields are derived. */
  readonly options: ValidatedGossipOptions;
  readonly settings: SwimSettings;
  readonly keyring: Secrets | undefined;
}

const positiveIntegerRule = rules.whole(1);

const secretRule = rules.that(
  (value) => typeof value === 'string' && Buffer.byteLength(value) >= secretMinBytes,
  `a secret of at least ${secretMinBytes} bytes`,
);

const udp: OptionRule = (value, show) =>
  Array.isArray(value) && value.length > 0
    ? rules.listOf(secretRule)(value, show)
    : rules.that((one) => one instanceof Keyring, 'a Keyring')(value, show);

export const gossipOptions: OptionTable<GossipOptions, 'preset' | 'udp' | 'membersMax'> = new OptionTable(
  {
    preset: {
      rule: rules.oneOf(...Object.keys(profiles)),
      change: { restart: 'the preset is applied when the member table is created' },
    },
    // Mark the option as secret, because a string passed here by mistake is the secret itself.
    udp: { rule: udp, secret: true, change: 'node' },
    membersMax: {
      rule: positiveIntegerRule,
      change: { restart: 'the limit is fixed when the member table is created' },
    },
    metadataMaxBytes: {
      rule: positiveIntegerRule,
      default: 512,
      change: { restart: 'the limit applies to data that other nodes have already sent' },
    },
    valueMaxBytes: {
      rule: positiveIntegerRule,
      default: 65_536,
      change: { restart: 'the limit applies to data that other nodes have already sent' },
    },
    entriesMax: {
      rule: positiveIntegerRule,
      default: 100_000,
      change: { restart: 'the value is fixed when the shared state is created' },
    },
    graceMs: {
      rule: positiveIntegerRule,
      default: 86_400_000,
      change: { restart: 'the value is fixed when the shared state is created' },
    },
  },
  { under: 'gossip' },
);

export type ValidatedGossipOptions = ReturnType<typeof gossipOptions.read>;

/** Derives the protocol settings from the options and the cluster's timing. */
export function resolveOptions(options: ValidatedGossipOptions, timing: Timing): ResolvedOptions {
  const { preset, udp, membersMax, ...limits } = options;
  const profile = profiles[preset ?? 'actor'];
  const probeIntervalMs = preset === undefined ? timing.heartbeatIntervalMs : profile.probeIntervalMs;
  const scale = probeIntervalMs / profile.probeIntervalMs;
  const settings = {
    ...profile,
    probeIntervalMs,
    probeTimeoutMs: profile.probeTimeoutMs * scale,
    gossipIntervalMs: profile.gossipIntervalMs * scale,
    stallTimeoutMs: timing.stallTimeoutMs,
    membersMax: membersMax ?? profile.membersMax,
  };
  const keyring = udp === undefined || udp instanceof Keyring ? udp : { secrets: [...udp] };
  return { ...limits, options, settings, keyring };
}

/**
 * Returns the options that result from a runtime change.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID listing every invalid option.
 */
export function applyOptionChange({ options }: ResolvedOptions, change: PluginChange): ResolvedOptions {
  const { udp: given } = change.options;
  // `udp` takes a list of secrets, but accept a single string too. A change that is made on the command line
  // passes one secret as a plain string.
  const next = gossipOptions.changed(options, {
    ...change.options,
    udp: typeof given === 'string' ? [given] : given,
  });
  if (options.udp !== undefined || next.udp === undefined) return resolveOptions(next, change.timing);
  const never =
    'the node started without UDP, and nodes that use UDP cannot communicate with nodes that do not';
  throw optionsError([unchangeable('gossip.udp', { never })]);
}
