// Lets a client resume its session through any replica of a gateway. If the client reconnects to a different
// node, that node relays its frames through a tunnel to the node that holds the session. The session's node
// treats the tunnel like any new connection: it checks the origin and authenticates the client. The replicas
// communicate through one relay actor each, which they register with the receptionist.

import { cutCode } from '@actor/client/wire';
import {
  actor,
  type ActorRef,
  ask,
  type AskSpec,
  bounded,
  type DeadLetter,
  type Feed,
  isActorError,
  protocol,
  type Protocol,
  stream,
  type StreamSpec,
  tell,
  type TellSpec,
} from '@actor/core';
import type { RequestHeaders } from '../access/authenticator.ts';
import { closeCodes, type Connection } from '../connection.ts';
import { type GatewayContext, randomId } from '../context.ts';
import type { ConnectToSession } from '../sessions/handshake.ts';
import { gatewayIdOfSession } from '../sessions/sessions.ts';
import { Peers } from './peers.ts';
import { type TunnelPacket, Tunnel } from './tunnel.ts';
import type { Limits } from '../limits.ts';

interface TunnelEnd {
  readonly tunnel: string;
  /** The address of the sending relay actor. */
  readonly from: string;
}

interface OpenTunnelRequest extends TunnelEnd {
  readonly session: string;
  readonly headers: RequestHeaders;
  /** The name of the gateway that opens the tunnel. */
  readonly name: string;
  /**
   * The messages and topics exposed by the gateway that opens the tunnel. They are sent only if that gateway
   * has no `name` option.
   */
  readonly exposed?: readonly string[] | undefined;
}

type RelayProtocol = Protocol<{
  open: AskSpec<OpenTunnelRequest, boolean>;
  carry: TellSpec<TunnelEnd & TunnelPacket>;
  end: AskSpec<string, void>;
  recheck: RecheckSpec;
}>;

export interface RelayHost {
  /** The id of this gateway. */
  readonly gatewayId: string;
  /** The names of the messages and topics that this gateway exposes. */
  exposed(): readonly string[];
  /** Returns true if the session is on this gateway and the origin in the headers is allowed. */
  has(session: string, headers: RequestHeaders): boolean;
  accept(connection: Connection, headers: RequestHeaders): void;
  end(subject: string): void;
  recheck(subject: string): Promise<void>;
}

const relayProtocol: RelayProtocol = protocol('cluster-gateway', {
  open: ask(),
  carry: tell(),
  end: ask(),
  recheck: stream(),
}) as never;
const relayActorName = (gatewayId: string): string => `gateway-${gatewayId}`;

/**
 * How long to wait for another node to confirm that it has a session. After that, the session counts as lost.
 */
const openTimeoutMs = 2_000;
const mailboxMax = 100_000;
const closeRetryMs = 250;
const closeAttemptsMax = 20;
/**
 * The maximum number of bytes that a tunnel may queue for the node that holds the session, in addition to one
 * frame of the maximum size. A client that respects flow control stays far below this limit.
 */
const tunnelQueueMaxBytes = 1_048_576;

export class Relay {
  readonly #context: GatewayContext;
  readonly #host: RelayHost;
  readonly #self: ActorRef<RelayProtocol>;
  readonly #peers: Peers<RelayProtocol>;
  readonly #deadLetters: Feed<DeadLetter>;
  readonly #tunnels = new Map<string, Tunnel>();
  /** One disconnect function for each client of this node whose session is on another node. */
  readonly #clientDisconnectCallbacks = new Set<() => void>();
  readonly #tunnelTraffic = { bytes: 0 };
  #isDraining = false;

  constructor(context: GatewayContext, host: RelayHost) {
    this.#context = context;
    this.#host = host;
    const { system } = context.node;
    const relay = actor(relayProtocol, {
      mailbox: bounded(mailboxMax),
      streamsMax: mailboxMax,
      on: {
        open: (_, { tunnel, from, session, headers, name, exposed }) => {
          if (name !== this.#peers.name || !host.has(session, headers)) return false;
          if (exposed !== undefined && !this.#peerExposesAllLocalNames(exposed, from)) return false;
          const created = this.#createTunnel(tunnel, system.ref(relayProtocol, from));
          if (created !== undefined) host.accept(created, headers);
          return created !== undefined;
        },
        carry: (_, packet) => this.#receivePacket(packet),
        end: (_, subject) => host.end(subject),
        async *recheck(_, subject) {
          yield await host.recheck(subject);
        },
      },
    });
    this.#self = system.spawn(relay, { name: relayActorName(host.gatewayId) });
    this.#peers = new Peers(context, relayProtocol, this.#self);
    this.#deadLetters = system.deadLetters();
    void this.#reportMailboxOverflows();
  }

  get relayedClientCount(): number {
    return this.#clientDisconnectCallbacks.size;
  }

  /**
   * Opens a tunnel to the gateway that holds the session; see {@link HandshakeContext.findSession}. The
   * session id comes from the client, so it is only compared with the registered gateways and never used as
   * an address.
   */
  async findSession(session: string, headers: RequestHeaders): Promise<ConnectToSession | undefined> {
    const ownerPath = relayActorName(gatewayIdOfSession(session));
    const owner = this.#peers.list().find(({ path }) => path === ownerPath);
    const id = randomId(this.#context.runtime, 12);
    const tunnel = owner && this.#createTunnel(id, owner);
    if (owner === undefined || tunnel === undefined) return undefined;
    const request = {
      tunnel: id,
      from: this.#self.address,
      session,
      headers: { ...headers },
      name: this.#peers.name,
      ...(this.#context.settings.name === undefined && { exposed: this.#host.exposed() }),
    };
    const hasSession = await owner.ask.open(request, { timeoutMs: openTimeoutMs }).catch((error: unknown) => {
      if (isActorError(error, 'ACTOR_ASK_TIMEOUT'))
        this.#context.limits.recordHit('relayOpenMs', { max: openTimeoutMs });
      return false;
    });
    if (!hasSession) tunnel.close(cutCode);
    if (!this.#tunnels.has(id)) return undefined;
    return (client) => {
      if (client === undefined) return tunnel.close(cutCode);
      this.#pipeClientToTunnel(client.connection, tunnel, id);
      tunnel.send(client.hello);
    };
  }

  /**
   * Asks all other replicas of this gateway to end the sessions of a subject. Rejects if one of them doesn't
   * reply.
   */
  async end(subject: string): Promise<void> {
    await Promise.all(this.#peers.list().map((other) => other.ask.end(subject)));
  }

  drain(spreadMs: number): void {
    this.#isDraining = true;
    this.disconnectRelayedClients(spreadMs);
  }

  recheck(subject: string): Promise<void> {
    return recheckAtPeers(this.#peers.list(), subject, this.#context.limits);
  }

  /**
   * Disconnects each relayed client at a random time within `spreadMs`. Their sessions are on other nodes, so
   * nothing is lost.
   */
  disconnectRelayedClients(spreadMs: number): void {
    const { runtime } = this.#context;
    for (const disconnect of this.#clientDisconnectCallbacks)
      runtime.after(runtime.random() * spreadMs, disconnect);
  }

  async stop(): Promise<void> {
    for (const disconnect of this.#clientDisconnectCallbacks) disconnect();
    for (const tunnel of this.#tunnels.values()) tunnel.close(closeCodes.restart);
    this.#peers.stop();
    void this.#deadLetters.return?.();
    await this.#context.node.system.stopActor(this.#self);
  }

  /**
   * Returns true if the other gateway, which wants to relay a client to this one, exposes every message and
   * topic that this gateway exposes.
   *
   * Two unrelated gateways, such as one for customers and one for staff, can have the same default name. This
   * check keeps a client from reaching the staff's messages through the gateway for customers.
   */
  #peerExposesAllLocalNames(exposed: readonly string[], other: string): boolean {
    const exposedByPeer = new Set(exposed);
    const missing = this.#host.exposed().find((name) => !exposedByPeer.has(name));
    if (missing === undefined) return true;
    this.#context.clientLog.warn(
      { other, missing },
      'refused to resume a session through a gateway that has the same path but exposes less; set the name option, to the same value on all replicas',
    );
    return false;
  }

  /**
   * Reports overflows of the relay actor's mailbox, because a sender on another node is not notified of them.
   */
  async #reportMailboxOverflows(): Promise<void> {
    for await (const { reason, recipient } of this.#deadLetters)
      if (reason === 'mailbox-full' && recipient === this.#self.address)
        this.#context.limits.recordHit('relayMailboxMax', { max: mailboxMax });
  }

  /** Creates a tunnel to another relay actor. Returns undefined if that actor has already stopped. */
  #createTunnel(id: string, other: ActorRef<RelayProtocol>): Tunnel | undefined {
    const { node, runtime } = this.#context;
    let unwatch: (() => void) | undefined = undefined;
    const carry = (packet: TunnelPacket, attemptsLeft = closeAttemptsMax): boolean => {
      const result = other.tell.carry({ tunnel: id, from: this.#self.address, ...packet });
      // A full send queue ends a tunnel. Without the close packet, the client would wait for a missed heartbeat.
      if (result === 'rejected' && packet.closed !== undefined && attemptsLeft > 1)
        runtime.after(closeRetryMs, () => carry(packet, attemptsLeft - 1));
      return result === 'accepted';
    };
    const tunnel = new Tunnel({
      runtime,
      traffic: this.#tunnelTraffic,
      carry,
      ended: () => {
        this.#tunnels.delete(id);
        unwatch?.();
      },
    });
    this.#tunnels.set(id, tunnel);
    unwatch = node.system.watch(other, () => tunnel.terminate());
    return this.#tunnels.get(id);
  }

  #receivePacket(packet: TunnelEnd & TunnelPacket): void {
    const { tunnel, from, closed } = packet;
    const known = this.#tunnels.get(tunnel);
    if (known !== undefined) return known.receive(packet);
    if (closed !== undefined) return;
    // The sender is using a tunnel that no longer exists here, so it may have missed the close packet. Send a
    // close packet again.
    const closeMessage = {
      tunnel,
      from: this.#self.address,
      n: -1,
      frames: [],
      taken: 0,
      closed: closeCodes.broken,
    };
    this.#context.node.system.ref(relayProtocol, from).tell.carry(closeMessage);
  }

  #pipeClientToTunnel(client: Connection, tunnel: Tunnel, id: string): void {
    const close = (code: number): void => {
      if (!this.#clientDisconnectCallbacks.delete(disconnect)) return;
      // Close code 1006 (abnormal closure) is reserved and can't be sent in a close frame.
      client.close(code === closeCodes.broken ? cutCode : code);
      tunnel.close(code);
    };
    const disconnect = (): void => close(cutCode);
    const queuedMaxBytes = tunnelQueueMaxBytes + this.#context.settings.frameMaxBytes;
    client.listener = {
      received: (text) => {
        if (tunnel.queuedBytes <= queuedMaxBytes) return tunnel.send(text);
        this.#context.limits.recordHit('relayQueueMaxBytes', { max: queuedMaxBytes });
        disconnect();
      },
      drained: () => tunnel.setAcksPaused(false),
      closed: close,
    };
    tunnel.listener = {
      received(text) {
        client.send(text);
        if (client.isFull) tunnel.setAcksPaused(true);
      },
      drained() {},
      closed: close,
    };
    this.#clientDisconnectCallbacks.add(disconnect);
    if (this.#isDraining || !this.#tunnels.has(id)) disconnect();
  }
}

/**
 * The message that asks another gateway to recheck a user's permissions. It is a stream that yields one value
 * when the recheck is done. It is not an ask, because the receiving actor handles asks one at a time and also
 * forwards the frames of relayed clients. A slow permission check would stall those clients.
 */
type RecheckSpec = StreamSpec<string, void>;

type Peer = Pick<ActorRef<Protocol<{ recheck: RecheckSpec }>>, 'address' | 'stream'>;

/**
 * How long to wait for another gateway to finish a recheck. That gateway may wait five seconds for a
 * `to` or `allow` call in flight, and then needs up to five more for the recheck itself.
 */
const recheckTimeoutMs = 15_000;

/**
 * Asks the other replicas of a gateway to recheck the permissions of one user.
 *
 * Asks all other gateways to recheck the user's permissions, and waits for all of them. If any of them
 * failed, it then rejects with the first error.
 */
async function recheckAtPeers(peers: readonly Peer[], subject: string, limits: Limits): Promise<void> {
  const results = await Promise.allSettled(peers.map((peer) => recheckAtPeer(peer, subject, limits)));
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

async function recheckAtPeer(peer: Peer, subject: string, limits: Limits): Promise<void> {
  try {
    for await (const _ of peer.stream.recheck(subject, { timeoutMs: recheckTimeoutMs }));
  } catch (cause) {
    if (isActorError(cause, 'ACTOR_ASK_TIMEOUT'))
      limits.recordHit('relayRecheckMs', { max: recheckTimeoutMs, subject });
    throw cause;
  }
}
