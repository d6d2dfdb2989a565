// The gossip plugin, which provides membership, leaderless consensus and replicated state. The protocol is in
// `core/`, and gossip-driver.ts runs it.
import {
  ActorError,
  type CapacityUsage,
  type Consensus,
  type ConsensusEvent,
  type ConsensusNode,
  type ConsensusStatus,
  type Feed,
  type FeedOptions,
  FeedSource,
  formatAddress,
  type Member,
  type MembershipEvent,
  type Metadata,
  type NodeAddress,
  parseAddress,
  type NodeId,
  type ProposeOptions,
  type ReadOptions,
  type Receipt,
  type StartOptions,
  type StopOptions,
} from '@actor/core';
import {
  assertPrivateSecrets,
  escapeSurrogates,
  type Membership,
  type MembershipContext,
  type PeerIdentity,
  type PluginChange,
  type PluginContext,
  pluginStopOptions,
  proposeOptions,
  readOptions,
  startOptions,
} from '@actor/core/plugin';
import { checkMetadata, Joining, LostMembers, membershipCapacity } from '@actor/core/membership';
import type { ORSet } from './crdt/or-set.ts';
import type { PNCounter } from './crdt/pn-counter.ts';
import type { SharedMap } from './crdt/shared-map.ts';
import { encodeValue, type JsonValue } from './crdt/shared-state.ts';
import { type GossipEvent, SharedStates } from './crdt/shared-states.ts';
import { GossipDriver } from './gossip-driver.ts';
import { nameMaxBytes } from './driver/wire.ts';
import {
  applyOptionChange,
  resolveOptions,
  type ResolvedOptions,
  type GossipOptions,
  gossipOptions,
} from './options.ts';
import { readRegister, writeRegister } from './registers.ts';

/** How long `leave` waits for the departure to be broadcast. */
const leaveTimeoutMs = 5_000;

/**
 * Creates a SWIM membership plugin with replicated maps, counters and sets. The load on each node doesn't
 * grow with the size of the cluster.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID listing every invalid option.
 *
 * @example
 * const host = pluginHost({ nodeId: 'a', clusterName: 'shop', transport: tcp({ secret }) });
 * await host.start();
 * const node = gossip()(host.context);
 * await node.start();
 * await node.join([parseAddress('10.0.0.2:8081')]);
 * node.map('prices').set('pen', 3);
 */
export function gossip(
  options: GossipOptions = {},
): ((context: GossipContext) => GossipConsensus) & Pick<GossipGuarantees, 'order'> {
  const validated = gossipOptions.read(options);
  // When a partitioned node is declared dead, its next incarnation inherits the shared state.
  const inheritedStates = new Map<NodeId, SharedStates>();
  const make = (context: GossipContext): GossipConsensus => {
    const { nodeId, runtime } = context;
    const all = resolveOptions(validated, context.timing);
    assertPrivateSecrets(context.listen.host, all.keyring?.secrets ?? [], 'gossip.udp');
    const shared = inheritedStates.get(nodeId) ?? new SharedStates({ ...all, nodeId, runtime, nameMaxBytes });
    inheritedStates.delete(nodeId);
    const membershipContext = { address: context.addresses.own(), metadata: {}, ...context };
    return new GossipConsensus(membershipContext, all, shared, () => inheritedStates.set(nodeId, shared));
  };
  return Object.assign(make, { order: 'none' as const });
}

/**
 * The context that gossip needs. Any plugin host's context is enough; a cluster also supplies an address and
 * metadata.
 */
export type GossipContext = PluginContext & Partial<Pick<MembershipContext, 'address' | 'metadata'>>;

/** The consistency guarantees of gossip, for code that selects a consensus plugin by its guarantees. */
export interface GossipGuarantees {
  readonly order: 'none';
  readonly reads: readonly ['stale'];
  readonly leader: 'none';
  readonly membership: 'observed';
}

/**
 * A running gossip plugin, which gives access to the members, the replicated data and events.
 *
 * @example
 * const node = cluster.plugin(GossipConsensus);
 * node.map<number>('prices').set('pen', 3);
 */
export class GossipConsensus implements Membership, Consensus<GossipGuarantees> {
  readonly guarantees: GossipGuarantees = {
    order: 'none',
    reads: ['stale'],
    leader: 'none',
    membership: 'observed',
  };

  readonly #context: MembershipContext;
  #options: ResolvedOptions;
  readonly #driver: GossipDriver;
  readonly #sharedStates: SharedStates;
  readonly #handOverSharedState: () => void;
  readonly #events = new FeedSource<MembershipEvent>();
  readonly #consensusEvents = new FeedSource<ConsensusEvent>();
  readonly #joining: Joining;
  readonly #lostMembers: LostMembers;
  readonly #pendingLeaves = new Set<() => void>();
  /** The seed addresses that were passed to `join`. */
  #seeds: readonly NodeAddress[] = [];
  /**
   * True if this node will rejoin the cluster as a new incarnation, which takes over the shared maps,
   * counters and sets.
   */
  #willRejoinAsNewIncarnation = false;
  /** The reason why the plugin has stopped, or undefined while it runs. */
  #stopReason: ActorError | undefined;

  /** @internal Use `gossip` to create an instance. */
  constructor(
    context: MembershipContext,
    options: ResolvedOptions,
    shared: SharedStates,
    handOverState: () => void,
  ) {
    checkMetadata(context.metadata, options.metadataMaxBytes);
    this.#context = context;
    this.#options = options;
    this.#sharedStates = shared;
    this.#handOverSharedState = handOverState;
    this.#driver = new GossipDriver({
      context,
      options,
      shared,
      onMembershipEvent: (event) => this.#publishMembershipEvent(event),
      onJoinAccepted: (by) => this.#joining.admitted(by),
      onLeft: () => this.#resolvePendingLeaveCalls(),
    });
    const greet = (peer: PeerIdentity): void =>
      this.#driver.step((gossip, nowMs) => gossip.greet(nowMs, peer));
    this.#joining = new Joining(context, greet);
    const lost = (): readonly NodeAddress[] => this.#lostAddresses();
    this.#lostMembers = new LostMembers({
      context,
      lost,
      found: greet,
      outlived: (by) => this.#stopAfterNodeIdTakeover(by),
    });
  }

  /**
   * Starts the protocol.
   * @throws {@link ActorError} ACTOR_BIND_FAILED if `udp` is set and the UDP port is in use.
   */
  async start(options: StartOptions = {}): Promise<void> {
    startOptions.read(options).signal?.throwIfAborted();
    if (this.#stopReason !== undefined) throw this.#stopReason;
    const isFirst = await this.#driver.start();
    // The plugin may have been stopped while the driver was starting.
    if (!isFirst || this.#stopReason !== undefined) return;
    this.#context.metrics.gauge('actor_members_count').set(this.#driver.protocol.members.liveCount);
    this.#lostMembers.begin();
  }

  capacity(): readonly CapacityUsage[] {
    const { entriesMax, metadataMaxBytes, settings } = this.#options;
    const { self, members } = this.#driver.protocol;
    return [
      ...membershipCapacity(self, members.liveCount, { membersMax: settings.membersMax, metadataMaxBytes }),
      { limit: 'gossip.entriesMax', used: this.#sharedStates.entries.count, max: entriesMax },
    ];
  }

  async stop(options?: StopOptions): Promise<void> {
    if (this.#stopReason === undefined) pluginStopOptions.check(options);
    this.#shutDown(new ActorError('ACTOR_NODE_STOPPED', 'The membership plugin has been stopped.'));
    this.#events.close();
    this.#consensusEvents.publish({ kind: 'status-changed', status: 'stopped' });
    this.#consensusEvents.close();
    if (!this.#willRejoinAsNewIncarnation) this.#sharedStates.close();
    await this.#driver.closeLinks();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  prepareChange(change: PluginChange): () => void {
    const next = applyOptionChange(this.#options, change);
    assertPrivateSecrets(this.#context.listen.host, next.keyring?.secrets ?? [], 'gossip.udp');
    return () => {
      this.#options = next;
      this.#driver.applyOptions(next);
    };
  }

  self(): Member {
    return this.#driver.protocol.self;
  }

  members(): readonly Member[] {
    return this.#driver.protocol.members.list();
  }

  watch(options: FeedOptions = {}): Feed<MembershipEvent> {
    return this.#events.open(options);
  }

  async join(
    addresses: string | NodeAddress | readonly (string | NodeAddress)[],
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<void> {
    const seeds = [addresses].flat().map((address) => parseAddress(address));
    const { signal } = startOptions.read(options);
    this.#assertRunning(signal);
    const latest = new Map([...this.#seeds, ...seeds].map((seed) => [formatAddress(seed), seed]));
    this.#seeds = [...latest.values()].slice(-seedsMax);
    await this.#joining.join(seeds, signal);
  }

  /**
   * Writes a last-writer-wins register. The value is visible locally right away and reaches other nodes
   * eventually.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if `key` is missing, or the key or value is too large.
   */
  async propose(value: Uint8Array, options?: ProposeOptions): Promise<Receipt> {
    const validated = proposeOptions.read(options);
    this.#assertRunning(validated.signal);
    return writeRegister(this.#sharedStates, value, validated);
  }

  /**
   * Reads the register whose UTF-8 key is `query`. Returns an empty array if the register doesn't exist.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID for any read level other than `stale`.
   */
  async read(options?: ReadOptions): Promise<Uint8Array> {
    const validated = readOptions.read(options);
    this.#assertRunning(validated.signal);
    return readRegister(this.#sharedStates, validated);
  }

  status(): ConsensusStatus {
    return this.#stopReason === undefined ? 'follower' : 'stopped';
  }

  /** Returns undefined, because gossip has no leader. */
  leader(): undefined {
    return undefined;
  }

  /** Returns the members. None is a voter, because every node writes without coordination. */
  nodes(): readonly ConsensusNode[] {
    return this.members().map(({ nodeId, address }) => ({ nodeId, address, isVoter: false }));
  }

  events(options: FeedOptions = {}): Feed<ConsensusEvent> {
    return this.#consensusEvents.open(options);
  }

  /**
   * Joins the node at an address.
   * @throws {@link ActorError} ACTOR_NO_ROUTE if no node replies there; ACTOR_CONFIG_INVALID if the node
   * there has a different id.
   */
  async addNode(nodeId: NodeId, address: string | NodeAddress): Promise<void> {
    await this.join([address]);
    const found = this.#context.addresses.nodeAt(parseAddress(address));
    if (found === nodeId) return;
    const reason = `Expected the node ${nodeId} at the given address, but found ${String(found)}. Check the node id and the address.`;
    throw new ActorError('ACTOR_CONFIG_INVALID', reason, { details: { path: 'nodeId', value: nodeId } });
  }

  /** Removes a member from the cluster. Stop its process first, or it will rejoin with a new incarnation. */
  removeNode(nodeId: NodeId): Promise<void> {
    this.#driver.step((gossip, nowMs) => gossip.remove(nowMs, nodeId));
    return Promise.resolve();
  }

  leave(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#context.runtime.after(leaveTimeoutMs, () => done());
      const done = (): void => {
        timer.cancel();
        this.#pendingLeaves.delete(done);
        resolve();
      };
      this.#pendingLeaves.add(done);
      this.#driver.step((gossip, nowMs) => gossip.leave(nowMs));
      // A node that has stopped or never started has no departure to broadcast.
      if (this.#stopReason !== undefined || !this.#driver.isStarted) done();
    });
  }

  setMetadata(metadata: Metadata): void {
    checkMetadata(metadata, this.#options.metadataMaxBytes);
    this.#driver.step((gossip, nowMs) => gossip.setMetadata(nowMs, Object.freeze({ ...metadata })));
  }

  /**
   * Returns the replicated map with the given name, creating it if necessary.
   * @throws {@link ActorError} ACTOR_NAME_TAKEN if a counter or set has that name; ACTOR_CONFIG_INVALID if
   * the name is empty or too long.
   * @example
   * node.map<number>('prices').set('pen', 3);
   */
  map<V extends JsonValue>(name: string): SharedMap<V> {
    return this.#sharedStates.map(name);
  }

  /**
   * Returns the replicated counter with the given name, creating it if necessary.
   * @throws {@link ActorError} ACTOR_NAME_TAKEN if a map or set has that name; ACTOR_CONFIG_INVALID if the
   * name is empty or too long.
   * @example
   * node.counter('visits').add(1);
   */
  counter(name: string): PNCounter {
    return this.#sharedStates.counter(name);
  }

  /**
   * Returns the replicated set with the given name, creating it if necessary.
   * @throws {@link ActorError} ACTOR_NAME_TAKEN if a map or counter has that name; ACTOR_CONFIG_INVALID if
   * the name is empty or too long.
   * @example
   * node.set<string>('tags').add('red');
   */
  set<T extends string | number | boolean>(name: string): ORSet<T> {
    return this.#sharedStates.set(name);
  }

  /**
   * Broadcasts an event that every member, including this node, delivers once. Members that join later or are
   * considered dead at the time don't receive it.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the name or payload is too large for a datagram;
   * ACTOR_SEND_QUEUE_FULL if too many of this node's events are in flight; ACTOR_NODE_STOPPED if this
   * incarnation has stopped.
   * @example
   * node.emit('deploy', { version: 2 });
   */
  emit(name: string, payload: JsonValue): void {
    if (this.#stopReason !== undefined) throw this.#stopReason;
    const bytes = encodeValue(payload);
    const wireName = escapeSurrogates(name);
    const nameBytes = new TextEncoder().encode(wireName).length;
    const eventMaxBytes = this.#options.settings.packetMaxBytes / 2;
    if (nameBytes > nameMaxBytes) {
      const reason = `An event name must be at most ${nameMaxBytes} bytes long, not ${nameBytes}.`;
      throw new ActorError('ACTOR_CONFIG_INVALID', reason, { details: { path: 'name' } });
    }
    if (bytes.length + nameBytes > eventMaxBytes) {
      const reason = `An event must be at most ${eventMaxBytes} bytes long, not ${bytes.length + nameBytes}. Put larger data in a shared map.`;
      throw new ActorError('ACTOR_CONFIG_INVALID', reason, { details: { path: 'payload', name } });
    }
    this.#driver.step((gossip, nowMs) => {
      if (gossip.emit(nowMs, wireName, bytes)) return;
      const reason =
        'Too many events from this node are still in flight. Emit more slowly, or use a shared map.';
      throw new ActorError('ACTOR_SEND_QUEUE_FULL', reason, { details: { name } });
    });
  }

  /**
   * Returns a feed of future events with the given name, in causal order: each event follows those that its
   * sender had sent or received.
   * @example
   * for await (const { payload, by } of node.listen('deploy')) console.log(by, payload);
   */
  listen(name: string, options: FeedOptions = {}): Feed<GossipEvent> {
    return this.#sharedStates.listen(name, options);
  }

  #assertRunning(signal: AbortSignal | undefined): void {
    signal?.throwIfAborted();
    if (this.#stopReason !== undefined) throw this.#stopReason;
    if (!this.#driver.isStarted)
      throw new ActorError('ACTOR_NODE_NOT_STARTED', 'Gossip has not been started.');
  }

  #publishMembershipEvent(event: MembershipEvent): void {
    const { addresses, metrics } = this.#context;
    if (event.kind === 'member-up') addresses.learn(event.member.nodeId, event.member.address);
    if (event.kind === 'member-dead' || event.kind === 'member-left') addresses.forget(event.member.nodeId);
    if (event.kind === 'declared-dead') {
      this.#willRejoinAsNewIncarnation = event.successor === undefined;
      this.#sharedStates.detach(this.#driver.isReplicaStale(event.by));
      if (this.#willRejoinAsNewIncarnation) this.#handOverSharedState();
      this.#shutDown(new ActorError('ACTOR_NODE_STOPPED', 'The other nodes declared this node dead.'));
    }
    metrics.gauge('actor_members_count').set(this.#driver.protocol.members.liveCount);
    metrics.counter('actor_membership_events_total').add(1, { kind: event.kind });
    this.#events.publish(event);
    if (this.#consensusEvents.readers === 0) return;
    if (event.kind === 'member-up' || event.kind === 'member-dead' || event.kind === 'member-left') {
      this.#consensusEvents.publish({ kind: 'nodes-changed', nodes: this.nodes() });
    }
  }

  /**
   * Stops this node because another process has taken over its node id and its connections to the members.
   */
  #stopAfterNodeIdTakeover(by: NodeId): void {
    const { members, self } = this.#driver.protocol;
    if (this.#stopReason !== undefined || members.find(by) === undefined) return;
    const { incarnation } = self;
    this.#publishMembershipEvent({ kind: 'declared-dead', by, incarnation, successor: 'somewhere' });
  }

  #shutDown(reason: ActorError): void {
    this.#stopReason ??= reason;
    this.#driver.stopProtocol();
    this.#joining.close(reason);
    this.#lostMembers.end();
    this.#resolvePendingLeaveCalls();
  }

  /** Resolves all pending `leave` calls. */
  #resolvePendingLeaveCalls(): void {
    for (const done of [...this.#pendingLeaves]) done();
  }

  /** Returns the addresses of seeds and dead members at which no live member is known. */
  #lostAddresses(): readonly NodeAddress[] {
    const { members } = this.#driver.protocol;
    const live = new Set(members.list().map(({ address }) => formatAddress(address)));
    const dead = members
      .ended(deadAddressesMax)
      .filter(({ status, address }) => status === 'dead' && address.port > 0);
    const candidates = new Map(
      [...dead.map(({ address }) => address), ...this.#seeds].map((each) => [formatAddress(each), each]),
    );
    return [...candidates].flatMap(([key, address]) => (live.has(key) ? [] : [address]));
  }
}

/**
 * The maximum number of recently dead members whose addresses are redialled periodically. Seeds have a
 * separate limit, so that dead members can't displace them.
 */
const deadAddressesMax = 24;
const seedsMax = 8;
