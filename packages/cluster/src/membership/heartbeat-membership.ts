// Full-mesh heartbeats as a `Membership`: joins the pure protocol to a channel, the clock and the address book.
// For up to some dozens of nodes; each node sends to each other one, so the load of a node grows with their number.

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
  type NodeId,
  type Timer,
  type Unsubscribe,
} from '@actor/core';
import {
  type Channel,
  type Membership,
  type MembershipContext,
  type PeerIdentity,
  type PluginChange,
} from '@actor/core/plugin';
import { checkMetadata, Joining, LostMembers, membershipCapacity } from '@actor/core/membership';
import { Heartbeat, type HeartbeatEffect } from './heartbeat.ts';
import {
  checkHeartbeatOptions,
  type HeartbeatOptions,
  heartbeatOptions,
  type HeartbeatTiming,
  heartbeatTiming,
} from './heartbeat-options.ts';
import type { MembershipMessage } from './messages.ts';
import { Repetition } from './repetition.ts';

/**
 * The membership that a cluster has when its config names no other.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault of the options.
 */
export function heartbeats(
  options: HeartbeatOptions = {},
): (context: MembershipContext) => HeartbeatMembership {
  const settled = checkHeartbeatOptions(options);
  return (context) =>
    new HeartbeatMembership(heartbeatTiming(settled, context.timing.heartbeatIntervalMs), context, settled);
}

/** From so many members on, gossip costs a fraction of what heartbeats do. */
const manyMembers = 30;

export class HeartbeatMembership implements Membership {
  #timing: HeartbeatTiming;
  /** What the timing is made of. */
  #options: HeartbeatOptions;
  readonly #context: MembershipContext;
  readonly #channel: Channel;
  readonly #protocol: Heartbeat;
  readonly #repetition: Repetition;
  readonly #events = new FeedSource<MembershipEvent>();
  readonly #joining: Joining;
  readonly #lost: LostMembers;
  readonly #departures = new Set<() => void>();
  #subscriptions: readonly Unsubscribe[] = [];
  /** The messages that tell the latest metadata, until they are sent. */
  #news: readonly HeartbeatEffect[] | undefined;
  #tickTimer: Timer | undefined;
  #lastBadFrom: string | undefined;
  #isWarned = false;
  /** Why nothing goes on any more. */
  #ended: ActorError | undefined;

  /** See {@link heartbeats}. */
  constructor(timing: HeartbeatTiming, context: MembershipContext, options: HeartbeatOptions = {}) {
    this.#timing = timing;
    this.#options = options;
    this.#repetition = new Repetition(timing);
    this.#context = context;
    this.#channel = context.channel('membership', 'control');
    const { nodeId, incarnation, address, metadata } = context;
    checkMetadata(metadata, timing.metadataMaxBytes);
    const self: Member = { nodeId, incarnation, version: 0, address, status: 'alive', metadata };
    this.#protocol = new Heartbeat(self, timing, context.runtime.monotonicMs());
    const request = (peer: PeerIdentity): void => this.#perform(this.#protocol.request(this.#nowMs(), peer));
    this.#joining = new Joining(context, request);
    this.#lost = new LostMembers({
      context,
      lost: () => this.#protocol.members.lost(),
      found: request,
    });
  }

  start(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    if (options.signal?.aborted === true) return Promise.reject(options.signal.reason);
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    if (this.#isStarted) return Promise.resolve();
    this.#subscriptions = [
      this.#channel.receive((from, bytes) => this.#receive(from, bytes)),
      this.#channel.onLink((peer, up) => {
        this.#protocol.link(peer, up);
        if (up) this.#lost.met(peer);
      }),
    ];
    this.#context.metrics.gauge('actor_members_count').set(this.members().length);
    this.#tick();
    this.#lost.begin();
    return Promise.resolve();
  }

  stop(): Promise<void> {
    this.#end(new ActorError('ACTOR_NODE_STOPPED', 'The membership has been stopped.'));
    this.#events.close();
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  prepareChange(change: PluginChange): () => void {
    const options = heartbeatOptions.changed(heartbeatOptions.read(this.#options), change.options);
    const timing = heartbeatTiming(options, change.timing.heartbeatIntervalMs);
    return () => {
      const isOtherRhythm = timing.intervalMs !== this.#timing.intervalMs;
      this.#options = options;
      this.#timing = timing;
      this.#protocol.retime(timing, this.#nowMs());
      if (!isOtherRhythm || !this.#isStarted || this.#ended !== undefined) return;
      this.#tickTimer?.cancel();
      this.#tick();
    };
  }

  self(): Member {
    return this.#protocol.members.self;
  }

  members(): readonly Member[] {
    return this.#protocol.members.live();
  }

  capacity(): readonly CapacityUsage[] {
    return membershipCapacity(this.self(), this.members().length, this.#timing);
  }

  watch(options: FeedOptions = {}): Feed<MembershipEvent> {
    return this.#events.open(options);
  }

  async join(
    seeds: readonly NodeAddress[],
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): Promise<void> {
    if (!this.#isStarted) {
      throw new ActorError('ACTOR_NODE_NOT_STARTED', 'The membership has not been started.');
    }
    await this.#joining.join(seeds, options.signal);
  }

  leave(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#context.runtime.after(this.#timing.leaveTimeoutMs, () => done());
      const done = (): void => {
        timer.cancel();
        this.#departures.delete(done);
        resolve();
      };
      this.#departures.add(done);
      this.#perform(this.#protocol.leave());
      // Nobody is left to tell when the life is over, or was before.
      if (this.#ended !== undefined || !this.#isStarted) done();
    });
  }

  setMetadata(metadata: Metadata): void {
    checkMetadata(metadata, this.#timing.metadataMaxBytes);
    // A program may change it hundreds of times at once, with each kind of entities: the others hear only the last.
    if (this.#news === undefined) this.#context.runtime.microtask(() => this.#spread());
    this.#news = this.#protocol.setMetadata(this.#nowMs(), Object.freeze({ ...metadata }));
  }

  #spread(): void {
    const news = this.#news ?? [];
    this.#news = undefined;
    if (this.#ended === undefined) this.#perform(news);
  }

  #tick(): void {
    const { runtime } = this.#context;
    this.#tickTimer = runtime.after(this.#protocol.tickMs, () => this.#tick());
    this.#perform(this.#protocol.tick(this.#nowMs()));
    // After a stall the timer comes before what has arrived meanwhile. Nobody is judged until that was read.
    runtime.macrotask(() => {
      if (this.#ended === undefined) this.#perform(this.#protocol.judge(this.#nowMs()));
    });
  }

  #receive(from: PeerIdentity, bytes: Uint8Array): void {
    let message: MembershipMessage;
    try {
      message = this.#repetition.decode(from.nodeId, bytes);
    } catch (error) {
      this.#context.metrics.counter('actor_membership_bad_messages_total').add();
      const peer = `${from.nodeId}/${from.incarnation}`;
      // One warning per peer in a row: a flood of garbage must not become a flood of log lines.
      if (this.#lastBadFrom !== peer) {
        this.#context.logger.warn({ err: error, peer: from.nodeId }, 'a membership message was refused');
      }
      this.#lastBadFrom = peer;
      return;
    }
    this.#perform(this.#protocol.receive(this.#nowMs(), from, message));
  }

  #perform(effects: readonly HeartbeatEffect[]): void {
    for (const effect of effects) {
      switch (effect.kind) {
        case 'send':
          if (effect.address !== undefined) this.#context.addresses.learn(effect.to, effect.address);
          this.#send(effect.to, effect.message);
          break;
        case 'event':
          this.#announce(effect.event);
          break;
        case 'admitted':
          this.#joining.admitted(effect.by);
          break;
        case 'departed':
          for (const done of [...this.#departures]) done();
          break;
      }
    }
  }

  #send(to: NodeId, message: MembershipMessage): void {
    try {
      // A heartbeat that was not taken is a heartbeat lost; the next one follows.
      this.#channel.send(to, this.#repetition.encode(message));
    } catch (error) {
      this.#context.logger.error({ err: error, peer: to }, 'the table of members does not fit a frame');
    }
  }

  #announce(event: MembershipEvent): void {
    const { addresses, metrics } = this.#context;
    if (event.kind === 'member-up') addresses.learn(event.member.nodeId, event.member.address);
    if (event.kind === 'member-dead' || event.kind === 'member-left') {
      addresses.forget(event.member.nodeId);
      this.#repetition.forget(event.member.nodeId);
    }
    if (event.kind === 'declared-dead') {
      this.#end(new ActorError('ACTOR_NODE_STOPPED', 'The other nodes took this node for dead.'));
    }
    const { length } = this.members();
    metrics.gauge('actor_members_count').set(length);
    if (length >= manyMembers) this.#warnOfMany(length);
    metrics.counter('actor_membership_events_total').add(1, { kind: event.kind });
    this.#events.publish(event);
  }

  #warnOfMany(members: number): void {
    if (this.#isWarned) return;
    this.#isWarned = true;
    const why =
      'each node tells each other of all members, which costs the more the larger the cluster is; set `gossip: gossip()` on all nodes';
    this.#context.logger.warn({ members }, why);
  }

  #end(why: ActorError): void {
    this.#ended ??= why;
    this.#joining.close(why);
    for (const unsubscribe of this.#subscriptions) unsubscribe();
    this.#tickTimer?.cancel();
    this.#lost.end();
    for (const done of [...this.#departures]) done();
  }

  get #isStarted(): boolean {
    return this.#subscriptions.length > 0;
  }

  #nowMs(): number {
    return this.#context.runtime.monotonicMs();
  }
}
