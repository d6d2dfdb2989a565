// What a user can say about `raft`, the defaults, and their check.
import { formatAddress, type NodeAddress, parseAddress } from '@actor/core';
import {
  type LogStorage,
  type OptionRule,
  optionRules as rules,
  optionsError,
  OptionTable,
  type PluginContext,
  type Timing,
  unchangeable,
} from '@actor/core/plugin';
import { memoryStorage } from './storage/memory.ts';

export interface RaftOptions {
  /**
   * Where the log is: `fileStorage({ dir })`, or that of another package.
   * @defaultValue `memoryStorage()`: a group that loses the memory of a majority at once is lost
   */
  readonly storage?: ((context: PluginContext) => LogStorage) | undefined;
  /**
   * Where the first nodes are, besides those that the host finds. The own address may be among them.
   * @defaultValue none
   */
  readonly peers?: readonly (string | NodeAddress)[] | undefined;
  /**
   * How many nodes have to meet before they found a cluster; the same on each of them, and more than half of all that may
   * ever try.
   * @defaultValue that of the host, or the majority of the addresses and this node: one, where there is no address
   */
  readonly bootstrapExpect?: number | undefined;
  /**
   * How long nodes wait for others before they found a cluster, in milliseconds.
   * @defaultValue 500
   */
  readonly bootstrapSettleMs?: number | undefined;
  /**
   * Without a word of the leader for so long, and up to twice as long, a voter stands for election. In milliseconds.
   * Raise it where round trips or disks are slow.
   * @defaultValue the host's, 1000
   */
  readonly electionTimeoutMs?: number | undefined;
  /**
   * Between two heartbeats of a leader, in milliseconds.
   * @defaultValue a tenth of `electionTimeoutMs`
   */
  readonly heartbeatIntervalMs?: number | undefined;
  /**
   * Reads of the level `lease` are served by the leader without a word to anybody. They rest on clocks that run evenly: all
   * nodes need the same value.
   * @defaultValue false
   */
  readonly lease?: boolean | undefined;
  /**
   * Proposals at other nodes find their way to the leader; else they are refused with ACTOR_NOT_LEADER.
   * @defaultValue true
   */
  readonly forwarding?: boolean | undefined;
  /**
   * How many of the nodes vote: 1, 3, 5 or 7. The others observe, and take the place of voters that are lost.
   * @defaultValue 5
   */
  readonly votersMax?: number | undefined;
  /**
   * How long a voter may be gone until an observer takes its place, in milliseconds.
   * @defaultValue 60_000
   */
  readonly voterReplaceAfterMs?: number | undefined;
  /**
   * The largest value that can be proposed, in bytes.
   * @defaultValue 1_048_576
   */
  readonly proposalMaxBytes?: number | undefined;
  /**
   * Proposals that wait for a quorum, in bytes; what comes beyond is dropped.
   * @defaultValue 67_108_864
   */
  readonly pendingMaxBytes?: number | undefined;
  /**
   * A snapshot is taken whenever the entries applied since the last one take this much memory, in bytes. An entry counts its
   * length plus 160.
   * @defaultValue 67_108_864
   */
  readonly snapshotAfterBytes?: number | undefined;
  /**
   * Entries before a snapshot that stay in memory for followers that are a little behind.
   * @defaultValue 10_000
   */
  readonly keepEntries?: number | undefined;
}

type Defaulted = Omit<RaftOptions, 'peers' | 'bootstrapExpect' | 'electionTimeoutMs' | 'heartbeatIntervalMs'>;
type Complete<T> = { readonly [Name in keyof T]-?: Exclude<T[Name], undefined> };

export interface CompleteOptions extends Complete<Defaulted> {
  readonly peers: readonly NodeAddress[];
  readonly bootstrapExpect: number | undefined;
  readonly electionTimeoutMs: number | undefined;
  readonly heartbeatIntervalMs: number | undefined;
}

const mebibyte = 1_048_576;

const addressOf = (peer: string | NodeAddress): NodeAddress =>
  parseAddress(typeof peer === 'string' ? peer : formatAddress(peer));

const peer: OptionRule = (value, show) => {
  try {
    addressOf(value as string | NodeAddress);
    return undefined;
  } catch {
    return `must be an address, host:port or [ipv6]:port, not ${show(value)}`;
  }
};

export const storage: OptionRule = rules.that(
  (value) => typeof value === 'function',
  'a storage, such as fileStorage({ dir })',
);

export const raftOptions: OptionTable<
  RaftOptions,
  'storage' | 'bootstrapExpect' | 'electionTimeoutMs' | 'heartbeatIntervalMs'
> = new OptionTable(
  {
    storage: { rule: storage, change: { restart: 'the log is open' } },
    peers: {
      rule: rules.listOf(peer),
      default: [],
      change: { restart: 'it counts only until the cluster is founded' },
    },
    bootstrapExpect: {
      rule: rules.whole(1),
      change: { restart: 'it counts only until the cluster is founded' },
    },
    bootstrapSettleMs: {
      rule: rules.whole(0),
      default: 500,
      change: { restart: 'it counts only until the cluster is founded' },
    },
    electionTimeoutMs: { rule: rules.positive, change: 'cluster' },
    heartbeatIntervalMs: {
      rule: rules.positive,
      change: { restart: 'it keeps its share of the election timeout' },
    },
    lease: {
      rule: rules.flag,
      default: false,
      change: { never: 'a leader that reads by its lease relies on all voters to have it' },
    },
    forwarding: { rule: rules.flag, default: true, change: 'node' },
    votersMax: { rule: rules.oneOf(1, 3, 5, 7), default: 5, change: 'node' },
    voterReplaceAfterMs: { rule: rules.positive, default: 60_000, change: 'node' },
    proposalMaxBytes: { rule: rules.whole(1), default: mebibyte, change: 'node' },
    pendingMaxBytes: { rule: rules.whole(1), default: 64 * mebibyte, change: 'node' },
    snapshotAfterBytes: { rule: rules.whole(1), default: 64 * mebibyte, change: 'node' },
    keepEntries: { rule: rules.whole(0), default: 10_000, change: 'node' },
  },
  { under: 'raft' },
);

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault. */
export function complete(options: RaftOptions): CompleteOptions {
  const settled = raftOptions.read(options);
  return { ...settled, storage: settled.storage ?? memoryStorage(), peers: settled.peers.map(addressOf) };
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault. */
export function changed(before: CompleteOptions, changes: object): CompleteOptions {
  return { ...raftOptions.changed(before, changes), storage: before.storage, peers: before.peers };
}

/** How quick a node is, in ticks of its heart. */
export interface Pace {
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly electionTimeoutMs: number;
}

/**
 * Two ticks in a heartbeat: the finer they are, the seldomer two nodes stand for election at once.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID when the heartbeat is too slow for the election timeout.
 */
export function paceOf(options: CompleteOptions, timing: Timing): Pace {
  const electionTimeoutMs = options.electionTimeoutMs ?? timing.electionTimeoutMs;
  const heartbeatIntervalMs = options.heartbeatIntervalMs ?? electionTimeoutMs / 10;
  if (heartbeatIntervalMs * 3 > electionTimeoutMs) {
    const message = `must be a third of the election timeout at most, ${electionTimeoutMs} ms here, or every delay is an election`;
    throw optionsError([{ path: 'raft.heartbeatIntervalMs', message, value: heartbeatIntervalMs }]);
  }
  const heartbeatTicks = 2;
  const tickMs = heartbeatIntervalMs / heartbeatTicks;
  return { tickMs, heartbeatTicks, electionTimeoutMs, electionTicks: Math.round(electionTimeoutMs / tickMs) };
}

/**
 * The pace with an election timeout that the cluster has agreed on. Only the length of a tick changes, so that no group has to know.
 * @param own - the pace by the options of this node
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID where reads rely on the timeout.
 */
export function agreedPace(
  own: Pace,
  { lease }: CompleteOptions,
  electionTimeoutMs: number = own.electionTimeoutMs,
): Pace {
  if (electionTimeoutMs === own.electionTimeoutMs) return own;
  if (!lease)
    return { ...own, electionTimeoutMs, tickMs: (own.tickMs * electionTimeoutMs) / own.electionTimeoutMs };
  const never =
    'with raft({ lease: true }), a leader answers reads for as long as it believes the others to wait';
  throw optionsError([unchangeable('electionTimeoutMs', { never })]);
}
