// A TCP proxy in the test's own process, with which a test can cut the connections between two processes.

import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { once } from 'node:events';

export type Cut = 'silent' | 'refused';

export class Proxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #dropped = new WeakSet<Socket>();
  readonly #rewrite: ((first: Buffer) => Buffer) | undefined;
  #target = 0;
  #cut: Cut | undefined;

  private constructor(rewrite?: (first: Buffer) => Buffer) {
    this.#rewrite = rewrite;
    this.#server = createServer((socket) => this.#accept(socket));
  }

  /** Starts a proxy on a free port. `rewrite` transforms the first chunk that each client sends. */
  static async open(rewrite?: (first: Buffer) => Buffer): Promise<Proxy> {
    const proxy = new Proxy(rewrite);
    proxy.#server.listen(0, '127.0.0.1');
    await once(proxy.#server, 'listening');
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Sets the port to which new connections are forwarded. */
  forwardTo(port: number): void {
    this.#target = port;
  }

  /**
   * Cuts the network. `silent` stalls all traffic without closing connections. `refused` closes existing
   * connections and each new one.
   */
  cut(mode: Cut): void {
    this.#cut = mode;
    for (const socket of this.#sockets) {
      if (mode === 'silent') socket.pause();
      else socket.destroy();
    }
  }

  /**
   * Silently drops the traffic of existing connections, as a firewall does when it loses their state. New
   * connections work.
   */
  dropConnections(): void {
    for (const socket of this.#sockets) this.#dropped.add(socket);
  }

  heal(): void {
    this.#cut = undefined;
    for (const socket of this.#sockets) socket.resume();
  }

  async close(): Promise<void> {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await once(this.#server, 'close');
  }

  #accept(socket: Socket): void {
    if (this.#cut === 'refused') {
      socket.destroy();
      return;
    }
    const upstream = connect(this.#target, '127.0.0.1');
    let isFirst = true;
    socket.on('data', (bytes: Buffer) => {
      if (this.#dropped.has(socket)) return;
      upstream.write(isFirst && this.#rewrite !== undefined ? this.#rewrite(bytes) : bytes);
      isFirst = false;
    });
    upstream.on('data', (bytes: Buffer) => this.#dropped.has(upstream) || socket.write(bytes));
    for (const [end, other] of [
      [socket, upstream],
      [upstream, socket],
    ] as const) {
      end.setNoDelay(true);
      this.#sockets.add(end);
      if (this.#cut === 'silent') end.pause();
      end.on('end', () => this.#dropped.has(end) || other.end());
      end.on('error', () => {});
      end.on('close', () => {
        this.#sockets.delete(end);
        if (!this.#dropped.has(end)) other.destroy();
      });
    }
  }
}
