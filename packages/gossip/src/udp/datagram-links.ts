// Sends gossip messages as encrypted UDP datagrams, so that a node in a large cluster needs no connection to
// each member.
import { formatAddress, type NodeAddress } from '@actor/core';
import type { DatagramPort, MembershipContext, PeerIdentity } from '@actor/core/plugin';
import type { Recipient } from '../core/index.ts';
import { ChannelLinks, type Links, type MessageHandler } from '../driver/links.ts';
import { Envelopes, type Packet } from './envelope.ts';
import type { Secrets } from './keyring.ts';
import { ReplayWindow } from './replay-window.ts';

/** The maximum number of peer incarnations to track. */
const trackedPeersMax = 20_000;
/** The maximum number of distinct send errors to log. All errors are counted in metrics. */
const loggedErrorKindsMax = 16;

export class DatagramLinks implements Links {
  /** The size of the largest message that is sent as a datagram. */
  readonly messageMaxBytes: number;
  readonly #context: MembershipContext;
  readonly #self: PeerIdentity;
  readonly #envelopes: Envelopes;
  /** The fallback for messages that don't fit in a datagram. */
  readonly #oversizedMessageLinks: ChannelLinks;
  /** The state of each peer incarnation, oldest first. */
  readonly #peers = new Map<string, DatagramPeer>();
  readonly #loggedErrorKinds = new Set<string>();
  #port: DatagramPort | undefined;
  /** The sequence number of the last datagram sent. */
  #lastSequence = 0;
  #hasLoggedRejection = false;

  constructor(context: MembershipContext, keyring: Secrets, packetMaxBytes: number, largestBytes: number) {
    const { nodeId, incarnation, address, clusterName, runtime } = context;
    this.#context = context;
    this.#self = { nodeId, incarnation, address };
    this.#envelopes = new Envelopes(keyring, clusterName, (length) => runtime.randomBytes(length));
    this.messageMaxBytes = packetMaxBytes - this.#envelopes.overheadBytes(this.#self);
    this.#oversizedMessageLinks = new ChannelLinks(context, largestBytes);
  }

  /**
   * Binds the UDP port and starts receiving.
   * @throws {@link ActorError} ACTOR_BIND_FAILED if the UDP port with the transport's port number is in use.
   */
  async start(receive: MessageHandler, linked: (peer: PeerIdentity, up: boolean) => void): Promise<void> {
    const { datagrams, listen, addresses } = this.#context;
    // Bind the listen port rather than the advertised one, which a container or proxy may map to it.
    const port = listen.port === 0 ? addresses.own().port : listen.port;
    this.#port = await datagrams.bind({ host: listen.host, port });
    this.#port.receive((_, datagram) => this.#handleDatagram(datagram, receive));
    this.#port.onError?.((error, to) => this.#handleSendError(error, to));
    await this.#oversizedMessageLinks.start(receive, linked);
  }

  send(to: Recipient, message: Uint8Array): void {
    if (message.length > this.messageMaxBytes) return this.#oversizedMessageLinks.send(to, message);
    // Derive the sequence number from the wall clock. Receivers reject numbers that they have seen, and a
    // plain counter would repeat old ones after a VM is restored from an image.
    this.#lastSequence = Math.max(this.#lastSequence + 1, Math.floor(this.#context.runtime.wallMs()));
    const packet = { from: this.#self, to: to.incarnation, number: this.#lastSequence, message };
    const peer = this.#getPeerState(to);
    // A restarted process may be on another machine, so resolve its host name again.
    if (!peer.isSentTo) this.#port?.renew?.(to.address.host);
    peer.isSentTo = true;
    this.#port?.send(to.address, this.#envelopes.seal(packet));
  }

  async stop(): Promise<void> {
    await this.#port?.close();
    await this.#oversizedMessageLinks.stop();
  }

  #handleDatagram(datagram: Uint8Array, receive: MessageHandler): void {
    const { logger, metrics } = this.#context;
    try {
      const packet = this.#envelopes.open(datagram);
      if (this.#passesReplayCheck(packet)) receive(packet.from, packet.message);
      else metrics.counter('actor_gossip_repeated_datagrams_total').add();
    } catch (error) {
      metrics.counter('actor_gossip_foreign_datagrams_total').add();
      // Anyone can send datagrams to this port, so log only the first rejection.
      if (!this.#hasLoggedRejection)
        logger.warn({ err: error }, 'rejected a datagram; further rejections are only counted in metrics');
      this.#hasLoggedRejection = true;
    }
  }

  /** Returns false for a replayed datagram, or one addressed to another incarnation of this node. */
  #passesReplayCheck({ from, to, number }: Packet): boolean {
    return to === this.#self.incarnation && this.#getPeerState(from).window.accept(number);
  }

  #getPeerState({ nodeId, incarnation }: Pick<PeerIdentity, 'nodeId' | 'incarnation'>): DatagramPeer {
    const peerKey = `${nodeId}#${incarnation}`;
    const known = this.#peers.get(peerKey);
    if (known !== undefined) return known;
    const peer = { window: new ReplayWindow(), isSentTo: false };
    this.#peers.set(peerKey, peer);
    const [oldest] = this.#peers.keys();
    if (this.#peers.size > trackedPeersMax && oldest !== undefined) this.#peers.delete(oldest);
    return peer;
  }

  /**
   * Counts and logs a local send error. The protocol tolerates packet loss, but a persistent send error means
   * that nothing arrives.
   */
  #handleSendError(error: Error, to: NodeAddress | undefined): void {
    const { logger, metrics } = this.#context;
    metrics.counter('actor_gossip_failed_datagrams_total').add();
    const kind = 'code' in error ? String(error.code) : error.message;
    if (this.#loggedErrorKinds.has(kind) || this.#loggedErrorKinds.size >= loggedErrorKindsMax) return;
    this.#loggedErrorKinds.add(kind);
    const about = to === undefined ? {} : { to: formatAddress(to) };
    logger.warn(
      { err: error, ...about },
      'failed to send a datagram; further failures with the same error are only counted in metrics',
    );
  }
}

/** The datagram state for one incarnation of another node. */
interface DatagramPeer {
  /** The sequence numbers already received from the peer. */
  readonly window: ReplayWindow;
  isSentTo: boolean;
}
