// A proxy for one direction of dialling between two machines, which the test can cut.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type NetConnectOpts, type Socket } from 'node:net';

/** The ends that see their connections close during a cut. Any other end only hears nothing. */
export interface Cut {
  readonly closesClient: boolean;
  readonly closesServer: boolean;
}

/** How long a dropped connection stays open, as until TCP keepalive gives up. */
const droppedLifetimeMs = 30_000;

interface Connection {
  readonly client: Socket;
  /** Undefined while a cut holds the connection back. */
  server: Socket | undefined;
  isDropped: boolean;
}

export class Proxy {
  /** The number of connections that the proxy has accepted. */
  accepted = 0;
  readonly #listener = createServer({ noDelay: true }, (client) => this.#accept(client));
  readonly #connections = new Set<Connection>();
  readonly #target: () => NetConnectOpts;
  #cut: Cut | undefined;

  /** @param target - returns the address for a new connection */
  constructor(target: () => NetConnectOpts) {
    this.#target = target;
  }

  /** Listens on a Unix socket, or else on a free loopback port. */
  async listen(path?: string): Promise<void> {
    await once(
      this.#listener.listen(path === undefined ? { host: '127.0.0.1', port: 0 } : { path }),
      'listening',
    );
  }

  get port(): number {
    return (this.#listener.address() as AddressInfo).port;
  }

  cut(cut: Cut): void {
    this.#cut = cut;
    for (const { client, server } of this.#connections) {
      client.pause();
      server?.pause();
      if (cut.closesClient) client.destroy();
      if (cut.closesServer) server?.destroy();
    }
  }

  /** Ends the cut. What it held back is delivered late, as TCP would retransmit it. */
  heal(): void {
    this.#cut = undefined;
    for (const connection of this.#connections) this.#advance(connection);
  }

  /** Discards the traffic of the current connections, as a firewall does that has lost their state. */
  dropConnections(): void {
    for (const connection of this.#connections) {
      connection.isDropped = true;
      setTimeout(() => this.#destroy(connection), droppedLifetimeMs).unref();
    }
  }

  close(): void {
    this.#listener.close();
    for (const connection of this.#connections) this.#destroy(connection);
  }

  #accept(client: Socket): void {
    this.accepted += 1;
    const connection: Connection = { client, server: undefined, isDropped: false };
    this.#connections.add(connection);
    this.#relay(connection, client.pause(), () => connection.server);
    if (this.#cut?.closesClient) client.destroy();
    this.#advance(connection);
  }

  #relay(connection: Connection, from: Socket, to: () => Socket | undefined): void {
    from.on('data', (bytes) => {
      if (!connection.isDropped && to()?.writable) to()?.write(bytes);
    });
    from.on('error', () => {});
    from.on('close', () => this.#advance(connection));
  }

  /** Connects to the server, resumes the traffic and passes on a close, unless the network prevents it. */
  #advance(connection: Connection): void {
    if (this.#cut !== undefined || connection.isDropped) return;
    const { client } = connection;
    if (connection.server === undefined && !client.destroyed) {
      connection.server = connect({ ...this.#target(), noDelay: true });
      this.#relay(connection, connection.server, () => client);
    }
    const { server } = connection;
    client.resume();
    server?.resume();
    if (!client.destroyed && !server?.destroyed) return;
    client.destroySoon();
    server?.destroySoon();
    this.#connections.delete(connection);
  }

  #destroy(connection: Connection): void {
    connection.client.destroy();
    connection.server?.destroy();
    this.#connections.delete(connection);
  }
}
