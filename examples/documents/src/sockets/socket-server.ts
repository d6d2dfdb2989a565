// Accepts WebSockets on a node's HTTP server. It checks each request's origin, lets the application choose the entity,
// and sends its clients to other nodes when this one shuts down.

import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import type { ClusterManager, NodePart, PartContext } from '@actor/cluster';
import type { Logger, Runtime } from '@actor/core';
import { attachEndpoint, refuseUpgrade } from '@actor/core/plugin';
import { type WebSocket, WebSocketServer } from 'ws';
import { Bridge, type SocketTarget } from './bridge.ts';
import { type SettledLimits, type SocketLimits, socketLimitsTable } from './limits.ts';
import { closeReasons } from './messages.ts';
import type { ReceiveBudget } from './receive-budget.ts';

export interface SocketServerOptions {
  /** The start of the paths that this server accepts, such as `/rooms/`. */
  readonly path: string;
  /**
   * Authenticates a request, and returns its entity. After undefined, the socket is closed with 4401.
   * @param protocols - the subprotocols that the client offers
   */
  route(
    url: URL,
    request: IncomingMessage,
    protocols: readonly string[],
  ): SocketTarget | undefined | Promise<SocketTarget | undefined>;
  /**
   * The origins of other sites whose pages may connect, such as `https://app.example.com`. Pages of the request's own
   * host always may, and so may clients that are not browsers, which send no origin.
   */
  readonly origins?: readonly string[];
  readonly limits?: SocketLimits;
}

interface Running {
  readonly bridge: Bridge;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

/** Return it from the `gateway` option of `serve`, or call `attach` and `cluster.open` yourself. */
export class SocketServer implements NodePart<ClusterManager> {
  readonly name = 'sockets';
  readonly #options: SocketServerOptions;
  readonly #limits: SettledLimits;
  readonly #server: WebSocketServer;
  /** Includes the requests that are still being routed, and the sockets that are closing. */
  readonly #streams = new Set<Duplex>();
  readonly #chosenProtocols = new WeakMap<IncomingMessage, string | undefined>();
  #running: Running | undefined;
  #isDraining = false;

  constructor(options: SocketServerOptions) {
    this.#options = options;
    this.#limits = socketLimitsTable.read(options.limits);
    this.#server = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      maxPayload: this.#limits.frameMaxBytes,
      handleProtocols: (_, request) => this.#chosenProtocols.get(request) ?? false,
    });
  }

  attach(server: Server): void {
    attachEndpoint(server, {
      owns: ({ url }) => url?.startsWith(this.#options.path) === true,
      upgrade: (request, stream, head) => this.#upgrade(request, stream, head),
    });
  }

  async start(_: ClusterManager, { runtime, logger }: PartContext): Promise<void> {
    this.#running = { bridge: new Bridge(runtime, logger, this.#limits), runtime, logger };
  }

  /** Spreads the closes over the first half of the drain, so that the clients don't all reconnect at once. */
  drain({ drainMs } = { drainMs: 0 }): void {
    this.#isDraining = true;
    if (this.#running === undefined) return;
    const { bridge, runtime } = this.#running;
    for (const connection of bridge.connections)
      runtime.after((runtime.random() * drainMs) / 2, () => connection.close(closeReasons.stopping));
  }

  async stop(): Promise<void> {
    this.#isDraining = true;
    for (const connection of this.#running?.bridge.connections ?? []) connection.close(closeReasons.stopping);
    for (const stream of this.#streams) stream.destroy();
  }

  async #upgrade(request: IncomingMessage, stream: Duplex, head: Buffer): Promise<void> {
    if (this.#running === undefined || this.#isDraining) return refuseAsUnavailable(stream);
    const { bridge, runtime, logger } = this.#running;
    if (!this.#isAllowedOrigin(request))
      return refuseUpgrade(stream, '403 Forbidden', 'This origin is not allowed.');
    if (this.#streams.size >= this.#limits.socketsMax) {
      logger.warn({ socketsMax: this.#limits.socketsMax }, 'rejected a socket, because the node is full');
      return refuseAsUnavailable(stream);
    }
    this.#streams.add(stream);
    stream.on('close', () => this.#streams.delete(stream));
    const timer = runtime.after(this.#limits.timeoutMs, () =>
      refuseUpgrade(stream, '504 Gateway Timeout', 'Routing the socket has timed out.'),
    );
    try {
      const offered = request.headers['sec-websocket-protocol']?.split(',').map((name) => name.trim()) ?? [];
      const target = await this.#options.route(new URL(`http://host${request.url}`), request, offered);
      if (this.#isDraining) return refuseAsUnavailable(stream);
      if (target?.protocol !== undefined && !offered.includes(target.protocol))
        return refuseUpgrade(stream, '400 Bad Request', `Offer the subprotocol ${target.protocol}.`);
      // A browser that has offered a subprotocol reads the close code only if one is confirmed.
      this.#chosenProtocols.set(request, target ? target.protocol : offered[0]);
      this.#server.handleUpgrade(request, stream, head, (client) => {
        client.on('error', (error) =>
          logger.info({ err: error }, 'closed a socket that sent an invalid frame'),
        );
        countPartialFrames(client, stream, bridge.budget);
        // A browser can read a close code, but not the status of a failed handshake.
        const { code, reason } = closeReasons.unauthenticated;
        if (target === undefined) return client.close(code, reason);
        const connection = bridge.connect(client, target);
        stream.on('data', () => connection.noteBytes());
      });
    } catch (error) {
      logger.error({ err: error }, 'failed to route a socket');
      refuseUpgrade(stream, '500 Internal Server Error', 'Routing the socket has failed.');
    } finally {
      timer.cancel();
    }
  }

  #isAllowedOrigin({ headers: { origin, host } }: IncomingMessage): boolean {
    if (origin === undefined || this.#options.origins?.includes(origin)) return true;
    return origin === `https://${host}` || origin === `http://${host}`;
  }
}

/**
 * Counts what `ws` has read since the last complete frame, which is accurate to one read. It does so for a rejected or
 * closing socket too, because `ws` reads on until the client confirms the close.
 */
function countPartialFrames(client: WebSocket, stream: Duplex, budget: ReceiveBudget): void {
  let bytes = 0;
  const release = (): void => budget.set(client, (bytes = 0));
  stream.prependListener(
    'data',
    ({ length }: Buffer) => stream.destroyed || budget.set(client, (bytes += length)),
  );
  client.on('message', release).on('close', release);
}

const refuseAsUnavailable = (stream: Duplex): void =>
  refuseUpgrade(stream, '503 Service Unavailable', 'This node accepts no sockets at the moment.');
