// Defines the context through which a plugin reaches time, I/O and other nodes. A plugin is a two-stage
// factory: the user passes options, which are validated immediately, and the host later passes this context.
// A plugin declares only the parts that it uses, with `Pick<PluginContext, …>`.

import type { DatagramNetwork } from '../runtime/datagram.ts';
import type { FileSystem } from '../runtime/file-system.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Logger } from '../runtime/logger.ts';
import type { Metrics } from '../runtime/metrics.ts';
import type { NodeAddress, NodeId, PeerIdentity } from '../runtime/node.ts';
import type { Unsubscribe } from '../runtime/startable.ts';
import type { Lane } from './lane.ts';

/** A named message channel between the instances of one plugin on different nodes. */
export interface Channel {
  /**
   * Queues bytes for a node and takes ownership of them. Returns false, and queues nothing, if no address is
   * known, the queue is full, or the peer accepts only smaller frames. It never blocks, and never throws
   * because of a peer.
   * @param address - Sends this message to the process at this address, such as an earlier incarnation of the node,
   * instead of the one in the address book. The book doesn't change.
   * @throws {@link ActorError} ACTOR_FRAME_TOO_LARGE if the bytes exceed the transport's frame size.
   */
  send(to: NodeId, bytes: Uint8Array, address?: NodeAddress): boolean;
  /** The largest message that fits a frame of the transport, in bytes. */
  readonly frameMaxBytes: number;
  /** The number of header bytes that the channel puts before each message. */
  readonly headBytes: number;
  /**
   * Like `send`, but without copying. The first `headBytes` of `frame` are reserved for the channel. The
   * message is the rest of `frame`, followed by `tail` if given.
   */
  sendInPlace(to: NodeId, frame: Uint8Array, tail?: Uint8Array): boolean;
  /** True if listeners own the bytes that they receive, and may retain them without copying. */
  readonly ownFrames: boolean;
  /**
   * Sets the channel's only listener. The listener must not throw, and must copy any bytes that it retains
   * unless `ownFrames` is true.
   */
  receive(listener: (from: PeerIdentity, bytes: Uint8Array) => void): Unsubscribe;
  /**
   * Lets the transport free the bytes that the listener is receiving, which saves garbage collections if they
   * are large. The listener calls it last, and only if it retains no part of them.
   */
  releaseFrame?(bytes: Uint8Array): void;
  /** Adds a listener for links going up and down. Links that are already up are reported immediately. */
  onLink(listener: (peer: PeerIdentity, up: boolean) => void): Unsubscribe;
}

/**
 * The cluster's timing settings, which apply unless a plugin's own options override them. All but
 * `maxRetries` are in milliseconds.
 */
export interface Timing {
  /** The interval between heartbeats to each member. */
  readonly heartbeatIntervalMs: number;
  /** How long a suspect member whose connections are still open may stay silent before it is declared dead. */
  readonly stallTimeoutMs: number;
  /** The interval between attempts to find and join other nodes. */
  readonly discoveryIntervalMs: number;
  /** A voter starts an election after having no leader for between one and two times this duration. */
  readonly electionTimeoutMs: number;
  /** After this long without a leader, operations that need one fail immediately. */
  readonly leaderTimeoutMs: number;
  /**
   * The number of retries for dials and joins, spaced by
   * `retryDelayMs` with jitter. After that, they are retried every `discoveryIntervalMs`.
   */
  readonly maxRetries: number;
  /** The delay before a dial or join is retried. */
  readonly retryDelayMs: number;
}

/** The identity, runtime, I/O and channels that a host provides to its plugins. */
export interface PluginContext {
  /** The version of the plugin interface. A plugin must reject a version that it doesn't know. */
  readonly protocol: 1;
  readonly clusterName: string;
  readonly nodeId: NodeId;
  /** The node's incarnation. Each new incarnation gets a new context. */
  readonly incarnation: number;
  /** The address to listen on. Port 0 selects any free port. */
  readonly listen: NodeAddress;
  readonly timing: Timing;
  readonly runtime: Runtime;
  readonly files: FileSystem;
  readonly datagrams: DatagramNetwork;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** A signal that aborts when this incarnation ends. */
  readonly signal: AbortSignal;
  readonly addresses: AddressBook;
  /**
   * Returns the channel with this name, and creates it on the first call, which also fixes its lane. Names
   * are 1 to 32 bytes long.
   */
  channel(name: string, lane: Lane, options?: ChannelOptions): Channel;
}

/** The options of {@link PluginContext.channel}. */
export interface ChannelOptions {
  /**
   * Whether the channel also reaches a node that the cluster refuses because its release is too old. A consensus sets
   * it where it tells new nodes that a cluster exists, so that refused nodes don't bootstrap another.
   * @defaultValue false
   */
  readonly reachesRefusedNodes?: boolean | undefined;
}

/**
 * Maps node ids to their current addresses. Membership and consensus update it, and channels use it to send.
 */
export interface AddressBook {
  /**
   * Returns the address that other nodes dial to reach this node.
   * @throws {@link ActorError} ACTOR_NODE_NOT_STARTED before the transport has started.
   */
  own(): NodeAddress;
  /**
   * Dials an address until a node replies, and resolves with that node's identity.
   * @throws {@link ActorError} ACTOR_NO_ROUTE after `timing.maxRetries` retries, or ACTOR_UNAUTHENTICATED or
   * ACTOR_PROTOCOL_MISMATCH if the peer rejects the link. If the signal aborts, the call rejects with its
   * reason.
   */
  connect(
    address: NodeAddress,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<PeerIdentity>;
  /** Returns the node that replied when this address was last dialled, which may be this node itself. */
  nodeAt(address: NodeAddress): NodeId | undefined;
  /** Resolves with true if no process listens at the address. It is present if the transport has `isRefused`. */
  readonly isRefused?: ((address: NodeAddress) => Promise<boolean>) | undefined;
  /**
   * Sets the address to which all plugins send their messages for the node. A new link sets it too, unless a newer
   * incarnation is known.
   */
  learn(nodeId: NodeId, address: NodeAddress): void;
  /** Removes the node's address. If a link to the node is up, messages reach it until that link goes down. */
  forget(nodeId: NodeId): void;
}
