// What a cluster node is made of and how it behaves: every option as a user writes it.

import type {
  Interceptor,
  Logger,
  Metadata,
  Metrics,
  NodeAddress,
  NodeId,
  Overrides,
  Runtime,
} from '@actor/core';
import type {
  ConsensusFactory,
  DiscoveryFactory,
  FileSystem,
  MembershipFactory,
  Serializer,
  TransportFactory,
} from '@actor/core/plugin';
import type { RemotingLimits } from '../remoting/limits.ts';

/** How quick a cluster is: `fast` notices a loss in a second or two, for tests and for nodes side by side. */
export type Preset = 'default' | 'fast';

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'silent';

export interface ClusterConfig {
  /** Nodes of another cluster name are refused. */
  readonly clusterName: string;
  /** What people call this node; unique in its cluster. */
  readonly nodeName: string;
  /**
   * The stable id of the place that this node holds, across restarts.
   * @defaultValue `nodeName`
   */
  readonly nodeId?: NodeId | undefined;
  /**
   * Where to listen, and what the others dial.
   * @defaultValue '127.0.0.1'
   */
  readonly host?: string | undefined;
  /**
   * Where to listen. 0 takes any free port, which a node keeps through its lives where it can, but not across restarts.
   * @defaultValue 0
   */
  readonly port?: number | undefined;
  /** How bytes reach other nodes: `tcp({ secret })`, `memory({ fabric })`. */
  readonly transport: TransportFactory;
  /**
   * How other nodes are found.
   * @defaultValue none: `joinAddresses` alone, or `join` by hand
   */
  readonly discovery?: DiscoveryFactory | undefined;
  /**
   * Who is a member and who is gone, by `gossip()`: for clusters in which each node can't watch each other.
   * @defaultValue heartbeats from every node to every other
   */
  readonly gossip?: MembershipFactory | undefined;
  /**
   * False leaves the heartbeats in place though `gossip` is given.
   * @defaultValue true where `gossip` is given; elsewhere it is refused
   */
  readonly enableGossip?: boolean | undefined;
  /**
   * How the nodes decide together, by `raft({ storage })` or the `consensus` of `postgres()`: who leads, who counts, and which
   * node owns what.
   * @defaultValue none: nobody leads, and ownership follows from the members that each node sees
   */
  readonly consensus?: ConsensusFactory | undefined;
  /**
   * False leaves the cluster without a leader though `consensus` is given.
   * @defaultValue true where `consensus` is given; elsewhere it is refused
   */
  readonly enableConsensus?: boolean | undefined;
  /**
   * Without a word of the leader for so long, and up to twice as long, a node stands for election. In milliseconds.
   * @defaultValue 1000; 300 with the preset `fast`
   */
  readonly electionTimeoutMs?: number | undefined;
  /**
   * Without a leader for so long, `quorum-lost` is reported, and what needs a leader fails at once. In milliseconds.
   * @defaultValue 5000
   */
  readonly leaderTimeoutMs?: number | undefined;
  /**
   * How many nodes have to meet before they found a cluster; the same on each of them, and more than half of all that may
   * ever try. Needed where the discovery does not list all of the first nodes.
   * @defaultValue the majority of this node and the addresses that `joinAddresses` and a static list give it; 1 without an
   * address, or with a static list of one
   */
  readonly bootstrapExpect?: number | undefined;
  /**
   * How long a node may act as the owner of something after the leader has last heard of it, in milliseconds. A lost owner
   * is replaced a little later than that. If the nodes differ, the leader waits for the longest lease.
   * `reconfigureCluster()` changes it for all of them.
   * @defaultValue 2000, or what the consensus suggests: 10,000 with PostgreSQL, so that a restart of it takes nothing away; 800 with the
   * preset `fast`
   */
  readonly leaseMs?: number | undefined;
  /**
   * From which load on a node gives shards to nodes that have less to do: the share of the time in which its event loop works. `Infinity`
   * spreads shards by their number alone. All nodes should have the same.
   * @defaultValue 0.25
   */
  readonly rebalanceMinLoad?: number | undefined;
  /**
   * Over how long the work of shards is measured, in milliseconds. Shards move when three such measurements in a row call for it. All nodes
   * should have the same.
   * @defaultValue 5000
   */
  readonly rebalanceIntervalMs?: number | undefined;
  /**
   * Addresses to join beside those that discovery finds. The own one may be among them.
   * @defaultValue none
   */
  readonly joinAddresses?: readonly (string | NodeAddress)[] | undefined;
  /**
   * Time between two looks for nodes that are not members: those of discovery, those of `joinAddresses`, those lost.
   * In milliseconds.
   * @defaultValue 5000
   */
  readonly discoveryIntervalMs?: number | undefined;
  /**
   * Time between two heartbeats to each member, in milliseconds. A lost node is suspect after about two and a half of
   * them. Lower means a quicker verdict, more traffic and more suspicions of busy nodes.
   * @defaultValue 500; 100 with the preset `fast`
   */
  readonly heartbeatIntervalMs?: number | undefined;
  /**
   * How long a suspect has to give a sign of life before it counts as dead, in milliseconds, when its connections are gone
   * too: a process that ended.
   * @defaultValue three heartbeat intervals, and at least 1000
   */
  readonly suspectTimeoutMs?: number | undefined;
  /**
   * How long a suspect has whose connections stand, in milliseconds: a process that stalls, or a host that went without a
   * word. Raise it where event loops block for many seconds.
   * @defaultValue 5000, or `suspectTimeoutMs` where that is more; less than that is refused
   */
  readonly stallTimeoutMs?: number | undefined;
  /**
   * φ from which a silence is suspicious: 8 is one wrong suspicion in 10⁸ heartbeats of a steady peer. Hayashibara 2004.
   * @defaultValue 8
   */
  readonly phiThreshold?: number | undefined;
  /**
   * How often a dial or a join is tried again at once, before it waits for the next `discoveryIntervalMs`. A message is
   * never sent again by this.
   * @defaultValue 10
   */
  readonly maxRetries?: number | undefined;
  /**
   * Pause before such a retry, in milliseconds, jittered by half of it to both sides.
   * @defaultValue 200
   */
  readonly retryDelayMs?: number | undefined;
  /**
   * How long an ask waits for its answer when it does not say itself, in milliseconds.
   * @defaultValue 5000
   */
  readonly askTimeoutMs?: number | undefined;
  /**
   * Small facts about this node that the others see: zone, rack, version. At most 4 KiB. The key `entities` is reserved.
   * @defaultValue {}
   */
  readonly metadata?: Metadata | undefined;
  /**
   * The version of the program, as `1.10.2`. While a new one is rolled out, entities move to the nodes that have it.
   * @defaultValue ''
   */
  readonly appVersion?: string | undefined;
  /** @defaultValue 'default' */
  readonly preset?: Preset | undefined;
  /**
   * Bounds of remote messaging; what is left out keeps its default.
   * @defaultValue {@link defaultRemotingLimits}
   */
  readonly remoting?: Overrides<RemotingLimits> | undefined;
  /**
   * How payloads become bytes. All nodes need the same: those whose serializers have different names form a cluster, but
   * refuse each other's messages.
   * @defaultValue `msgpack()`
   */
  readonly serializer?: Serializer | undefined;
  /**
   * Wrap every send and every run of a handler of this node's actors; the first is the outermost. A message between two
   * nodes passes `send` where it is sent and `handle` where it arrives, and takes its headers along.
   * @defaultValue none
   */
  readonly interceptors?: readonly Interceptor[] | undefined;
  /**
   * Time and chance; a simulation brings its own.
   * @defaultValue `systemRuntime()`
   */
  readonly runtime?: Runtime | undefined;
  /**
   * The disk, for plugins that keep something; a simulation brings its own.
   * @defaultValue `systemFiles()`
   */
  readonly files?: FileSystem | undefined;
  /**
   * Anything of pino's shape.
   * @defaultValue `pino`, with the node's name
   */
  readonly logger?: Logger | undefined;
  /**
   * Lines below this level are not written. A logger that has a `level`, as pino's, gets it for the lines of this node.
   * @defaultValue the logger decides
   */
  readonly logLevel?: LogLevel | undefined;
  /** @defaultValue nobody reads them */
  readonly metrics?: Metrics | undefined;
}

/** The options of a config that may change while the node runs. Of `remoting`, the limits that are left out stay as they are. */
export type Reconfiguration = Pick<
  ClusterConfig,
  | ('discoveryIntervalMs' | 'maxRetries' | 'retryDelayMs' | 'metadata' | 'logLevel' | 'remoting')
  | ('heartbeatIntervalMs' | 'suspectTimeoutMs' | 'stallTimeoutMs' | 'phiThreshold')
  | ('askTimeoutMs' | 'leaderTimeoutMs')
>;

/** What `reconfigure()` takes. What is left out stays as it is. */
export interface NodeChanges extends Reconfiguration {
  /** Options of the plugin, as its factory takes them: `{ secret: [next, former] }`. */
  readonly transport?: object | undefined;
  readonly discovery?: object | undefined;
  readonly gossip?: object | undefined;
  readonly consensus?: object | undefined;
  /** By the name of their protocol. */
  readonly entities?:
    | Readonly<Record<string, { readonly passivateAfterMs?: number | undefined }>>
    | undefined;
}

/** The options that have a default value. */
export interface ClusterDefaults {
  readonly host: string;
  readonly port: number;
  readonly joinAddresses: readonly NodeAddress[];
  readonly discoveryIntervalMs: number;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly leaderTimeoutMs: number;
  readonly leaseMs: number;
  readonly suspectTimeoutMs: number;
  readonly stallTimeoutMs: number;
  readonly phiThreshold: number;
  readonly maxRetries: number;
  readonly retryDelayMs: number;
  readonly askTimeoutMs: number;
  readonly metadata: Metadata;
  readonly appVersion: string;
  readonly remoting: RemotingLimits;
  readonly interceptors: readonly Interceptor[];
}
