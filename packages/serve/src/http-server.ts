// An HTTP server for a busy node.
//
// Node.js accepts one connection per listening socket in each iteration of the event loop, so a burst of connections
// waits behind as many iterations of other work. Where it can, this server therefore listens on several sockets that
// share the port with SO_REUSEPORT. That flag would also let a second process share the port, which `open` prevents.

import { once } from 'node:events';
import { type RequestListener, Server } from 'node:http';
import { type AddressInfo, createServer, type ListenOptions, type Server as NetServer } from 'node:net';
import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';

/**
 * A load balancer must be the side that closes an idle connection, or it sends a request into one that is closing.
 * Common balancers reuse a connection for one to ten minutes, and the default of Node.js is five seconds.
 */
const keepAliveTimeoutMs = 620_000;
const listeningSocketsMax = 16;

export class HttpServer extends Server {
  readonly #host: string;
  readonly #port: number;
  /** The listening sockets besides the server's own. They pass their connections to this server. */
  readonly #acceptors: NetServer[] = [];

  constructor(host: string, port: number, listener: RequestListener) {
    super({ keepAliveTimeout: keepAliveTimeoutMs }, listener);
    this.#host = host;
    this.#port = port;
  }

  /**
   * Checks that no other socket listens on the port, and returns the IP address of the host.
   * @throws {@link ActorError} ACTOR_BIND_FAILED
   */
  async requireFreePort(): Promise<string> {
    const probe = createServer((socket) => socket.destroy());
    await this.#listen(probe, { host: this.#host, port: this.#port });
    const { address } = probe.address() as AddressInfo;
    await once(probe.close(), 'close');
    return address;
  }

  /**
   * Starts listening.
   * @throws {@link ActorError} ACTOR_BIND_FAILED
   */
  async open(): Promise<void> {
    const port = this.#port;
    if (!canSharePort()) return this.#listen(this, { host: this.#host, port });
    // Two processes that start together could both find the port free. An abstract socket is a lock with the same
    // scope as the port, which is the network namespace, and it ends with its process.
    const lock = createServer((socket) => socket.destroy());
    await this.#listen(lock, { path: `\0actor-serve/${this.#host}/${port}` });
    try {
      const shared = { host: await this.requireFreePort(), port, reusePort: true };
      await this.#listen(this, shared);
      while (this.#acceptors.length + 1 < listeningSocketsMax) {
        // These are the options with which an HTTP server accepts its own connections.
        const acceptor = createServer({ allowHalfOpen: true, noDelay: true });
        acceptor.on('connection', (socket) => this.emit('connection', socket));
        this.#acceptors.push(acceptor);
        await this.#listen(acceptor, shared);
        acceptor.on('error', (error) => this.emit('error', error));
      }
    } finally {
      lock.close();
    }
  }

  /** Closes every listening socket. The callback runs when the connections of all of them have ended. */
  override close(callback?: (error?: Error) => void): this {
    const closed = this.#acceptors.splice(0).map((one) => new Promise((resolve) => one.close(resolve)));
    return super.close((error) => void Promise.all(closed).then(() => callback?.(error)));
  }

  async #listen(server: NetServer, options: ListenOptions): Promise<void> {
    try {
      await once(server.listen({ ...options, exclusive: true }), 'listening');
    } catch (cause) {
      const details = { host: this.#host, port: this.#port };
      const message = `The HTTP server can't listen on ${details.host}:${details.port}. Check HTTP_HOST and PORT: ${messageOf(cause)}`;
      throw new ActorError('ACTOR_BIND_FAILED', message, { details, cause });
    }
  }
}

/** Node.js has `reusePort` from 22.12 and 23.1. Bun and Deno report a version of Node.js, but have their own servers. */
function canSharePort(): boolean {
  const { node, bun, deno } = process.versions;
  const [major = 0, minor = 0] = node.split('.').map(Number);
  const hasReusePort = major >= 24 || (major === 23 && minor >= 1) || (major === 22 && minor >= 12);
  return process.platform === 'linux' && hasReusePort && bun === undefined && deno === undefined;
}
