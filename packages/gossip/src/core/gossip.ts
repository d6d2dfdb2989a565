// The gossip protocol of one node. It dispatches incoming messages to SWIM, the shared state and user events,
// and piggybacks updates on outgoing messages. It does no I/O: messages and the time go in, and outgoing
// messages and events come out.
import type { Member, MembershipEvent, Metadata, NodeAddress, NodeId } from '@actor/core';
import { optionRules as rules, OptionTable, type PeerIdentity } from '@actor/core/plugin';
import { AntiEntropy } from './anti-entropy.ts';
import { LocalHealth } from './members/local-health.ts';
import type { MemberTable } from './members/member-table.ts';
import { Names } from './members/names.ts';
import { isRollCall } from './members/roll-call.ts';
import { Swim } from './members/swim.ts';
import type { Accusation, Body, Letter, Message, Post, Recipient } from './message.ts';
import type { Rumour, Verdict } from './rumour.ts';
import type { SwimSettings } from './settings.ts';
import { BroadcastQueue } from './broadcast-queue.ts';
import type { Entries } from './state/entries.ts';
import type { Entry } from './state/entry.ts';
import { eventId, type Life, type UserEvent, UserEvents } from './state/user-events.ts';

export interface GossipOptions {
  /** This node's id. */
  readonly nodeId: NodeId;
  /** This node's incarnation number, which must be higher than that of every earlier run. */
  readonly incarnation: number;
  /** The address at which other members reach this node. */
  readonly address: NodeAddress;
  /** The metadata that this node advertises. */
  readonly metadata: Metadata;
  /** The highest datagram version that this node can decrypt, or undefined if it doesn't use UDP. */
  readonly datagrams?: number | undefined;
  /** The parameters of the protocol. */
  readonly settings: SwimSettings;
  /** Returns a random number in the range [0, 1). */
  readonly random: () => number;
  /** Returns the encoded size of a rumour, in bytes. */
  readonly sizeOf: (rumour: Rumour) => number;
  /** This node's replica of the shared state. */
  readonly state: Entries;
  /**
   * The table of interned node ids, which nodes in one process can share.
   * @defaultValue a new table
   */
  readonly names?: Names | undefined;
}

const requiredAmountRule = { rule: rules.amount, required: true } as const;

const swimOptions = new OptionTable<SwimSettings>({
  probeIntervalMs: requiredAmountRule,
  probeTimeoutMs: requiredAmountRule,
  indirectProbes: requiredAmountRule,
  suspicionMultiplier: requiredAmountRule,
  suspicionMaxMultiplier: requiredAmountRule,
  suspicionConfirmations: requiredAmountRule,
  stallTimeoutMs: requiredAmountRule,
  flapsMax: requiredAmountRule,
  flapWindowMs: requiredAmountRule,
  awarenessMax: requiredAmountRule,
  gossipIntervalMs: requiredAmountRule,
  gossipFanout: requiredAmountRule,
  retransmitMultiplier: requiredAmountRule,
  packetMaxBytes: requiredAmountRule,
  membersMax: requiredAmountRule,
});

const gossipCoreOptions = new OptionTable<GossipOptions, 'datagrams' | 'names'>({
  nodeId: { rule: rules.string, required: true },
  incarnation: requiredAmountRule,
  address: { rule: rules.object, required: true },
  metadata: { rule: rules.object, required: true },
  datagrams: { rule: rules.amount },
  settings: { rule: swimOptions.rule, required: true },
  random: { rule: rules.callable, required: true },
  sizeOf: { rule: rules.callable, required: true },
  state: { rule: rules.object, required: true },
  names: { rule: rules.object },
});

export interface GossipBatch {
  readonly letters: readonly Letter[];
  readonly members: readonly MembershipEvent[];
  /**
   * The shared state entries that have changed since the previous batch of output, with their current values.
   */
  readonly entries: readonly Entry[];
  readonly events: readonly UserEvent[];
  /** The number of times that missing events were skipped because no member could supply them. */
  readonly gaps: number;
  /** The nodes that have accepted a join request from this node. */
  readonly admittedBy: readonly NodeId[];
  /** True once this node's graceful leave has been broadcast. */
  readonly hasLeft: boolean;
}

/** The bytes reserved for a message's header, excluding its rumours. */
const headerBytes = 96;
export const eventsRemembered = 4_096;
/**
 * The maximum number of this node's events that may be waiting to be broadcast. It is far below the number of
 * events that nodes retain, so that an event can still be resent to a member that missed it.
 */
const eventsInFlightMax = 256;
/**
 * The maximum number of `dead` or `left` updates that are sent back to a peer whose message shows that it has
 * missed them.
 */
const correctionsPerReplyMax = 16;
/**
 * How long an event waits for missing earlier events, as a multiple of the time that gossip needs to reach
 * every member.
 */
const eventTimeoutMultiplier = 30;

export class Gossip {
  readonly members: MemberTable;
  readonly #options: GossipOptions;
  readonly #localHealth: LocalHealth;
  readonly #swim: Swim;
  readonly #broadcasts: BroadcastQueue;
  readonly #events: UserEvents;
  readonly #antiEntropy: AntiEntropy;
  /** The ids of this node's most recent events, oldest first. */
  readonly #emittedEventIds: string[] = [];
  #phase: 'member' | 'leaving' | 'over' = 'member';
  /**
   * The total time that this process was paused. Silence during a pause doesn't count against other members.
   */
  #totalProcessPauseMs = 0;
  #nowMs: number;
  #nextGossipMs = Infinity;
  /**
   * True while this node is applying updates that the other members already have. Those updates are not
   * rebroadcast.
   */
  #isCatchingUp = false;
  #lastEventSweepMs = -Infinity;
  #pendingOutput: MutableGossipBatch = emptyBatch();

  /** @throws `ACTOR_CONFIG_INVALID` listing every invalid option. */
  constructor(options: GossipOptions, nowMs: number) {
    gossipCoreOptions.check(options);
    const { settings, sizeOf, names = new Names() } = options;
    this.#options = options;
    this.#nowMs = nowMs;
    this.#broadcasts = new BroadcastQueue(sizeOf, settings.packetMaxBytes - headerBytes);
    const { incarnation } = options;
    const isThere = (life: Life): boolean | undefined => this.#isSenderActive(life);
    this.#events = new UserEvents({ incarnation, rememberedMax: eventsRemembered, isThere });
    this.#localHealth = new LocalHealth(settings.awarenessMax);
    const clock = (): number => this.#nowMs;
    const outbox: Post = {
      get nowMs() {
        return clock();
      },
      send: (to, body, first) => this.#send(to, body, first),
      tell: (rumour) => this.#broadcast(rumour),
    };
    const emit = (event: MembershipEvent): void => this.#recordMemberEvent(event);
    this.#swim = new Swim({ ...options, names, awareness: this.#localHealth, outbox, emit });
    this.members = this.#swim.members;
    this.#antiEntropy = new AntiEntropy({
      outbox,
      swim: this.#swim,
      events: this.#events,
      state: options.state,
      sizeOf,
      settledMs: () => this.#convergenceMs,
      applyUpdates: (rumours, from, isCatchingUp) => {
        this.#isCatchingUp = isCatchingUp;
        this.#applyRumours(rumours, from);
        this.#isCatchingUp = false;
      },
      onJoinAccepted: (by) => this.#pendingOutput.admittedBy.push(by),
    });
  }

  get self(): Member {
    return this.#swim.member;
  }

  /** Returns how long ago this node saw the member die or leave, or 0 if the member is live or unknown. */
  awayMs(nodeId: NodeId): number {
    return this.#nowMs - (this.members.endedMs(nodeId) ?? this.#nowMs);
  }

  /** The time at which `advance` must next be called. */
  get dueMs(): number {
    return this.#nextTimerMs + this.#totalProcessPauseMs;
  }

  /**
   * Runs the timers that are due. A call well after `dueMs` worsens the local health score, which lengthens
   * probe timeouts.
   */
  advance(nowMs: number): void {
    this.#updateClock(nowMs);
    if (this.#phase === 'over') return;
    // A leaving node gets no more acks, so it must stop probing or it would suspect healthy members.
    if (this.#phase === 'member') this.#swim.advance();
    this.#sweepEvents();
    if (this.#nowMs >= this.#nextGossipMs) this.#gossipRound();
  }

  receive(nowMs: number, from: PeerIdentity, message: Message): void {
    this.#updateClock(nowMs);
    const { to, body, version, rumours, eventTime } = message;
    if (this.#phase === 'over' || to !== this.#options.nodeId) return;
    if (body.kind === 'accusation') {
      if (this.#phase === 'member') this.#swim.deathNotices.receive(from, body, message);
      return;
    }
    if (!this.#swim.acceptsSender(from, version)) return;
    this.#events.see(eventTime, this.#swim.peers.count === 0);
    if (body.kind === 'nack' && isRollCall(body)) return this.#swim.adoptMinorityVerdict(rumours);
    this.#applyRumours(rumours, from);
    this.#dispatch(from, body);
    // Every member that a roll call reaches would start an exchange with the same node.
    if (this.#phase === 'member' && !isRollCall(body)) this.#antiEntropy.compareDigests(message, from);
  }

  /** Records that a transport connection to a peer has opened or closed. */
  link(nowMs: number, peer: PeerIdentity, up: boolean): void {
    this.#updateClock(nowMs);
    this.#swim.recordLinkChange(peer, up);
  }

  /** Sends a join request to a node that accepted a connection. */
  greet(nowMs: number, peer: PeerIdentity): void {
    this.#updateClock(nowMs);
    if (this.#phase !== 'member') return;
    this.#send(peer, { kind: 'compare', matter: 'members', parts: this.members.digest.parts }, [
      this.#swim.self,
    ]);
  }

  leave(nowMs: number): void {
    this.#updateClock(nowMs);
    if (this.#phase !== 'member') return;
    this.#phase = 'leaving';
    this.#swim.leave();
  }

  /** Removes a member at an operator's request. */
  remove(nowMs: number, nodeId: NodeId): void {
    this.#updateClock(nowMs);
    this.#swim.remove(nodeId);
  }

  setMetadata(nowMs: number, metadata: Metadata): void {
    this.#updateClock(nowMs);
    if (this.#phase === 'member') this.#swim.announceAlive({ metadata });
  }

  /** Applies an entry to the local replica and queues it for broadcast. */
  write(nowMs: number, entry: Entry): void {
    this.#updateClock(nowMs);
    this.#applyEntry(entry);
  }

  /**
   * Broadcasts a user event to all members, including this node. Returns false if too many of this node's
   * events are still in flight.
   */
  emit(nowMs: number, name: string, payload: Uint8Array): boolean {
    this.#updateClock(nowMs);
    const [oldest] = this.#emittedEventIds;
    if (this.#emittedEventIds.length >= eventsInFlightMax && oldest !== undefined) {
      if (this.#broadcasts.has(oldest)) return false;
      this.#emittedEventIds.shift();
    }
    const { nodeId: by, incarnation } = this.#options;
    const event = this.#events.compose({ name, payload, by, incarnation });
    this.#pendingOutput.events.push(event);
    // Members that join later never receive the event, so a lone node need not retain it.
    if (this.#swim.peers.count === 0) return true;
    this.#emittedEventIds.push(eventId(event));
    this.#events.add(event);
    this.#broadcastEvent(event);
    return true;
  }

  /** Returns and clears the output accumulated since the previous call. */
  take(): GossipBatch {
    const batch = this.#pendingOutput;
    this.#pendingOutput = emptyBatch();
    return batch;
  }

  /**
   * The time at which the next timer is due, on the protocol clock. That clock stops while the process is
   * paused.
   */
  get #nextTimerMs(): number {
    if (this.#phase === 'over') return Infinity;
    return this.#phase === 'leaving' ? this.#nextGossipMs : Math.min(this.#swim.dueMs, this.#nextGossipMs);
  }

  #updateClock(nowMs: number): void {
    // Compute when this call was due, in order to measure how late this node is running. That is normally the
    // next timer's deadline, but never earlier than the previous call. A deadline can move into the past: for
    // example, a suspicion's timeout shrinks when other members confirm it. Missing such a deadline doesn't
    // mean that this node is slow.
    const dueMs = Math.max(this.#nowMs, this.#nextTimerMs);
    const lateMs = nowMs - (dueMs + this.#totalProcessPauseMs);
    if (lateMs > this.#options.settings.probeTimeoutMs / 2) this.#localHealth.adjust(1);
    // If the timer fires late, treat the delay as time in which the process was paused. The protocol clock
    // excludes pauses, so it advances only to the timer's deadline. Set it to exactly that deadline.
    // Computing it as `nowMs` minus the paused time could round to just before the deadline, and the timer
    // would not fire.
    if (lateMs >= 0) this.#totalProcessPauseMs = nowMs - dueMs;
    this.#nowMs = lateMs >= 0 ? dueMs : nowMs - this.#totalProcessPauseMs;
  }

  #dispatch(from: PeerIdentity, body: Exclude<Body, Accusation>): void {
    const { prober } = this.#swim;
    switch (body.kind) {
      case 'ping':
        return this.#send(from, { kind: 'ack', sequence: body.sequence });
      case 'ping-request':
        return prober.handlePingRequest(from, body);
      case 'ack':
        return isRollCall(body) ? this.#swim.recordPresence(from) : this.#swim.recordAck(body.sequence);
      case 'nack':
        return prober.nack(body.sequence, from.nodeId);
      case 'compare':
        return this.#antiEntropy.sendDifferingBuckets(from, body);
      case 'table':
        return this.#antiEntropy.merge(from, body);
      case 'news':
    }
  }

  #applyRumours(rumours: readonly Rumour[], from: PeerIdentity): void {
    const corrections: Verdict[] = [];
    for (const rumour of rumours) {
      if (rumour.kind === 'entry') this.#applyEntry(rumour);
      else if (rumour.kind === 'heard') this.#events.learn(rumour, this.#nowMs);
      else if (rumour.kind === 'event') {
        if (this.#events.take(rumour, this.#nowMs)) this.#broadcastEvent(rumour);
      } else {
        const correction = this.#swim.applyUpdate(rumour, from);
        if (correction !== undefined) corrections.push(correction);
      }
    }
    this.#pendingOutput.events.push(...this.#events.ready());
    if (corrections.length > 0)
      this.#send(from, { kind: 'news' }, corrections.slice(0, correctionsPerReplyMax));
  }

  #applyEntry(entry: Entry): void {
    const now = this.#options.state.merge(entry);
    if (now === undefined) return;
    this.#antiEntropy.resetBackoff();
    this.#pendingOutput.entries.push(now);
    this.#broadcast(now);
  }

  #broadcastEvent(event: UserEvent): void {
    const forgotten = this.#events.forget();
    if (forgotten !== undefined) this.#broadcasts.drop(forgotten);
    this.#broadcast(event);
  }

  /**
   * Stops waiting for missing events that have blocked delivery for too long, and drops the delivery records
   * of departed senders.
   */
  #sweepEvents(): void {
    if (this.#nowMs - this.#lastEventSweepMs < this.#convergenceMs) return;
    this.#lastEventSweepMs = this.#nowMs;
    this.#events.forgetLives();
    while (this.#events.giveUp(this.#nowMs - this.#eventTimeoutMs)) {
      this.#pendingOutput.gaps += 1;
      this.#pendingOutput.events.push(...this.#events.ready());
    }
  }

  /**
   * Returns true if events from this incarnation of a sender are still expected, false if not, and undefined
   * if the sender is unknown. After a sender has departed, its last events are expected for a while longer.
   */
  #isSenderActive({ by, incarnation }: Life): boolean | undefined {
    const { members } = this;
    const row = members.find(by);
    if (row === undefined || incarnation > members.incarnation(row)) return undefined;
    if (incarnation < members.incarnation(row)) return false;
    return members.isLive(row) || this.awayMs(by) < this.#eventTimeoutMs;
  }

  #recordMemberEvent(event: MembershipEvent): void {
    this.#pendingOutput.members.push(event);
    if (event.kind === 'declared-dead') this.#phase = 'over';
  }

  #broadcast(rumour: Rumour): void {
    // A rumour that is too large to piggyback is delivered by anti-entropy instead.
    if (this.#isCatchingUp || !this.#broadcasts.put(rumour)) return;
    const matter = rumour.kind === 'entry' ? 'state' : rumour.kind === 'event' ? 'events' : 'members';
    this.#antiEntropy.recordUpdate(matter);
    if (this.#nextGossipMs === Infinity)
      this.#nextGossipMs = this.#nowMs + this.#options.settings.gossipIntervalMs;
  }

  #gossipRound(): void {
    const { settings, nodeId } = this.#options;
    const { peers } = this.#swim;
    for (const row of peers.pick(settings.gossipFanout)) {
      if (!this.#broadcasts.isEmpty) this.#send(this.#swim.recipient(row), { kind: 'news' });
    }
    const isQuiet = this.#broadcasts.isEmpty || peers.count === 0;
    this.#nextGossipMs = isQuiet ? Infinity : this.#nowMs + settings.gossipIntervalMs;
    if (this.#phase !== 'leaving' || (!isQuiet && this.#broadcasts.has(nodeId))) return;
    this.#phase = 'over';
    this.#pendingOutput.hasLeft = true;
  }

  #send(to: Recipient, body: Body, first: readonly Rumour[] = []): void {
    const due = [...first, ...this.#swim.getSuspectUpdates(to.nodeId)];
    // Bucket hashes fill a whole packet and tables are larger still, so nothing is piggybacked on these
    // messages. A roll call is a burst of messages to and from one node, so it carries no broadcasts either.
    const isFull = body.kind === 'compare' || body.kind === 'table';
    const usedBytes =
      isFull || isRollCall(body) ? Infinity : due.reduce((sum, each) => sum + this.#options.sizeOf(each), 0);
    const rumours = [...due, ...this.#broadcasts.take(this.#retransmitLimit, usedBytes)];
    const message = {
      to: to.nodeId,
      body,
      version: this.self.version,
      members: this.#antiEntropy.summarizeDataSet('members'),
      state: this.#antiEntropy.summarizeDataSet('state'),
      events: this.#antiEntropy.summarizeDataSet('events'),
      eventTime: this.#events.time,
      rumours,
    };
    const { nodeId, incarnation, address } = to;
    this.#pendingOutput.letters.push({ to: { nodeId, incarnation, address }, message });
  }

  /** The time that gossip needs to deliver an update to every member. */
  get #convergenceMs(): number {
    return this.#options.settings.gossipIntervalMs * this.#retransmitLimit;
  }

  get #eventTimeoutMs(): number {
    return this.#convergenceMs * eventTimeoutMultiplier;
  }

  get #retransmitLimit(): number {
    const members = Math.max(2, this.members.liveCount);
    return this.#options.settings.retransmitMultiplier * Math.ceil(Math.log10(members));
  }
}

interface MutableGossipBatch extends GossipBatch {
  readonly letters: Letter[];
  readonly members: MembershipEvent[];
  readonly entries: Entry[];
  readonly events: UserEvent[];
  readonly admittedBy: NodeId[];
  gaps: number;
  hasLeft: boolean;
}

const emptyBatch = (): MutableGossipBatch => ({
  letters: [],
  members: [],
  entries: [],
  events: [],
  gaps: 0,
  admittedBy: [],
  hasLeft: false,
});
