// Wraps one transport on a fault network. Incoming frames and link events pass through a queue per peer,
// which keeps their order while delaying them. Frames across a partition are dropped, and the link goes down.

import { ActorError } from '../errors.ts';
import { formatAddress, type NodeAddress, type NodeId, type PeerIdentity } from '../runtime/node.ts';
import type { StartOptions, StopOptions, Unsubscribe } from '../runtime/startable.ts';
import type { Transport, TransportContext, TransportFeatures } from '../plugin/transport.ts';
import type { Lane } from '../plugin/lane.ts';
import { FaultLink, type LinkNetwork } from './fault-link.ts';

type Receiver = (from: PeerIdentity, frame: Uint8Array, lane: Lane) => void;
type LinkListener = (peer: PeerIdentity, up: boolean) => void;
type DialFailedListener = (to: NodeAddress, error: ActorError) => void;

/** The parts of the fault network that a transport uses. */
export interface TransportNetwork extends LinkNetwork {
  /** How long a dial across a partition takes to fail, in milliseconds. */
  readonly dialFailMs: number;
  nodeAt(address: NodeAddress): NodeId | undefined;
  /** Called once the transport has an address. */
  started(transport: FaultTransport): void;
  stopped(transport: FaultTransport): void;
}

export class FaultTransport implements Transport {
  readonly nodeId: NodeId;
  /**
   * The features of the wrapped transport, except that `headBytes` is 0 and `ownFrames` is false. This
   * wrapper can't support zero-copy sends or receives, because it retains frames and may deliver one twice.
   */
  readonly supports: TransportFeatures;
  readonly #innerTransport: Transport;
  readonly #context: TransportContext;
  readonly #network: TransportNetwork;
  readonly #links = new Map<NodeId, FaultLink>();
  readonly #receivers = new Set<Receiver>();
  readonly #linkListeners = new Set<LinkListener>();
  readonly #dialFailedListeners = new Set<DialFailedListener>();
  readonly #failingAddresses = new Set<string>();
  #isUp = false;

  constructor(inner: Transport, context: TransportContext, network: TransportNetwork) {
    this.nodeId = context.nodeId;
    this.supports = { ...inner.supports, headBytes: 0, ownFrames: false };
    this.#innerTransport = inner;
    this.#context = context;
    this.#network = network;
    inner.receive((from, frame, lane) => this.#getOrCreateLink(from.nodeId).handleFrame(from, frame, lane));
    inner.onLink((peer, up) => this.#getOrCreateLink(peer.nodeId).handleLinkEvent(peer, up));
    inner.onDialFailed?.((to, error) => this.#notifyDialFailed(to, error));
  }

  get kind(): string {
    return this.#innerTransport.kind;
  }

  address(): NodeAddress {
    return this.#innerTransport.address();
  }

  async start(options?: StartOptions): Promise<void> {
    await this.#innerTransport.start(options);
    this.#isUp = true;
    this.#network.started(this);
  }

  async stop(options?: StopOptions): Promise<void> {
    this.#isUp = false;
    await this.#innerTransport.stop(options);
    for (const link of this.#links.values()) link.flush();
    this.#network.stopped(this);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  send(to: NodeAddress, frame: Uint8Array, lane: Lane): boolean {
    const peer = this.#network.nodeAt(to);
    const isTooLarge = frame.length > this.#innerTransport.supports.frameMaxBytes;
    const isLinked = peer !== undefined && this.#links.get(peer)?.peer !== undefined;
    // A frame sent over a link that is cut but still up is dropped at the receiving end.
    if (!this.#isUp || isTooLarge || peer === undefined || isLinked || !this.#isCutFrom(peer)) {
      return this.#innerTransport.send(to, frame, lane);
    }
    // Like a real transport, accept the frame and report the failed dial later. The frame is never delivered.
    this.#failDial(to);
    return true;
  }

  broadcast(frame: Uint8Array, lane: Lane): void {
    this.#innerTransport.broadcast(frame, lane);
  }

  receive(listener: Receiver): Unsubscribe {
    return subscribe(this.#receivers, listener);
  }

  onLink(listener: LinkListener): Unsubscribe {
    for (const link of this.#links.values()) if (link.peer !== undefined) listener(link.peer, true);
    return subscribe(this.#linkListeners, listener);
  }

  onDialFailed(listener: DialFailedListener): Unsubscribe {
    return subscribe(this.#dialFailedListeners, listener);
  }

  async isRefused(address: NodeAddress): Promise<boolean> {
    const peer = this.#network.nodeAt(address);
    if (peer !== undefined && this.#isCutFrom(peer)) return false;
    return (await this.#innerTransport.isRefused?.(address)) === true;
  }

  /** @internal */
  reset(peer: NodeId): void {
    this.#links.get(peer)?.reset();
  }

  /** @internal */
  handlePartitionChange(): void {
    for (const link of [...this.#links.values()]) link.handlePartitionChange();
  }

  /** @internal */
  clog(forMs: number): void {
    this.#network.model.clog({ to: this.nodeId }, this.#context.runtime.monotonicMs() + forMs);
  }

  #isCutFrom(peer: NodeId): boolean {
    const { model } = this.#network;
    return model.isCut(this.nodeId, peer) || model.isCut(peer, this.nodeId);
  }

  #getOrCreateLink(peer: NodeId): FaultLink {
    let link = this.#links.get(peer);
    if (link === undefined) {
      link = new FaultLink({
        self: this.nodeId,
        peer,
        network: this.#network,
        runtime: this.#context.runtime,
        onFrame: (from, frame, lane) => {
          for (const receiver of [...this.#receivers]) receiver(from, frame, lane);
        },
        onLink: (identity, up) => {
          for (const listener of [...this.#linkListeners]) listener(identity, up);
        },
      });
      this.#links.set(peer, link);
    }
    return link;
  }

  #failDial(to: NodeAddress): void {
    const address = formatAddress(to);
    if (this.#failingAddresses.has(address)) return;
    this.#failingAddresses.add(address);
    this.#context.runtime.after(this.#network.dialFailMs, () => {
      this.#failingAddresses.delete(address);
      const why = `Failed to connect to ${address}: the network is partitioned.`;
      if (this.#isUp)
        this.#notifyDialFailed(to, new ActorError('ACTOR_NO_ROUTE', why, { details: { address } }));
    });
  }

  #notifyDialFailed(to: NodeAddress, error: ActorError): void {
    for (const listener of [...this.#dialFailedListeners]) listener(to, error);
  }
}

// Adds the listener to the set, and returns a function that removes it. The listener is wrapped, so that
// subscribing the same function twice creates two subscriptions.
function subscribe<A extends unknown[]>(
  listeners: Set<(...args: A) => void>,
  listener: (...args: A) => void,
): Unsubscribe {
  const subscribed = (...args: A): void => listener(...args);
  listeners.add(subscribed);
  return () => void listeners.delete(subscribed);
}
