// The `pg` client of the pools that this package creates. It adds the steps of libpq's login that the driver lacks:
// optional TLS, and channel binding that the server can't skip. It also always closes its socket.

import pg from 'pg';

import type { ConnectionSettings } from './connection-string.ts';

/** The members of the driver's connection that its types omit. */
interface DriverConnection extends pg.Connection {
  ssl: unknown;
  attachListeners(stream: pg.Connection['stream']): void;
}

export interface PoolClientConfig extends pg.ClientConfig {
  readonly settings?: ConnectionSettings;
}

export class PoolClient extends pg.Client {
  declare readonly connection: DriverConnection;
  declare readonly processID: number | null;
  /** True until the server has proved that it is the other end of this TLS session, if that is required. */
  lacksChannelBinding = false;

  /** @param config - the options of the pool */
  constructor(config: PoolClientConfig = {}) {
    super(config);
    const { connection } = this;
    // The standard client waits for the server to close the socket, which a dead server never does. Look up
    // `connection.stream` on each call, because `pg` replaces the socket when it switches to TLS.
    const destroySocket = (): void => void connection.stream.destroy();
    connection.on('error', destroySocket);
    for (const event of ['connect', 'sslconnect'])
      connection.on(event, () => void connection.stream.once('finish', destroySocket));

    const { readTls, isTlsOptional, requiresChannelBinding } = config.settings ?? {};
    if (requiresChannelBinding === true) this.#requireChannelBinding();
    if (readTls === undefined) return;
    connection.once('connect', () => {
      try {
        // Each connection reads the files again, so that a renewed certificate needs no restart.
        connection.ssl = readTls();
        if (isTlsOptional === true) this.#acceptServerWithoutTls();
      } catch (error) {
        connection.emit('error', error);
      }
    });
  }

  /** Replaces the driver's listener for the reply to the request for TLS, which is `S` or `N`. */
  #acceptServerWithoutTls(): void {
    const { connection } = this;
    const { stream } = connection;
    const [startTls] = stream.listeners('data');
    stream.removeAllListeners('data').once('data', (reply: Buffer) => {
      if (reply.toString() !== 'N') return void startTls?.(reply);
      connection.attachListeners(stream);
      // This event makes the driver log in.
      connection.emit('sslconnect');
    });
  }

  /** These listeners run before the driver's, so the socket is destroyed before it sends anything about the password. */
  #requireChannelBinding(): void {
    const { connection } = this;
    const refuse = (): void => void connection.emit('error', channelBindingError());
    this.lacksChannelBinding = true;
    connection.on('authenticationCleartextPassword', refuse).on('authenticationMD5Password', refuse);
    connection.on('authenticationSASL', ({ mechanisms }: { readonly mechanisms: readonly string[] }) => {
      if (!mechanisms.includes('SCRAM-SHA-256-PLUS')) refuse();
    });
    // The driver ends the connection if the server's proof in this message is wrong.
    connection.on('authenticationSASLFinal', () => (this.lacksChannelBinding = false));
  }
}

/** Creates an error with the SQLSTATE of a rejected login. */
export function channelBindingError(): Error {
  const message =
    'the server did not use channel binding, which needs TLS and a SCRAM password. Set those up, or remove channel_binding=require';
  return Object.assign(new Error(message), { code: '28000' });
}
