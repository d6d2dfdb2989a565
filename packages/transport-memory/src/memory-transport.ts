// Implements Transport in memory, with the same guarantees and steps as a network transport: it dials,
// identifies itself, links and retries. An application therefore sees link-down events, refused links and
// full queues just as it would between machines.

import {
  ActorError,
  formatAddress,
  type NodeAddress,
  type NodeId,
  type StartOptions,
  type StopOptions,
  type Timer,
  type Unsubscribe,
} from '@actor/core';
import {
  aboutPeer,
  findPeerMismatch,
  type Lane,
  LaneQueues,
  ListenerList,
  type NodeTraits,
  type PeerIdentity,
  type PluginChange,
  type Transport,
  type TransportContext,
  type TransportFeatures,
} from '@actor/core/plugin';
import type { MemoryEndpoint, MemoryFabric } from './fabric.ts';
import { MemoryLink } from './link.ts';
import { memoryOptions } from './options.ts';

/**
 * The state of an address that is being dialed: the failed attempts, the retry timer and the frames queued
 * until a link is up.
 */
class Route {
  readonly to: NodeAddress;
  readonly queues: LaneQueues;
  /** The number of consecutive failed dials. */
  failures = 0;
  isEnded = false;
  retryTimer: Timer | undefined;

  constructor(to: NodeAddress, queueMaxBytes: number) {
    this.to = to;
    this.queues = new LaneQueues(queueMaxBytes);
  }

  /** Stops dialing and drops the queued frames. The result of a dial in progress is ignored. */
  end(): void {
    this.isEnded = true;
    this.retryTimer?.cancel();
    this.queues.clear();
  }
}

type ReceiveListener = (from: PeerIdentity, frame: Uint8Array, lane: Lane) => void;
type LinkListener = (peer: PeerIdentity, up: boolean) => void;
type DialFailedListener = (to: NodeAddress, error: ActorError) => void;

export interface MemoryTransportOptions {
  readonly fabric: MemoryFabric;
  readonly frameMaxBytes: number;
  readonly queueMaxBytes: number;
}

/**
 * A transport that connects nodes within one process. Create it with `memory()`.
 *
 * @example
 * const cluster = new ClusterManager({ ...config, transport: memory({ fabric: memoryFabric() }) });
 */
export class MemoryTransport implements Transport {
  readonly kind = 'memory';
  readonly supports: TransportFeatures;
  readonly #queueMaxBytes: number;
  readonly #context: TransportContext;
  readonly #fabric: MemoryFabric;
  readonly #receivers = new ListenerList<ReceiveListener>(rethrow);
  readonly #linkListeners = new ListenerList<LinkListener>(rethrow);
  readonly #dialFailedListeners = new ListenerList<DialFailedListener>(rethrow);
  /** All links by node id. `#upLinks` holds the ones whose link-up has been reported. */
  readonly #links = new Map<NodeId, MemoryLink>();
  readonly #upLinks = new Map<NodeId, MemoryLink>();
  /**
   * The link for each address. An address without a link has an entry in `#routes` while it is being dialed.
   */
  readonly #linkByAddress = new Map<string, MemoryLink>();
  readonly #routes = new Map<string, Route>();
  #state: 'new' | 'running' | 'stopping' | 'stopped' = 'new';
  #endpoint: MemoryEndpoint | undefined;
  #onFlushProgress: (() => void) | undefined;
  #stopPromise: Promise<void> | undefined;

  /**
   * Creates a transport that is not yet bound.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the host uses another version of the plugin contract.
   */
  constructor(context: TransportContext, options: MemoryTransportOptions) {
    if (context.protocol !== 1) {
      throw new ActorError(
        'ACTOR_CONFIG_INVALID',
        'transport: this version of the memory transport requires version 1 of the plugin interface.',
      );
    }
    this.#context = context;
    this.#fabric = options.fabric;
    this.#queueMaxBytes = options.queueMaxBytes;
    this.supports = { frameMaxBytes: options.frameMaxBytes, dialFailures: true, authenticated: false };
  }

  /** Rejects any change, because no option of this transport can change at runtime. */
  prepareChange({ options }: PluginChange): () => void {
    memoryOptions.changed(memoryOptions.read({}), options);
    return () => {};
  }

  address(): NodeAddress {
    return this.#self.identity.address;
  }

  async start(options: StartOptions = {}): Promise<void> {
    options.signal?.throwIfAborted();
    if (this.#state === 'running') return;
    if (this.#state !== 'new')
      throw new ActorError('ACTOR_NODE_STOPPED', "A stopped transport can't be restarted. Create a new one.");
    this.#endpoint = this.#makeEndpoint(this.#fabric.claim(this.#context.listen));
    this.#fabric.bind(this.#endpoint);
    this.#state = 'running';
  }

  stop(options: StopOptions = {}): Promise<void> {
    this.#stopPromise ??= this.#stop(options.deadlineMs ?? 5000);
    return this.#stopPromise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  send(to: NodeAddress, frame: Uint8Array, lane: Lane): boolean {
    this.#checkFrameSize(frame);
    if (this.#state !== 'running') return false;
    const key = formatAddress(to);
    const link = this.#linkByAddress.get(key);
    if (link?.isOpen === true) return link.send(frame, lane);
    if (key === formatAddress(this.address())) return false;
    let route = this.#routes.get(key);
    if (route === undefined) {
      route = new Route(to, this.#queueMaxBytes);
      this.#routes.set(key, route);
      this.#dialSoon(route);
    }
    return route.queues.push(frame, lane);
  }

  broadcast(frame: Uint8Array, lane: Lane): void {
    this.#checkFrameSize(frame);
    if (this.#state === 'running') for (const link of this.#upLinks.values()) link.send(frame, lane);
  }

  receive(listener: ReceiveListener): Unsubscribe {
    return this.#receivers.add(listener);
  }

  onLink(listener: LinkListener): Unsubscribe {
    const unsubscribe = this.#linkListeners.add(listener);
    for (const link of this.#upLinks.values()) listener(link.peer, true);
    return unsubscribe;
  }

  onDialFailed(listener: DialFailedListener): Unsubscribe {
    return this.#dialFailedListeners.add(listener);
  }

  async isRefused(address: NodeAddress): Promise<boolean> {
    return this.#fabric.find(address) === undefined;
  }

  get #self(): MemoryEndpoint {
    if (this.#endpoint !== undefined) return this.#endpoint;
    throw new ActorError('ACTOR_NODE_NOT_STARTED', 'The transport has no address until it has started.');
  }

  // The endpoint exposes the operations that the fabric and the links need, without making them public.
  #makeEndpoint(address: NodeAddress): MemoryEndpoint {
    const { nodeId, incarnation, runtime, clusterName, cluster } = this.#context;
    return {
      clusterName,
      cluster,
      identity: { nodeId, incarnation, address },
      runtime,
      queueMaxBytes: this.#queueMaxBytes,
      refuses: (other) => this.#checkPeer(other),
      attach: (link) => this.#attachLink(link),
      vanish: () => this.#crash(),
      onUp: (link) => this.#onUp(link),
      onFrame: (link, frame, lane) => {
        this.#receivers.notify((listener) => listener(link.peer, frame, lane));
      },
      onDown: (link, wasUp) => this.#onDown(link, wasUp),
      onFlushed: () => {
        if (this.#onFlushProgress !== undefined) runtime.macrotask(this.#onFlushProgress);
      },
    };
  }

  #findOpenLink(peer: PeerIdentity): MemoryLink | undefined {
    const link = this.#links.get(peer.nodeId);
    return link?.isOpen === true && link.peer.incarnation === peer.incarnation ? link : undefined;
  }

  #checkPeer(other: MemoryEndpoint): ActorError | undefined {
    const { clusterName, identity } = other;
    const reason = this.#reasonToRefuse(other);
    if (reason === undefined) return undefined;
    const { nodeId, cluster } = this.#context;
    const claim = reason === 'foreign-cluster-id' && { claimMs: cluster?.onForeignNode?.(identity) };
    this.#context.logger.warn({ ...aboutPeer(identity), clusterName, reason }, 'link refused');
    return new ActorError(
      'ACTOR_PROTOCOL_MISMATCH',
      `Node "${this.#context.nodeId}" of cluster "${this.#context.clusterName}" refused the link: ${this.#describeRefusal(reason)}.`,
      { details: { reason, nodeId, clusterName: this.#context.clusterName, refusedBy: nodeId, ...claim } },
    );
  }

  #describeRefusal(reason: string): string {
    if (reason === 'foreign-cluster-id')
      return (
        'it belongs to a cluster that was bootstrapped separately. To form one cluster, start the ' +
        'nodes with joinAddresses or bootstrapExpect'
      );
    if (reason !== 'other-parts') return reason;
    return `it runs with ${this.#context.cluster?.parts}, and all nodes of its cluster must do the same`;
  }

  #reasonToRefuse(other: MemoryEndpoint): string | undefined {
    const mismatch = findPeerMismatch(traitsOf(this.#self), traitsOf(other));
    if (mismatch !== undefined) return mismatch;
    const peer = other.identity;
    const linked = this.#links.get(peer.nodeId);
    return linked !== undefined && linked.peer.incarnation > peer.incarnation ? 'old-incarnation' : undefined;
  }

  #attachLink(link: MemoryLink): void {
    // Close any previous link to this peer, and notify the listeners asynchronously. This method is called
    // from the dialing node's code. A synchronous notification would run this node's listeners there, instead
    // of on this node's own runtime.
    this.#links.get(link.peer.nodeId)?.closeAndNotifyOwners();
    this.#links.set(link.peer.nodeId, link);
    this.#routeOverLink(link, link.peer.address);
  }

  #onUp(link: MemoryLink): void {
    const { nodeId } = link.peer;
    // Close the previous link first, so that listeners see its link-down event before the new link-up event.
    this.#upLinks.get(nodeId)?.close();
    this.#upLinks.set(nodeId, link);
    this.#linkListeners.notify((listener) => listener(link.peer, true));
  }

  #onDown(link: MemoryLink, wasUp: boolean): void {
    this.#removeLink(link);
    if (this.#upLinks.get(link.peer.nodeId) === link) this.#upLinks.delete(link.peer.nodeId);
    if (wasUp) this.#linkListeners.notify((listener) => listener(link.peer, false));
    this.#onFlushProgress?.();
  }

  #crash(): void {
    this.#receivers.clear();
    this.#linkListeners.clear();
    this.#dialFailedListeners.clear();
    this.#close();
  }

  #checkFrameSize(frame: Uint8Array): void {
    const { frameMaxBytes } = this.supports;
    if (frame.byteLength <= frameMaxBytes) return;
    throw new ActorError(
      'ACTOR_FRAME_TOO_LARGE',
      `A frame of ${frame.byteLength} bytes exceeds frameMaxBytes (${frameMaxBytes}). Send smaller frames or raise the limit.`,
      { details: { bytes: frame.byteLength, frameMaxBytes } },
    );
  }

  #dialSoon(route: Route): void {
    this.#context.runtime.macrotask(() => this.#dial(route));
  }

  #dial(route: Route): void {
    if (route.isEnded) return;
    const target = this.#fabric.find(route.to);
    if (target === undefined) {
      this.#handleDialFailure(route, noRouteError(route.to));
      return;
    }
    const known = this.#findOpenLink(target.identity);
    if (known !== undefined) {
      this.#routeOverLink(known, route.to);
      return;
    }
    const refusal = target.refuses(this.#self) ?? this.#checkPeer(target);
    if (refusal !== undefined) {
      this.#handleDialFailure(route, refusal);
      return;
    }
    const [localEnd, remoteEnd] = MemoryLink.pair(this.#self, target);
    this.#attachLink(localEnd);
    target.attach(remoteEnd);
    this.#routeOverLink(localEnd, route.to);
  }

  #handleDialFailure(route: Route, error: ActorError): void {
    route.failures += 1;
    this.#dialFailedListeners.notify((listener) => listener(route.to, error));
    // A listener may have stopped the transport.
    if (route.isEnded) return;
    const { maxRetries, retryDelayMs } = this.#context.timing;
    if (!error.retryable || route.failures >= maxRetries) {
      this.#context.logger.warn(
        { to: formatAddress(route.to), err: error },
        'failed to connect to a peer; dropping its queued frames',
      );
      route.end();
      this.#routes.delete(formatAddress(route.to));
      return;
    }
    const delayMs = retryDelayMs * (0.5 + this.#context.runtime.random() / 2);
    route.retryTimer = this.#context.runtime.after(delayMs, () => this.#dial(route));
  }

  /** Routes frames for the address over the link, starting with the queued ones. */
  #routeOverLink(link: MemoryLink, address: NodeAddress): void {
    const key = formatAddress(address);
    this.#linkByAddress.set(key, link);
    const route = this.#routes.get(key);
    if (route === undefined) return;
    link.sendAll(route.queues);
    route.end();
    this.#routes.delete(key);
  }

  #removeLink(link: MemoryLink): void {
    if (this.#links.get(link.peer.nodeId) === link) this.#links.delete(link.peer.nodeId);
    for (const [key, used] of this.#linkByAddress) if (used === link) this.#linkByAddress.delete(key);
  }

  async #stop(deadlineMs: number): Promise<void> {
    if (this.#state === 'running') {
      this.#state = 'stopping';
      this.#fabric.retire(this.#self);
      await this.#flushLinks(deadlineMs);
    }
    this.#close();
  }

  #flushLinks(deadlineMs: number): Promise<void> {
    const isFlushed = (): boolean => [...this.#links.values()].every((link) => link.isFlushed);
    if (isFlushed()) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = this.#context.runtime.after(deadlineMs, resolve);
      this.#onFlushProgress = () => {
        if (!isFlushed()) return;
        timer.cancel();
        resolve();
      };
    });
  }

  #close(): void {
    if (this.#state === 'stopped') return;
    this.#state = 'stopped';
    if (this.#endpoint !== undefined) this.#fabric.unbind(this.#endpoint);
    for (const route of this.#routes.values()) route.end();
    this.#routes.clear();
    for (const link of [...this.#links.values()]) link.close();
    this.#onFlushProgress?.();
  }
}

/** A listener that throws is a bug, which must fail the test or simulation that uses this transport. */
function rethrow(error: unknown): never {
  throw error;
}

function traitsOf({ clusterName, cluster, identity }: MemoryEndpoint): NodeTraits {
  return { clusterName, clusterId: cluster?.id ?? '', parts: cluster?.parts ?? '', identity };
}

function noRouteError(to: NodeAddress): ActorError {
  return new ActorError('ACTOR_NO_ROUTE', `No transport is bound to ${formatAddress(to)} in this fabric.`, {
    details: { host: to.host, port: to.port },
  });
}
