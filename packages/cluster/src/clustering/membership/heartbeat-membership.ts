// Implements `Membership` with full-mesh heartbeats, by connecting the pure protocol to a channel, the clock
// and the address book. It suits up to a few dozen nodes: every node sends to every other, so each node's
// load grows with the cluster.

import {
  ActorError,
  type CapacityUsage,
  FeedSource,
  type Feed,
  type FeedOptions,
  type Member,
  type MembershipEvent,
  type Metadata,
  type NodeAddress,
  parseAddress,
  type Timer,
  type Unsubscribe,
} from '@actor/core';
import {
  type Membership,
  type MembershipContext,
  type PeerIdentity,
  type PluginChange,
} from '@actor/core/plugin';
import { checkMetadata, Joining, LostMembers, membershipCapacity } from '@actor/core/membership';
import { HeartbeatProtocol, type HeartbeatEffect } from './heartbeat-protocol.ts';
import {
  checkHeartbeatOptions,
  type HeartbeatOptions,
  heartbeatOptions,
  type HeartbeatTiming,
  heartbeatTiming,
} from './heartbeat-options.ts';
import type { SendEffect } from './membership-sender.ts';
import type { MembershipMessage } from './messages.ts';
import { Handshakes } from '../remoting/handshakes.ts';
import { NodeChannel } from '../remoting/node-channel.ts';
import { CachingCodec } from './caching-codec.ts';

/** How long `leave` waits for the other members to acknowledge. */
const leaveTimeoutMs = 1_000;

/**
 * Creates the heartbeat membership plugin. A `ClusterManager` uses it by default, so you only need to call
 * it to run the membership on a `pluginHost` of your own.
 *
 * @example
 * const createMembership = heartbeats({ stallTimeoutMs: 10_000 });
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, listing every invalid option.
 */
export function heartbeats(
  options: HeartbeatOptions = {},
): (context: MembershipContext) => HeartbeatMembership {
  const resolved = checkHeartbeatOptions(options);
  return (context) => new HeartbeatMembership(heartbeatTiming(resolved, context.timing), context, resolved);
}

/** The cluster size from which gossip is much cheaper than heartbeats. Reaching it logs a warning. */
const largeClusterSize = 30;

/**
 * A membership in which every node sends heartbeats to every other. Create it with {@link heartbeats}.
 *
 * @example
 * const members = cluster.plugin(HeartbeatMembership).members();
 */
export class HeartbeatMembership implements Membership {
  #timing: HeartbeatTiming;
  /** The options from which `#timing` was derived. */
  #options: HeartbeatOptions;
  readonly #context: MembershipContext;
  readonly #channel: NodeChannel<MembershipMessage>;
  readonly #protocol: HeartbeatProtocol;
  readonly #codec: CachingCodec;
  readonly #events = new FeedSource<MembershipEvent>();
  readonly #joining: Joining;
  readonly #lostMembers: LostMembers;
  readonly #leaveCallbacks = new Set<() => void>();
  #subscriptions: readonly Unsubscribe[] = [];
  /** The unsent messages that announce this node's latest metadata. */
  #pendingBroadcast: readonly HeartbeatEffect[] | undefined;
  #tickTimer: Timer | undefined;
  #lastInvalidSender: string | undefined;
  #hasWarnedOfSize = false;
  /** The reason why the membership has stopped, or undefined while it is running. */
  #stopReason: ActorError | undefined;

  /** Applications create the membership with {@link heartbeats}. */
  constructor(timing: HeartbeatTiming, context: MembershipContext, options: HeartbeatOptions = {}) {
    this.#timing = timing;
    this.#options = options;
    this.#codec = new CachingCodec(timing);
    this.#context = context;
    // The context of a cluster node has `handshakes`. Any other plugin host has no sessions, and so gets no handshake.
    this.#channel = new NodeChannel({ handshakes: new Handshakes(), ...context }, this.#codec);
    const { nodeId, incarnation, address, metadata } = context;
    checkMetadata(metadata, timing.metadataMaxBytes);
    const self: Member = { nodeId, incarnation, version: 0, address, status: 'alive', metadata };
    this.#protocol = new HeartbeatProtocol(self, timing, context.runtime.monotonicMs());
    const request = (peer: PeerIdentity): void =>
      this.#runEffects(this.#protocol.requestJoin(this.#nowMs(), peer));
    this.#joining = new Joining(context, request);
    this.#lostMembers = new LostMembers({
      context,
      lost: () => this.#protocol.members.lostAddresses(),
      found: request,
    });
  }

  start(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    if (options.signal?.aborted === true) return Promise.reject(options.signal.reason);
    if (this.#stopReason !== undefined) return Promise.reject(this.#stopReason);
    if (this.#isStarted) return Promise.resolve();
    this.#subscriptions = [
      this.#channel.receive(
        (from, message) => this.#runEffects(this.#protocol.receive(this.#nowMs(), from, message)),
        (from, error) => this.#reportInvalidMessage(from, error),
      ),
      this.#channel.onLink((peer, up) => {
        this.#protocol.recordLinkChange(peer, up);
        if (up) this.#lostMembers.met(peer);
      }),
    ];
    this.#context.metrics.gauge('actor_members_count').set(this.members().length);
    this.#tick();
    this.#lostMembers.begin();
    return Promise.resolve();
  }

  stop(): Promise<void> {
    this.#shutDown(new ActorError('ACTOR_NODE_STOPPED', 'The membership plugin has been stopped.'));
    this.#events.close();
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  prepareChange(change: PluginChange): () => void {
    const options = heartbeatOptions.changed(heartbeatOptions.read(this.#options), change.options);
    const timing = heartbeatTiming(options, change.timing);
    return () => {
      const hasIntervalChanged = timing.intervalMs !== this.#timing.intervalMs;
      this.#options = options;
      this.#timing = timing;
      this.#protocol.updateSettings(timing, this.#nowMs());
      if (!hasIntervalChanged || !this.#isStarted || this.#stopReason !== undefined) return;
      this.#tickTimer?.cancel();
      this.#tick();
    };
  }

  self(): Member {
    return this.#protocol.members.self;
  }

  members(): readonly Member[] {
    return this.#protocol.members.liveMembers();
  }

  capacity(): readonly CapacityUsage[] {
    return membershipCapacity(this.self(), this.members().length, this.#timing);
  }

  watch(options: FeedOptions = {}): Feed<MembershipEvent> {
    return this.#events.open(options);
  }

  async join(
    addresses: string | NodeAddress | readonly (string | NodeAddress)[],
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<void> {
    if (!this.#isStarted) {
      throw new ActorError(
        'ACTOR_NODE_NOT_STARTED',
        'The membership has not been started. Call start() before join().',
      );
    }
    const seeds = [addresses].flat().map((address) => parseAddress(address));
    await this.#joining.join(seeds, options.signal);
  }

  leave(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#context.runtime.after(leaveTimeoutMs, () => done());
      const done = (): void => {
        timer.cancel();
        this.#leaveCallbacks.delete(done);
        resolve();
      };
      this.#leaveCallbacks.add(done);
      this.#runEffects(this.#protocol.leave());
      // A membership that has stopped or never started has no acknowledgements to wait for.
      if (this.#stopReason !== undefined || !this.#isStarted) done();
    });
  }

  setMetadata(metadata: Metadata): void {
    checkMetadata(metadata, this.#timing.metadataMaxBytes);
    // Registering entity types can change the metadata hundreds of times in one tick, so only the last
    // version is broadcast.
    if (this.#pendingBroadcast === undefined) this.#context.runtime.microtask(() => this.#flushBroadcast());
    this.#pendingBroadcast = this.#protocol.setMetadata(this.#nowMs(), Object.freeze({ ...metadata }));
  }

  #flushBroadcast(): void {
    const effects = this.#pendingBroadcast ?? [];
    this.#pendingBroadcast = undefined;
    if (this.#stopReason === undefined) this.#runEffects(effects);
  }

  #tick(): void {
    const { runtime } = this.#context;
    this.#tickTimer = runtime.after(this.#protocol.tickMs, () => this.#tick());
    this.#runEffects(this.#protocol.tick(this.#nowMs()));
    // After a stall, timers fire before pending I/O. Process the messages that arrived in the meantime before
    // suspecting any peer.
    runtime.macrotask(() => {
      if (this.#stopReason === undefined) this.#runEffects(this.#protocol.detectFailures(this.#nowMs()));
    });
  }

  #reportInvalidMessage({ nodeId, incarnation }: PeerIdentity, error: unknown): void {
    this.#context.metrics.counter('actor_membership_bad_messages_total').add();
    const sender = `${nodeId}/${incarnation}`;
    // Warn only once for consecutive bad messages from one peer, so that they can't flood the log.
    if (this.#lastInvalidSender !== sender)
      this.#context.logger.warn({ err: error, peer: nodeId }, 'rejected an invalid membership message');
    this.#lastInvalidSender = sender;
  }

  #runEffects(effects: readonly HeartbeatEffect[]): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case 'send':
          this.#send(effect);
          break;
        case 'event':
          this.#publishEvent(effect.event);
          break;
        case 'admitted':
          this.#joining.admitted(effect.by);
          break;
        case 'departed':
          for (const done of [...this.#leaveCallbacks]) done();
          break;
      }
    }
  }

  #send({ to, message, address }: SendEffect): void {
    try {
      // If the channel drops the heartbeat, there is no need to retry: the next heartbeat replaces it.
      this.#channel.send(to, message, address);
    } catch (error) {
      this.#context.logger.error(
        { err: error, peer: to },
        'the member table is too large to send in one frame',
      );
    }
  }

  #publishEvent(event: MembershipEvent): void {
    const { addresses, metrics } = this.#context;
    if (event.kind === 'member-up') addresses.learn(event.member.nodeId, event.member.address);
    if (event.kind === 'member-dead' || event.kind === 'member-left') {
      addresses.forget(event.member.nodeId);
      this.#codec.forgetPeer(event.member.nodeId);
    }
    if (event.kind === 'declared-dead') {
      this.#shutDown(new ActorError('ACTOR_NODE_STOPPED', 'The other nodes have declared this node dead.'));
    }
    const { length } = this.members();
    metrics.gauge('actor_members_count').set(length);
    if (length >= largeClusterSize) this.#warnOfLargeCluster(length);
    metrics.counter('actor_membership_events_total').add(1, { kind: event.kind });
    this.#events.publish(event);
  }

  #warnOfLargeCluster(members: number): void {
    if (this.#hasWarnedOfSize) return;
    this.#hasWarnedOfSize = true;
    const reason =
      'the cluster is large for full-mesh heartbeats, whose cost grows with every member; set `gossip: gossip()` on all nodes';
    this.#context.logger.warn({ members }, reason);
  }

  #shutDown(reason: ActorError): void {
    this.#stopReason ??= reason;
    this.#joining.close(reason);
    for (const unsubscribe of this.#subscriptions) unsubscribe();
    this.#tickTimer?.cancel();
    this.#lostMembers.end();
    for (const done of [...this.#leaveCallbacks]) done();
  }

  get #isStarted(): boolean {
    return this.#subscriptions.length > 0;
  }

  #nowMs(): number {
    return this.#context.runtime.monotonicMs();
  }
}
