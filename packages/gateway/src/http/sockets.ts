// Adapts the `ws` package: handles upgrades and pings, and wraps each WebSocket as a
// `Connection`. No other file depends on `ws`.

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { cutCode, subprotocol } from '@actor/client/wire';
import type { Timer } from '@actor/core';
import { refuseUpgrade } from '@actor/core/plugin';
import { type RawData, WebSocket, WebSocketServer } from 'ws';
import { closeCodes, type Connection, type ConnectionListener, highWaterMarkBytes } from '../connection.ts';
import type { GatewayContext } from '../context.ts';
import { isServerClosing } from './server-close.ts';

/** How long a socket that the gateway has closed waits for the peer's close frame, in milliseconds. */
const closeTimeout = 2_000;
/**
 * How long clients get to receive their pending replies and reconnect elsewhere after their HTTP server was
 * closed. After that, they are disconnected.
 */
const clientMoveTimeoutMs = 5_000;
const textFrameOptions = { binary: false };
const unsupportedDataCloseCode = 1_003;

/**
 * A WebSocket with a reference to its connection, so that all sockets can share the same listener functions.
 */
class SocketWithConnection extends WebSocket {
  owner: SocketConnection | undefined;
}

class SocketConnection implements Connection {
  listener: ConnectionListener | undefined;
  /** True if a message or a pong has arrived since the last ping. */
  isAlive = true;
  readonly socket: WebSocket;
  readonly openConnections: Set<SocketConnection>;
  readonly #stream: Duplex;
  #awaitsDrain = false;

  constructor(socket: WebSocket, stream: Duplex, openConnections: Set<SocketConnection>) {
    this.socket = socket;
    this.#stream = stream;
    this.openConnections = openConnections;
  }

  get isFull(): boolean {
    const stream = this.#stream;
    // Sending resumes on the socket's `drain` event, so report the connection as full only if that event is
    // going to fire. `writableNeedDrain` shows whether it will. Checking the buffer's size is not enough,
    // because the socket has its own threshold for the event.
    if (stream.writableLength < highWaterMarkBytes || !stream.writableNeedDrain) return false;
    if (!this.#awaitsDrain) {
      this.#awaitsDrain = true;
      stream.once('drain', () => {
        this.#awaitsDrain = false;
        this.listener?.drained();
      });
    }
    return true;
  }

  send(text: string, bytes?: Uint8Array): void {
    this.socket.send(bytes ?? text, textFrameOptions);
  }

  close(code: number): void {
    this.listener = undefined;
    this.socket.close(code);
  }

  get isServerClosing(): boolean {
    return isServerClosing(this.#stream);
  }

  /** Closes the socket in such a way that its client reconnects. */
  disconnect(): void {
    this.notifyClosed(cutCode);
    this.socket.close(cutCode);
  }

  notifyClosed(code: number): void {
    const { listener } = this;
    this.listener = undefined;
    listener?.closed(code);
  }
}

const getConnection = (socket: WebSocket): SocketConnection =>
  (socket as SocketWithConnection).owner as SocketConnection;

function onMessage(this: WebSocket, data: RawData, isBinary: boolean): void {
  const owner = getConnection(this);
  owner.isAlive = true;
  if (!isBinary) return owner.listener?.received((data as Buffer).toString());
  owner.notifyClosed(closeCodes.broken);
  this.close(unsupportedDataCloseCode, 'Frames must be JSON text.');
}

function onPing(this: WebSocket, data: Buffer): void {
  // Skip the pong if the buffer is full. Otherwise a client that pings and never reads could exhaust memory.
  if (!getConnection(this).isFull) this.pong(data);
}

function onPong(this: WebSocket): void {
  getConnection(this).isAlive = true;
}

function onClose(this: WebSocket, code: number): void {
  const owner = getConnection(this);
  owner.openConnections.delete(owner);
  // Code 1005 means that `close()` was called without a code, which is a normal close.
  owner.notifyClosed(code === 1_005 ? closeCodes.normal : code);
}

export class Sockets {
  readonly #context: GatewayContext;
  readonly #server: WebSocketServer;
  readonly #openConnections = new Set<SocketConnection>();
  #pingTimer: Timer | undefined;
  #moveTimer: Timer | undefined;
  #isStopping = false;

  constructor(context: GatewayContext) {
    this.#context = context;
    this.#server = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      autoPong: false,
      // The type definitions of `ws` lack the `closeTimeout` option. Spreading it avoids TypeScript's check
      // for unknown properties.
      ...{ closeTimeout },
      maxPayload: context.settings.frameMaxBytes,
      handleProtocols: () => subprotocol,
      WebSocket: SocketWithConnection,
    });
  }

  /**
   * Upgrades the request to a WebSocket. `accept` is called synchronously, or not at all if the upgrade
   * fails.
   */
  upgrade(
    request: IncomingMessage,
    stream: Duplex,
    head: Buffer,
    accept: (connection: Connection) => void,
  ): void {
    const offered = (request.headers['sec-websocket-protocol'] ?? '').split(',').map((one) => one.trim());
    if (!offered.includes(subprotocol))
      return refuseUpgrade(
        stream,
        '400 Bad Request',
        `This gateway requires the WebSocket subprotocol ${subprotocol}.`,
      );
    this.#server.handleUpgrade(request, stream, head, (socket) => {
      const connection = new SocketConnection(socket, stream, this.#openConnections);
      (socket as SocketWithConnection).owner = connection;
      socket
        .on('message', onMessage)
        .on('ping', onPing)
        .on('pong', onPong)
        .on('close', onClose)
        .on('error', this.#onError);
      this.#openConnections.add(connection);
      this.#pingTimer ??= this.#schedulePing();
      accept(connection);
    });
  }

  /**
   * Asks the clients of closing HTTP servers to reconnect to another node. Clients that are still connected
   * after `clientMoveTimeoutMs` are disconnected.
   */
  moveClientsOffClosingServers(): void {
    const { runtime } = this.#context;
    const leaving = (): SocketConnection[] => [...this.#openConnections].filter((one) => one.isServerClosing);
    const connections = leaving();
    if (this.#isStopping || connections.length === 0) return;
    for (const connection of connections) {
      if (connection.listener?.move === undefined) connection.disconnect();
      else connection.listener.move(runtime.monotonicMs());
    }
    this.#moveTimer?.cancel();
    this.#moveTimer = runtime.after(clientMoveTimeoutMs, () => leaving().forEach((one) => one.disconnect()));
  }

  /**
   * Marks the start of the node's shutdown. From then on, the node's deadline determines how long clients
   * have to move.
   */
  beginStop(): void {
    this.#isStopping = true;
    this.#moveTimer?.cancel();
  }

  stop(): void {
    this.#pingTimer?.cancel();
    for (const { socket } of this.#openConnections) socket.terminate();
  }

  readonly #onError = ({ code }: NodeJS.ErrnoException): void => {
    if (code === 'WS_ERR_UNSUPPORTED_MESSAGE_LENGTH') this.#context.limits.recordHit('frameMaxBytes');
  };

  #schedulePing(): Timer {
    const { runtime, settings } = this.#context;
    // Defer the liveness check by one macrotask. If the event loop was blocked, pongs may be waiting to be
    // read, and their sockets would wrongly be treated as dead.
    return runtime.after(settings.beatMs, () => runtime.macrotask(() => this.#pingConnections()));
  }

  #pingConnections(): void {
    for (const connection of this.#openConnections) {
      if (!connection.isAlive && connection.socket.readyState === WebSocket.OPEN)
        this.#context.limits.recordHit('beatMs');
      if (!connection.isAlive) connection.socket.terminate();
      else if (connection.socket.readyState === WebSocket.OPEN) connection.socket.ping();
      connection.isAlive = false;
    }
    const isOpen = [...this.#openConnections].some(({ socket }) => socket.readyState === WebSocket.OPEN);
    this.#pingTimer = isOpen ? this.#schedulePing() : undefined;
  }
}
