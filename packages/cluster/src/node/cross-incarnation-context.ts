// A plugin context that stays valid when the node rejoins the cluster as a new incarnation. The consensus
// plugin needs one: it keeps running if the peers declare the node dead, because it must still honor its
// persisted votes and log. The context's channels forward to those of the current incarnation.

import { ActorError, isActorError, type NodeAddress, type NodeId, type Unsubscribe } from '@actor/core';
import type { AddressBook, Channel, PeerIdentity, PluginContext } from '@actor/core/plugin';
import type { ChannelContext } from '../clustering/remoting/node-channel.ts';

/** The plugin context of a cluster node, which also knows the version of each link. */
export type NodeContext = PluginContext & ChannelContext;

/**
 * Wraps the plugin context of the first incarnation. The signal, addresses and channels are
 * replaced with versions that work across incarnations.
 */
export class CrossIncarnationContext {
  readonly context: NodeContext;
  readonly #first: NodeContext;
  readonly #channels = new Map<string, ForwardingChannel>();
  readonly #learnedAddresses = new Map<NodeId, NodeAddress>();
  #currentContext: NodeContext | undefined;
  /** The advertised address of the current or most recent incarnation. */
  #address: NodeAddress | undefined;

  /** @param signal - aborts when the node stops permanently */
  constructor(first: NodeContext, signal: AbortSignal) {
    this.#first = first;
    const currentAddresses = (): AddressBook => {
      if (this.#currentContext !== undefined) return this.#currentContext.addresses;
      throw new ActorError(
        'ACTOR_NODE_NOT_STARTED',
        'The node is rejoining the cluster. Retry when it is running.',
      );
    };
    const addresses: AddressBook = {
      own: () => {
        try {
          this.#address = currentAddresses().own();
        } catch (error) {
          if (this.#address === undefined || !isActorError(error, 'ACTOR_NODE_NOT_STARTED')) throw error;
        }
        return this.#address;
      },
      connect: async (address, options) => currentAddresses().connect(address, options),
      nodeAt: (address) => this.#currentContext?.addresses.nodeAt(address),
      isRefused:
        first.addresses.isRefused &&
        (async (address) => (await this.#currentContext?.addresses.isRefused?.(address)) === true),
      learn: (nodeId, address) => {
        this.#learnedAddresses.set(nodeId, address);
        this.#currentContext?.addresses.learn(nodeId, address);
      },
      forget: (nodeId) => {
        this.#learnedAddresses.delete(nodeId);
        this.#currentContext?.addresses.forget(nodeId);
      },
    };
    this.context = {
      ...first,
      signal,
      addresses,
      handshakes: { linkVersion: (nodeId) => (this.#currentContext ?? first).handshakes.linkVersion(nodeId) },
      channel: (...args) => this.#getOrCreateChannel(args),
    };
  }

  /** Connects the context to a new incarnation. */
  attach(context: NodeContext): void {
    this.#currentContext = context;
    for (const [nodeId, address] of this.#learnedAddresses) context.addresses.learn(nodeId, address);
    for (const channel of this.#channels.values()) channel.attach(context);
  }

  /** Disconnects the context from its incarnation. No peer is reachable until the next `attach()`. */
  detach(): void {
    this.#currentContext = undefined;
    for (const channel of this.#channels.values()) channel.detach();
  }

  #getOrCreateChannel(args: ChannelArguments): Channel {
    const [name] = args;
    const known = this.#channels.get(name);
    if (known !== undefined) return known;
    const channel = new ForwardingChannel(args, this.#first.channel(...args));
    if (this.#currentContext !== undefined) channel.attach(this.#currentContext);
    this.#channels.set(name, channel);
    return channel;
  }
}

type ChannelArguments = Parameters<PluginContext['channel']>;
type FrameListener = Parameters<Channel['receive']>[0];
type LinkListener = Parameters<Channel['onLink']>[0];

class ForwardingChannel implements Channel {
  readonly frameMaxBytes: number;
  readonly headBytes: number;
  readonly ownFrames: boolean;
  readonly #args: ChannelArguments;
  readonly #linkedPeers = new Map<NodeId, PeerIdentity>();
  readonly #linkListeners = new Set<LinkListener>();
  #listener: FrameListener | undefined;
  #targetChannel: Channel | undefined;
  #unsubscribes: Unsubscribe[] = [];

  /** @param first - the channel of the first incarnation. Its limits also hold while there is no incarnation. */
  constructor(args: ChannelArguments, first: Channel) {
    this.#args = args;
    this.frameMaxBytes = first.frameMaxBytes;
    this.headBytes = first.headBytes;
    this.ownFrames = first.ownFrames;
  }

  attach(context: PluginContext): void {
    const channel = context.channel(...this.#args);
    this.#targetChannel = channel;
    this.#unsubscribes = [
      channel.receive((from, bytes) => this.#listener?.(from, bytes)),
      channel.onLink((peer, up) => this.#onLinkChange(peer, up)),
    ];
  }

  detach(): void {
    for (const unsubscribe of this.#unsubscribes.splice(0)) unsubscribe();
    this.#targetChannel = undefined;
    for (const peer of [...this.#linkedPeers.values()]) this.#onLinkChange(peer, false);
  }

  send(to: NodeId, bytes: Uint8Array, address?: NodeAddress): boolean {
    return this.#targetChannel?.send(to, bytes, address) === true;
  }

  sendInPlace(to: NodeId, frame: Uint8Array, tail?: Uint8Array): boolean {
    return this.#targetChannel?.sendInPlace(to, frame, tail) === true;
  }

  receive(listener: FrameListener): Unsubscribe {
    this.#listener = listener;
    return () => {
      if (this.#listener === listener) this.#listener = undefined;
    };
  }

  onLink(listener: LinkListener): Unsubscribe {
    this.#linkListeners.add(listener);
    for (const peer of this.#linkedPeers.values()) listener(peer, true);
    return () => this.#linkListeners.delete(listener);
  }

  #onLinkChange(peer: PeerIdentity, up: boolean): void {
    const known = this.#linkedPeers.get(peer.nodeId);
    if (up) this.#linkedPeers.set(peer.nodeId, peer);
    else if (known?.incarnation === peer.incarnation) this.#linkedPeers.delete(peer.nodeId);
    for (const listener of this.#linkListeners) listener(peer, up);
  }
}
