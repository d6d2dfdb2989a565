// Accepts incoming connections and reads their handshake message (hello). A connection that has not
// identified itself yet has a timeout and a size limit. The number of such connections is limited too, in
// total and per remote address, so that idle connections can't lock out real peers.

import { createServer, type Server, type Socket } from 'node:net';
import { ActorError, formatAddress, type NodeAddress, type Runtime } from '@actor/core';
import { type HelloOutcome, readHello } from './handshake.ts';
import type { Acceptor, Security } from './security.ts';

/** The most connections from one remote address that have not completed the handshake. */
const pendingPerAddressMax = 64;

export interface ListenerOptions {
  readonly security: Security;
  readonly runtime: Runtime;
  readonly handshakeTimeoutMs: number;
  readonly pendingMax: number;
}

/** The reason why a connection was closed before its hello was read. */
export type RejectReason =
  | 'too-many-pending'
  | 'too-many-pending-of-address'
  | 'too-slow'
  /**
   * The peer closed the connection. It may have been a TCP health check, or a node that has established
   * another link in the meantime.
   */
  | 'hung-up'
  | 'unauthenticated'
  /**
   * The operating system could not accept the connection, for example because it ran out of file descriptors.
   */
  | 'not-accepted';

export interface IncomingHello {
  readonly socket: Socket;
  readonly result: HelloOutcome;
  /** The bytes that were received after the hello. */
  readonly rest: Buffer;
  readonly adopt: () => void;
}

export interface ListenerEvents {
  /**
   * Called with a decoded hello or a decoding failure. The callback takes ownership of the socket by calling
   * `incoming.adopt`. If it doesn't, the handshake timeout stays active and eventually closes the socket.
   */
  onHello(incoming: IncomingHello): void;
  /**
   * Called when the peer failed to authenticate and nothing was read from it. The socket stays open for a
   * reply until the timeout.
   */
  onUnauthenticated(socket: Socket, error: Error): void;
  onRejected(reason: RejectReason, from: string, error?: Error): void;
}

export class Listener {
  #options: ListenerOptions;
  readonly #events: ListenerEvents;
  readonly #server: Server;
  #acceptor: Acceptor;
  /**
   * The connections that have not completed the handshake. `#pendingCountByAddress` counts them per remote
   * address.
   */
  readonly #pendingSockets = new Set<Socket>();
  readonly #pendingCountByAddress = new Map<string, number>();
  /**
   * For each pending connection, the function that cancels its handshake timeout and frees its slot. The key
   * is the remote address and port, which a TLS socket shares with its underlying TCP socket.
   */
  readonly #handshakeCleanupByEndpoint = new Map<string, () => void>();

  constructor(options: ListenerOptions, events: ListenerEvents) {
    this.#options = options;
    this.#events = events;
    this.#server = createServer({ noDelay: true }, (raw) => this.#accept(raw));
    this.#acceptor = this.#createAcceptor(options.security);
  }

  /** Applies new options to future connections. */
  applyOptions(options: Omit<ListenerOptions, 'runtime'>): void {
    if (options.security !== this.#options.security) {
      this.#acceptor.close();
      this.#acceptor = this.#createAcceptor(options.security);
    }
    this.#options = { ...this.#options, ...options };
  }

  /**
   * Starts listening, and returns the bound address.
   * @throws {@link ActorError} ACTOR_BIND_FAILED if the port is in use or the host is not a local address, or
   * ACTOR_NODE_STOPPED if the listener is closed first.
   */
  bind({ host, port }: NodeAddress): Promise<NodeAddress> {
    return new Promise((resolve, reject) => {
      this.#server.on('error', (cause) => {
        if (this.#server.listening) {
          this.#events.onRejected('not-accepted', 'a peer', cause);
          return;
        }
        const error = `Can't listen on ${formatAddress({ host, port })}: ${cause.message}`;
        reject(new ActorError('ACTOR_BIND_FAILED', error, { details: { host, port }, cause }));
      });
      this.#server.once('close', () =>
        reject(new ActorError('ACTOR_NODE_STOPPED', 'The listener was closed before it was bound.')),
      );
      // Without `exclusive`, all workers of `node:cluster` would share one port, and a peer could reach any
      // of them.
      this.#server.listen({ host, port, exclusive: true }, () => {
        const bound = this.#server.address();
        if (bound !== null && typeof bound === 'object') resolve({ host: bound.address, port: bound.port });
      });
    });
  }

  /** Stops listening and frees the port. Connections that have completed the handshake stay open. */
  close(): void {
    this.#server.close();
    this.#acceptor.close();
    this.dropPending();
  }

  /** Closes the connections that have not completed the handshake. */
  dropPending(): void {
    for (const raw of [...this.#pendingSockets]) raw.destroy();
  }

  #createAcceptor(security: Security): Acceptor {
    return security.acceptor({
      onSecure: (socket) => this.#onSecure(socket),
      onUnauthenticated: (socket, error) => {
        if (this.#findHandshakeCleanup(socket) !== undefined) this.#events.onUnauthenticated(socket, error);
      },
      onRefused: (error, from = 'a closed socket') =>
        this.#events.onRejected(hasHungUp(error) ? 'hung-up' : 'unauthenticated', from, error),
    });
  }

  #accept(raw: Socket): void {
    const address = raw.remoteAddress;
    // The peer closed the connection before it was accepted.
    if (address === undefined) {
      raw.destroy();
      return;
    }
    raw.on('error', () => {});
    const pendingFromAddress = this.#pendingCountByAddress.get(address) ?? 0;
    const reason = this.#checkPendingLimits(pendingFromAddress);
    if (reason !== undefined) {
      raw.destroy();
      this.#events.onRejected(reason, address);
      return;
    }
    this.#pendingSockets.add(raw);
    this.#pendingCountByAddress.set(address, pendingFromAddress + 1);
    const timer = this.#options.runtime.after(this.#options.handshakeTimeoutMs, () => {
      raw.destroy();
      this.#events.onRejected('too-slow', address);
    });
    const end = remoteEndpointKey(raw);
    const release = (): void => {
      if (!this.#pendingSockets.delete(raw)) return;
      timer.cancel();
      this.#handshakeCleanupByEndpoint.delete(end);
      const left = (this.#pendingCountByAddress.get(address) ?? 1) - 1;
      if (left === 0) this.#pendingCountByAddress.delete(address);
      else this.#pendingCountByAddress.set(address, left);
    };
    this.#handshakeCleanupByEndpoint.set(end, release);
    raw.once('close', release);
    this.#acceptor.accept(raw);
  }

  #checkPendingLimits(pendingFromAddress: number): RejectReason | undefined {
    if (this.#pendingSockets.size >= this.#options.pendingMax) return 'too-many-pending';
    return pendingFromAddress >= pendingPerAddressMax ? 'too-many-pending-of-address' : undefined;
  }

  #onSecure(socket: Socket): void {
    const adopt = this.#findHandshakeCleanup(socket);
    if (adopt === undefined) return;
    readHello(socket, (result, rest) => this.#events.onHello({ socket, result, rest, adopt }));
  }

  /**
   * Returns the function that cancels the socket's handshake timeout and frees its slot. If the handshake has
   * already timed out, closes the socket and returns undefined.
   */
  #findHandshakeCleanup(socket: Socket): (() => void) | undefined {
    const adopt = this.#handshakeCleanupByEndpoint.get(remoteEndpointKey(socket));
    socket.on('error', () => {});
    if (adopt === undefined) socket.destroy();
    return adopt;
  }
}

function remoteEndpointKey(socket: Socket): string {
  return `${socket.remoteAddress} ${socket.remotePort}`;
}

const hasHungUp = (error: NodeJS.ErrnoException): boolean => error.code === 'ECONNRESET';

/** Returns whether the port is free, by briefly listening on it. */
export function isPortFree({ host, port }: NodeAddress): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => void socket.destroy());
    server.once('error', () => resolve(false));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
