// Messages as datagrams, each sealed. A node that holds thousands of members then holds no connection to any of them.
import { formatAddress, type NodeAddress } from '@actor/core';
import type { DatagramPort, MembershipContext, PeerIdentity } from '@actor/core/plugin';
import type { Recipient } from '../core/index.ts';
import { ChannelLinks, type Links, type Receive } from '../driver/links.ts';
import { Envelopes, type OpenedPacket } from './envelope.ts';
import type { Secrets } from './keyring.ts';
import { ReplayWindow } from './replay-window.ts';

/** Lives of nodes that are remembered. */
const peersMax = 20_000;
/** Kinds of errors that are logged; all are counted. */
const errorsLoggedMax = 16;

export class DatagramLinks implements Links {
  readonly #context: MembershipContext;
  readonly #self: PeerIdentity;
  readonly #envelopes: Envelopes;
  readonly #messageMaxBytes: number;
  /** For what does not fit a datagram. */
  readonly #streams: ChannelLinks;
  /** By the life of the node; the one that was met first is in front. */
  readonly #peers = new Map<string, Peer>();
  readonly #errorsLogged = new Set<string>();
  #port: DatagramPort | undefined;
  /** The number of the last datagram. */
  #sent = 0;
  #isNoisy = false;

  constructor(context: MembershipContext, keyring: Secrets, packetMaxBytes: number, largestBytes: number) {
    const { nodeId, incarnation, address, clusterName, runtime } = context;
    this.#context = context;
    this.#self = { nodeId, incarnation, address };
    this.#envelopes = new Envelopes(keyring, clusterName, (length) => runtime.randomBytes(length));
    this.#messageMaxBytes = packetMaxBytes - this.#envelopes.overheadBytes(this.#self);
    this.#streams = new ChannelLinks(context, largestBytes);
  }

  /** The largest message that goes as a datagram. */
  get messageMaxBytes(): number {
    return this.#messageMaxBytes;
  }

  /** @throws {@link ActorError} ACTOR_BIND_FAILED when the UDP port with the number of the transport's is taken. */
  async start(receive: Receive, linked: (peer: PeerIdentity, up: boolean) => void): Promise<void> {
    const { datagrams, listen, addresses } = this.#context;
    // Others may dial another port, which a container or a proxy maps to this one.
    const port = listen.port === 0 ? addresses.own().port : listen.port;
    this.#port = await datagrams.bind({ host: listen.host, port });
    this.#port.receive((_, datagram) => this.#open(datagram, receive));
    this.#port.onError?.((error, to) => this.#failed(error, to));
    await this.#streams.start(receive, linked);
  }

  send(to: Recipient, message: Uint8Array, opens = 1): void {
    if (message.length > this.#messageMaxBytes) return this.#streams.send(to, message);
    // By the clock, as others take no number twice: a machine that is restored from an image goes on above what it sent before.
    this.#sent = Math.max(this.#sent + 1, Math.floor(this.#context.runtime.wallMs()));
    const packet = { from: this.#self, to: to.incarnation, number: this.#sent, message };
    const peer = this.#peer(to);
    // A process that was started anew may be on another machine.
    if (!peer.isSentTo) this.#port?.renew?.(to.address.host);
    peer.isSentTo = true;
    this.#port?.send(to.address, this.#envelopes.seal(packet, Math.max(opens, peer.opens)));
  }

  async stop(): Promise<void> {
    await this.#port?.close();
    await this.#streams.stop();
  }

  #open(datagram: Uint8Array, receive: Receive): void {
    const { logger, metrics } = this.#context;
    try {
      const packet = this.#envelopes.open(datagram);
      if (this.#isNew(packet)) receive(packet.from, packet.message);
      else metrics.counter('actor_gossip_repeated_datagrams_total').add();
    } catch (error) {
      metrics.counter('actor_gossip_foreign_datagrams_total').add();
      // Anybody can send datagrams: one line is enough.
      if (!this.#isNoisy)
        logger.warn({ err: error }, 'a datagram was refused; further ones are only counted');
      this.#isNoisy = true;
    }
  }

  /** Whoever records datagrams must not bring back what was said once: to this life, or to an earlier one. */
  #isNew({ from, to, number, opens }: OpenedPacket): boolean {
    if (to !== this.#self.incarnation) return false;
    const peer = this.#peer(from);
    peer.opens = opens;
    return peer.window.take(number);
  }

  #peer({ nodeId, incarnation }: Pick<PeerIdentity, 'nodeId' | 'incarnation'>): Peer {
    const life = `${nodeId}#${incarnation}`;
    const known = this.#peers.get(life);
    if (known !== undefined) return known;
    const peer = { window: new ReplayWindow(), opens: 1, isSentTo: false };
    this.#peers.set(life, peer);
    const [oldest] = this.#peers.keys();
    if (this.#peers.size > peersMax && oldest !== undefined) this.#peers.delete(oldest);
    return peer;
  }

  /** Datagrams get lost, and the protocol lives with that; what this machine refuses to send never arrives. */
  #failed(error: Error, to: NodeAddress | undefined): void {
    const { logger, metrics } = this.#context;
    metrics.counter('actor_gossip_failed_datagrams_total').add();
    const kind = 'code' in error ? String(error.code) : error.message;
    if (this.#errorsLogged.has(kind) || this.#errorsLogged.size >= errorsLoggedMax) return;
    this.#errorsLogged.add(kind);
    const about = to === undefined ? {} : { to: formatAddress(to) };
    logger.warn(
      { err: error, ...about },
      'a datagram could not be sent; further ones with the same error are only counted',
    );
  }
}

/** One life of another node. */
interface Peer {
  /** Which of its datagrams were here before. */
  readonly window: ReplayWindow;
  /** The latest version of datagrams that it opens, as it says itself. */
  opens: number;
  isSentTo: boolean;
}
