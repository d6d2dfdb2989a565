// Connects the pure gossip protocol to the network and the clock. It passes inputs to the protocol and
// carries out the resulting effects.

import type { MembershipEvent, NodeId, Timer } from '@actor/core';
import type { MembershipContext, PeerIdentity } from '@actor/core/plugin';
import { eventsRemembered, Gossip, type SwimSettings, tableMaxBytes } from './core/index.ts';
import type { SharedStates } from './crdt/shared-states.ts';
import type { ResolvedOptions } from './options.ts';
import { DatagramLinks } from './udp/datagram-links.ts';
import { latestDatagramVersion } from './udp/envelope.ts';
import type { Secrets } from './udp/keyring.ts';
import { ChannelLinks, type Links } from './driver/links.ts';
import { decodeMessage, encodeMessage, sizeOfRumour, type WireLimits } from './driver/wire.ts';

export interface GossipDriverOptions {
  readonly context: MembershipContext;
  readonly options: ResolvedOptions;
  readonly shared: SharedStates;
  readonly onMembershipEvent: (event: MembershipEvent) => void;
  /** Called when another node has accepted this node's join. */
  readonly onJoinAccepted: (by: NodeId) => void;
  /** Called when this node's graceful leave has been broadcast. */
  readonly onLeft: () => void;
}

/**
 * The space that an anti-entropy message needs in addition to its entries: node ids, the header and
 * piggybacked updates.
 */
const messageOverheadMaxBytes = 4_096;

export class GossipDriver {
  /** The protocol state, for reading only. Changes must go through `step`. */
  readonly protocol: Gossip;
  readonly #options: GossipDriverOptions;
  readonly #context: MembershipContext;
  readonly #limits: WireLimits;
  readonly #links: Links;
  /**
   * The protocol settings. The protocol reads this object on each use, so changes take effect immediately.
   */
  readonly #settings: SwimSettings;
  #keyring: Secrets | undefined;
  #startPromise: Promise<void> | undefined;
  #isStarted = false;
  #isProtocolStopped = false;
  #timer: Timer | undefined;
  #lastInvalidSender: string | undefined;
  #wasSharedStateFull = false;
  /**
   * The wall-clock time of the last call of `step`. It is used to detect long pauses, because the wall clock
   * keeps running while a machine is suspended.
   */
  #lastStepMs: number;
  #longPauseEndedMs = -Infinity;

  constructor(driverOptions: GossipDriverOptions) {
    const { context, options, shared } = driverOptions;
    const { nodeId, incarnation, address, metadata, runtime } = context;
    const { settings, metadataMaxBytes, valueMaxBytes, keyring } = options;
    this.#options = driverOptions;
    this.#context = context;
    this.#lastStepMs = runtime.wallMs();
    this.#limits = {
      rumoursMax: Math.max(settings.membersMax, options.entriesMax, eventsRemembered),
      metadataMaxBytes,
      valueMaxBytes,
    };
    const largestBytes = Math.max(tableMaxBytes, valueMaxBytes) + messageOverheadMaxBytes;
    this.#keyring = keyring;
    const secrets = (): readonly string[] => this.#keyring?.secrets ?? [];
    const currentSecrets = {
      get secrets() {
        return secrets();
      },
    };
    this.#links =
      keyring === undefined
        ? new ChannelLinks(context, largestBytes)
        : new DatagramLinks(context, currentSecrets, settings.packetMaxBytes, largestBytes);
    const datagrams = keyring === undefined ? undefined : latestDatagramVersion;
    const self = { nodeId, incarnation, address, metadata, datagrams };
    const packetMaxBytes = Math.min(settings.packetMaxBytes, this.#links.messageMaxBytes);
    const parts = { state: shared.entries, sizeOf: sizeOfRumour, random: () => runtime.random() };
    this.#settings = { ...settings, packetMaxBytes };
    this.protocol = new Gossip({ ...self, ...parts, settings: this.#settings }, runtime.monotonicMs());
    shared.attach((entry) => this.step((gossip, nowMs) => gossip.write(nowMs, entry)));
  }

  get isStarted(): boolean {
    return this.#isStarted;
  }

  /**
   * Starts the driver, and resolves to true if this call started it.
   * @throws {@link ActorError} ACTOR_BIND_FAILED if the UDP port is in use.
   */
  async start(): Promise<boolean> {
    this.#startPromise ??= this.#links.start(
      (from, bytes) => this.#receive(from, bytes),
      (peer, up) => this.step((gossip, nowMs) => gossip.link(nowMs, peer, up)),
    );
    await this.#startPromise;
    if (this.#isStarted || this.#isProtocolStopped) return false;
    this.#isStarted = true;
    this.step(() => {});
    return true;
  }

  /** Applies new settings. Timers that are already scheduled keep their deadlines. */
  applyOptions({
    keyring,
    settings: { probeIntervalMs, probeTimeoutMs, gossipIntervalMs, stallTimeoutMs },
  }: ResolvedOptions): void {
    this.#keyring = keyring;
    Object.assign(this.#settings, { probeIntervalMs, probeTimeoutMs, gossipIntervalMs, stallTimeoutMs });
  }

  /** Stops the protocol and cancels its timer. */
  stopProtocol(): void {
    this.#isProtocolStopped = true;
    this.#timer?.cancel();
  }

  async closeLinks(): Promise<void> {
    await this.#startPromise?.catch(() => {});
    await this.#links.stop();
  }

  /**
   * Runs `body` against the protocol, then sends the resulting messages, publishes its events and resets the
   * timer.
   */
  step(body: (gossip: Gossip, nowMs: number) => void): void {
    if (this.#isProtocolStopped) return;
    const { options, shared, onMembershipEvent, onJoinAccepted, onLeft } = this.#options;
    const { runtime, metrics } = this.#context;
    const wallMs = runtime.wallMs();
    if (wallMs - this.#lastStepMs > options.graceMs) this.#longPauseEndedMs = wallMs;
    this.#lastStepMs = wallMs;
    body(this.protocol, runtime.monotonicMs());
    const { letters, members, entries, events, gaps, admittedBy, hasLeft } = this.protocol.take();
    for (const { to, message } of letters) this.#links.send(to, encodeMessage(message));
    for (const event of members) onMembershipEvent(event);
    shared.changed(entries);
    this.#warnIfSharedStateFull();
    if (gaps > 0) metrics.counter('actor_gossip_event_gaps_total').add(gaps);
    shared.deliverEvents(events);
    for (const nodeId of admittedBy) onJoinAccepted(nodeId);
    if (hasLeft) onLeft();
    this.#timer?.cancel();
    const { dueMs } = this.protocol;
    // An event listener may have stopped the driver.
    if (!this.#isStarted || this.#isProtocolStopped || dueMs === Infinity) return;
    this.#timer = runtime.after(Math.max(0, dueMs - runtime.monotonicMs()), () => {
      shared.entries.forget();
      this.step((gossip, nowMs) => gossip.advance(nowMs));
    });
  }

  /** Returns whether this node was partitioned or suspended for longer than other nodes retain tombstones. */
  isReplicaStale(accuser: NodeId): boolean {
    const { graceMs } = this.#options.options;
    return this.protocol.awayMs(accuser) > graceMs || this.#lastStepMs - this.#longPauseEndedMs < graceMs;
  }

  #receive(from: PeerIdentity, bytes: Uint8Array): void {
    try {
      const message = decodeMessage(bytes, this.#limits);
      this.step((gossip, nowMs) => gossip.receive(nowMs, from, message));
    } catch (error) {
      this.#context.metrics.counter('actor_gossip_bad_messages_total').add();
      const peer = `${from.nodeId}/${from.incarnation}`;
      // Log only the first of consecutive errors from a peer, so that bad input can't flood the log.
      if (this.#lastInvalidSender !== peer) {
        this.#context.logger.warn({ err: error, peer: from.nodeId }, 'rejected an invalid gossip message');
      }
      this.#lastInvalidSender = peer;
    }
  }

  #warnIfSharedStateFull(): void {
    const { isFull } = this.#options.shared.entries;
    const { entriesMax } = this.#options.options;
    if (isFull && !this.#wasSharedStateFull) {
      const message =
        'the shared state is full, so this node ignores new entries from other nodes; raise entriesMax';
      this.#context.logger.warn({ entriesMax }, message);
    }
    this.#wasSharedStateFull = isFull;
  }
}
