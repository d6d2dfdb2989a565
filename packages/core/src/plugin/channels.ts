// Multiplexes named channels over one transport. A frame is [name length, 1 byte][name, UTF-8][payload], and
// the empty name is reserved for the host. A malformed or unexpected frame is dropped and counted, with a
// bounded number of warnings.

import { ActorError, configError } from '../errors.ts';
import type { Channel } from './context.ts';
import { aboutPeer, type Logger } from '../runtime/logger.ts';
import type { Counter, Metrics } from '../runtime/metrics.ts';
import type { NodeAddress, NodeId, PeerIdentity } from '../runtime/node.ts';
import type { Unsubscribe } from '../runtime/startable.ts';
import type { Transport } from './transport.ts';
import type { Lane } from './lane.ts';

type Receiver = (from: PeerIdentity, bytes: Uint8Array) => void;
type LinkListener = (peer: PeerIdentity, up: boolean) => void;

export interface ChannelsOptions {
  readonly transport: Transport;
  readonly addressOf: (nodeId: NodeId) => NodeAddress | undefined;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

const nameMaxBytes = 32;
/** The maximum number of warnings about undeliverable frames. All such frames are counted. */
const warningsMax = 100;

export class Channels {
  /** The host's own channel, which has the empty name. */
  readonly hostChannel: NamedChannel;
  readonly #options: ChannelsOptions;
  readonly #channels: NamedChannel[] = [];
  readonly #links = new Map<string, PeerIdentity>();
  readonly #linkListeners = new Set<LinkListener>();
  readonly #loggedWarningKeys = new Set<string>();
  readonly #noListenerCounter: Counter;
  readonly #malformedCounter: Counter;

  constructor(options: ChannelsOptions) {
    this.#options = options;
    this.#noListenerCounter = options.metrics.counter(
      'actor_frames_unheard_total',
      'Frames dropped because their channel has no listener.',
    );
    this.#malformedCounter = options.metrics.counter(
      'actor_frames_broken_total',
      'Frames dropped because their header is malformed.',
    );
    this.hostChannel = this.#addChannel('', new Uint8Array(0), 'control');
    options.transport.receive((from, frame) => this.#receive(from, frame));
    options.transport.onLink((peer, up) => this.#onLinkChange(peer, up));
  }

  open(name: string, lane: Lane): Channel {
    const known = this.#channels.find((channel) => channel.name === name);
    const encoded = new TextEncoder().encode(name);
    if (encoded.length === 0 || encoded.length > nameMaxBytes) {
      const why = `A channel name must be 1 to ${nameMaxBytes} bytes long, but "${name}" has ${encoded.length}.`;
      throw configError(why, { path: 'channel', value: name });
    }
    return known ?? this.#addChannel(name, encoded, lane);
  }

  onLink(listener: LinkListener): Unsubscribe {
    // The wrapper keeps subscriptions distinct, even if the same function subscribes twice.
    const subscribed: LinkListener = (peer, up) => listener(peer, up);
    this.#linkListeners.add(subscribed);
    for (const peer of [...this.#links.values()]) this.#callLinkListener(() => subscribed(peer, true));
    return () => void this.#linkListeners.delete(subscribed);
  }

  #addChannel(name: string, encoded: Uint8Array, lane: Lane): NamedChannel {
    const channel = new NamedChannel(name, encoded, lane, this.#options, (listener) => this.onLink(listener));
    this.#channels.push(channel);
    return channel;
  }

  #receive(from: PeerIdentity, frame: Uint8Array): void {
    const length = frame[0];
    if (length === undefined || length > nameMaxBytes || frame.length < 1 + length) {
      this.#malformedCounter.add();
      this.#warnOnce(
        `broken from ${from.nodeId}`,
        from,
        'dropped a frame with a malformed header from a peer',
      );
      return;
    }
    const channel = this.#findChannel(frame);
    const receiver = channel?.receiver;
    if (channel === undefined || receiver === undefined) {
      this.#noListenerCounter.add();
      // The plugin that opened the channel hasn't started yet or has stopped, which needs no warning.
      if (channel !== undefined) return;
      const name = new TextDecoder().decode(frame.subarray(1, 1 + length));
      this.#warnOnce(
        `unheard ${name}`,
        from,
        'dropping frames for a channel that does not exist on this node',
        name,
      );
      return;
    }
    try {
      receiver(from, frame.subarray(1 + length));
    } catch (error) {
      this.#logListenerError(error, channel.name);
    }
  }

  #findChannel(frame: Uint8Array): NamedChannel | undefined {
    for (const channel of this.#channels) if (channel.matches(frame)) return channel;
    return undefined;
  }

  #onLinkChange(peer: PeerIdentity, up: boolean): void {
    const key = `${peer.incarnation} ${peer.nodeId}`;
    if (up) this.#links.set(key, peer);
    else this.#links.delete(key);
    for (const listener of [...this.#linkListeners]) {
      // A listener may unsubscribe another one during this loop.
      if (this.#linkListeners.has(listener)) this.#callLinkListener(() => listener(peer, up));
    }
  }

  #callLinkListener(body: () => void): void {
    try {
      body();
    } catch (error) {
      this.#logListenerError(error, 'a link listener');
    }
  }

  // Listener errors are only logged. Otherwise input from a peer could bring down the transport's connection.
  #logListenerError(error: unknown, source: string): void {
    this.#options.logger.error({ err: error, channel: source }, 'a channel listener threw an error');
  }

  /** Logs a warning once per key. Values from the peer go into the fields, which the logger escapes. */
  #warnOnce(key: string, peer: PeerIdentity, message: string, channel?: string): void {
    if (this.#loggedWarningKeys.has(key) || this.#loggedWarningKeys.size >= warningsMax) return;
    this.#loggedWarningKeys.add(key);
    this.#options.logger.warn({ ...aboutPeer(peer), channel }, message);
  }
}

/** A named channel on the transport. */
export class NamedChannel implements Channel {
  readonly name: string;
  readonly onLink: (listener: LinkListener) => Unsubscribe;
  readonly #header: Uint8Array;
  /** The number of bytes reserved for the transport before the header. */
  readonly #transportHeaderBytes: number;
  readonly #lane: Lane;
  readonly #options: ChannelsOptions;
  #receiver: Receiver | undefined;

  constructor(
    name: string,
    encoded: Uint8Array,
    lane: Lane,
    options: ChannelsOptions,
    onLink: (listener: LinkListener) => Unsubscribe,
  ) {
    this.name = name;
    this.#header = Uint8Array.of(encoded.length, ...encoded);
    const { transport } = options;
    this.#transportHeaderBytes =
      transport.sendInPlace === undefined ? 0 : (transport.supports.headBytes ?? 0);
    this.#lane = lane;
    this.#options = options;
    this.onLink = onLink;
  }

  get headBytes(): number {
    return this.#transportHeaderBytes + this.#header.length;
  }

  get frameMaxBytes(): number {
    return this.#options.transport.supports.frameMaxBytes - this.#header.length;
  }

  get receiver(): Receiver | undefined {
    return this.#receiver;
  }

  matches(frame: Uint8Array): boolean {
    const header = this.#header;
    for (let i = 0; i < header.length; i += 1) if (frame[i] !== header[i]) return false;
    return true;
  }

  send(
    to: NodeId,
    bytes: Uint8Array,
    address: NodeAddress | undefined = this.#options.addressOf(to),
  ): boolean {
    return address !== undefined && this.sendTo(address, bytes);
  }

  get ownFrames(): boolean {
    return this.#options.transport.supports.ownFrames === true;
  }

  sendInPlace(to: NodeId, frame: Uint8Array, tail?: Uint8Array): boolean {
    const { addressOf, transport } = this.#options;
    const address = addressOf(to);
    if (address === undefined) return false;
    frame.set(this.#header, this.#transportHeaderBytes);
    if (transport.sendInPlace !== undefined) return transport.sendInPlace(address, frame, tail, this.#lane);
    return transport.send(address, tail === undefined ? frame : concatBytes(frame, tail), this.#lane);
  }

  /** Sends to an address instead of a node id. The host uses this before it knows which node is there. */
  sendTo(address: NodeAddress, bytes: Uint8Array): boolean {
    return this.#options.transport.send(address, concatBytes(this.#header, bytes), this.#lane);
  }

  receive(listener: Receiver): Unsubscribe {
    if (this.#receiver !== undefined) {
      throw new ActorError('ACTOR_NAME_TAKEN', `Channel "${this.name}" already has a listener.`, {
        details: { channel: this.name },
      });
    }
    const receiver: Receiver = (from, bytes) => listener(from, bytes);
    this.#receiver = receiver;
    return () => {
      if (this.#receiver === receiver) this.#receiver = undefined;
    };
  }

  releaseFrame(bytes: Uint8Array): void {
    this.#options.transport.releaseFrame?.(bytes);
  }
}

function concatBytes(head: Uint8Array, tail: Uint8Array): Uint8Array {
  const frame = new Uint8Array(head.length + tail.length);
  frame.set(head);
  frame.set(tail, head.length);
  return frame;
}
