// Authenticates connections. A shared secret is used as a TLS 1.3 external pre-shared key, and certificates
// are used for mutual TLS. In both cases node:tls authenticates the peer before any byte of its hello is
// read; there is no custom cryptographic handshake.

import { hkdfSync, X509Certificate } from 'node:crypto';
import { connect as connectTcp, type Socket } from 'node:net';
import {
  connect as connectTls,
  createSecureContext,
  createServer,
  type TLSSocket,
  type TlsOptions,
} from 'node:tls';
import { ActorError, formatAddress, type NodeAddress } from '@actor/core';
import { type PeerIdentity, readCertificates } from '@actor/core/plugin';

/**
 * A node's TLS identity in PEM format. Each certificate must have the SAN URI
 * `actor://<clusterName>/<nodeId>`, with both parts percent-encoded.
 */
export interface TlsIdentity {
  /** The node's certificate in PEM format, with the SAN URI `actor://<clusterName>/<nodeId>`. */
  readonly cert: string | Uint8Array;
  /** The private key of `cert`, in PEM format. */
  readonly key: string | Uint8Array;
  /** The trusted CA certificates. The system's CAs are not trusted. */
  readonly ca: string | Uint8Array | readonly (string | Uint8Array)[];
}

/** Authenticates the sockets that a listener accepts. */
export interface Acceptor {
  accept(raw: Socket): void;
  close(): void;
}
interface AcceptorEvents {
  onSecure(socket: Socket): void;
  /**
   * Called when the peer presented no trusted certificate. The peer considers itself connected, and nothing
   * has been read from it.
   */
  onUnauthenticated(socket: Socket, error: Error): void;
  onRefused(error: Error, from: string | undefined): void;
}

export interface Security {
  readonly authenticated: boolean;
  /**
   * Connects to the address. `onSecure` is called once, when the TLS handshake, if any, has authenticated the
   * peer.
   */
  dial(to: NodeAddress, onSecure: (socket: Socket) => void): Socket;
  acceptor(events: AcceptorEvents): Acceptor;
  /** Returns whether the peer's certificate belongs to the node named in its hello. */
  verifyIdentity(socket: Socket, peer: PeerIdentity): boolean;
}

/** Returns a security mode without authentication, which trusts any process that can reach the port. */
export function plainSecurity(): Security {
  return {
    authenticated: false,
    dial: ({ host, port }, onSecure) => {
      const socket = connectTcp({ host, port, noDelay: true }, () => onSecure(socket));
      return socket;
    },
    acceptor: (events) => ({ accept: (raw) => events.onSecure(raw), close: () => {} }),
    verifyIdentity: () => true,
  };
}

const tls13 = {
  minVersion: 'TLSv1.3',
  maxVersion: 'TLSv1.3',
  // Allow only classic key exchange groups. Node 22 doesn't report the post-quantum hybrid groups of newer
  // OpenSSL versions, so `requireEphemeralKey` would reject a connection that uses one.
  ecdhCurve: 'X25519:P-256',
} as const;

/**
 * Returns a security mode based on shared secrets. Anyone with a secret can claim any node id.
 * @param secrets - The first is used for dialing, and all of them are accepted.
 */
export function secretSecurity(secrets: readonly (string | Uint8Array)[], clusterName: string): Security {
  const keys = secrets.map((secret) => deriveKey(secret, clusterName));
  const [current] = keys;
  if (current === undefined)
    throw new ActorError('ACTOR_ASSERTION', 'Assertion failed: at least one secret is required.');
  const byIdentity = new Map(keys.map((key) => [key.identity, key.psk]));
  const shared = { ...tls13, ciphers: 'TLS_AES_128_GCM_SHA256' };
  return {
    authenticated: true,
    dial: (to, onSecure) => {
      const socket = connectTls(
        {
          ...shared,
          host: to.host,
          port: to.port,
          pskCallback: () => ({ psk: current.psk, identity: current.identity }),
          // Reject every server certificate. TLS lets a server present a certificate instead of proving that
          // it knows the pre-shared key, and anyone can obtain a certificate that the system trusts.
          checkServerIdentity: () =>
            tlsError(
              'ERR_TLS_NO_SECRET',
              'The peer presented a certificate instead of proving the shared secret.',
            ),
        },
        () => requireEphemeralKey(socket, onSecure),
      );
      return socket;
    },
    acceptor: (events) =>
      tlsAcceptor({ ...shared, pskCallback: (_, identity) => byIdentity.get(identity) ?? null }, events),
    verifyIdentity: () => true,
  };
}

/**
 * Returns a security mode based on mutual TLS. Both sides must present a certificate from a trusted CA that
 * names their own node.
 * @throws the error of node:tls if a certificate or key is invalid.
 */
export function certificateSecurity(identity: TlsIdentity, clusterName: string): Security {
  const tlsOptions = {
    ...tls13,
    cert: asPem(identity.cert),
    key: asPem(identity.key),
    ca: [identity.ca].flat().flatMap(readCertificates),
    rejectUnauthorized: true,
  };
  // Create the TLS context once instead of on every dial. This also reports an invalid certificate as a
  // configuration error right away.
  const secureContext = createSecureContext(tlsOptions);
  return {
    authenticated: true,
    dial: (to, onSecure) => {
      const socket = connectTls(
        // The certificate is checked against the node id in the hello later, not against the host name.
        { ...tlsOptions, secureContext, host: to.host, port: to.port, checkServerIdentity: () => undefined },
        // Deno doesn't report the key exchange. Its TLS library implements only ephemeral ones.
        () =>
          'Deno' in globalThis ? onSecure(socket.setNoDelay(true)) : requireEphemeralKey(socket, onSecure),
      );
      return socket;
    },
    // Verify the client certificate in `checkClientCertificate` instead of with `rejectUnauthorized`. In TLS
    // 1.3 the dialer finishes its handshake before its certificate is verified, so it would only see a closed
    // connection and never learn the reason.
    acceptor: (events) =>
      tlsAcceptor(
        { ...tlsOptions, requestCert: true, rejectUnauthorized: false },
        events,
        checkClientCertificate,
      ),
    verifyIdentity: (socket, { nodeId }) => {
      const names = (socket as TLSSocket).getPeerX509Certificate()?.subjectAltName;
      return names !== undefined && uriNames(names).includes(certificateUri(clusterName, nodeId));
    },
  };
}

/**
 * Returns the node URIs in a certificate.
 * @throws the error of node:crypto if `cert` is not a certificate.
 */
export function certificateNodeUris(cert: string | Uint8Array): readonly string[] {
  return uriNames(new X509Certificate(cert).subjectAltName ?? '').filter((name) => name.startsWith('actor:'));
}

/**
 * Returns the SAN URI that a node's certificate must contain.
 *
 * @example
 * ```ts
 * import { certificateUri } from '@actor/transport-tcp';
 *
 * export const uri = certificateUri('shop', 'node-1'); // 'actor://shop/node-1'
 * ```
 */
export function certificateUri(clusterName: string, nodeId: string): string {
  return `actor://${encodeURIComponent(clusterName)}/${encodeURIComponent(nodeId)}`;
}

/**
 * Returns the URI entries of a subject alternative name in Node's string format, which quotes entries that
 * contain special characters.
 */
export function uriNames(subjectAltName: string): readonly string[] {
  return [...subjectAltName.matchAll(/(?:^|, )([A-Za-z ]+):("(?:[^"\\]|\\.)*"|[^,]*)/g)]
    .filter(([, kind]) => kind === 'URI')
    .map(([, , name = '']) => (name.startsWith('"') ? (JSON.parse(name) as string) : name));
}

/** Converts the error of a connecting socket to an ActorError. */
export function dialError(error: Error & { code?: string; syscall?: string }, to: NodeAddress): ActorError {
  if (isTlsError(error)) {
    return new ActorError(
      'ACTOR_UNAUTHENTICATED',
      `TLS authentication with the node at ${formatAddress(to)} failed. Check that both nodes have ` +
        'the same secret, cluster name and certificate authorities.',
      { details: { host: to.host, port: to.port }, cause: error },
    );
  }
  return unreachableError(to, describeNetworkError(error), { cause: error });
}

export function unreachableError(to: NodeAddress, why: string, options?: ErrorOptions): ActorError {
  return new ActorError('ACTOR_NO_ROUTE', `${formatAddress(to)} can't be reached: ${why}.`, {
    ...options,
    details: { host: to.host, port: to.port },
  });
}

// The error for a host name with several addresses, such as `localhost`, has an empty message.
function describeNetworkError(error: Error & { code?: string }): string {
  return error.message === '' ? (error.code ?? error.name) : error.message;
}

// Returns whether a connection error comes from TLS rather than from the network. As a rule, network errors
// have a `syscall` property and TLS errors don't. Two network errors lack it and are checked separately: a
// connection reset during the TLS handshake, and the AggregateError for a host name with several addresses.
function isTlsError(error: Error & { code?: string; syscall?: string }): boolean {
  const { code, syscall } = error;
  if (code === undefined || code === 'ECONNRESET' || code === 'ERR_SOCKET_BAD_PORT') return false;
  if (error instanceof AggregateError) return false;
  return code === 'EPROTO' || syscall === undefined;
}

interface DerivedKey {
  readonly psk: Buffer;
  readonly identity: string;
}

// Derives the TLS pre-shared key and its public identifier (PSK identity) from the secret and the cluster
// name. The identifier lets a listener with several secrets pick the right key, and reveals neither the
// secret nor the name. An eavesdropper could use it to guess a weak secret offline. That adds no risk,
// because any recorded TLS handshake allows the same.
function deriveKey(secret: string | Uint8Array, clusterName: string): DerivedKey {
  const derive = (purpose: string, bytes: number): Buffer =>
    Buffer.from(hkdfSync('sha256', secret, clusterName, `@actor/transport-tcp ${purpose}`, bytes));
  return { psk: derive('key', 32), identity: derive('identity', 16).toString('hex') };
}

// Returns an acceptor that performs the TLS handshake on sockets that are already connected. The TLS server
// doesn't listen itself, so that the listener can apply its connection limits and timeout first.
function tlsAcceptor(
  options: TlsOptions,
  events: AcceptorEvents,
  verifyPeer: (socket: TLSSocket) => Error | undefined = () => undefined,
): Acceptor {
  const server = createServer(options, (socket) => {
    const peerError = verifyPeer(socket);
    if (peerError === undefined) events.onSecure(socket);
    else events.onUnauthenticated(socket, peerError);
  });
  server.on('tlsClientError', (error, socket) => events.onRefused(error, socket.remoteAddress));
  return { accept: (raw) => void server.emit('connection', raw), close: () => void server.close() };
}

/**
 * Returns an error if the dialer's certificate is missing or untrusted. Its presence is checked explicitly,
 * because Node reports a resumed TLS session as authorized even without a certificate.
 */
function checkClientCertificate(socket: TLSSocket): Error | undefined {
  if (socket.getPeerX509Certificate() === undefined) {
    return tlsError('ERR_TLS_NO_CERTIFICATE', 'The peer presented no certificate.');
  }
  if (socket.authorized) return undefined;
  // Despite its declared type, this is an OpenSSL code such as `CERT_HAS_EXPIRED`.
  const code = String(socket.authorizationError);
  return tlsError(code, `The peer's certificate was rejected: ${code}.`);
}

// Calls `onSecure` if the TLS handshake used an ephemeral key, and otherwise closes the socket. Without an
// ephemeral key, anyone who later learns the secret could decrypt recorded connections.
function requireEphemeralKey(socket: TLSSocket, onSecure: (socket: Socket) => void): void {
  socket.setNoDelay(true);
  const exchange = socket.getEphemeralKeyInfo();
  if (exchange !== null && 'type' in exchange) {
    onSecure(socket);
    return;
  }
  socket.destroy(tlsError('ERR_TLS_NO_EPHEMERAL_KEY', 'The TLS handshake did not use an ephemeral key.'));
}

function tlsError(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}

function asPem(value: string | Uint8Array): string | Buffer {
  return typeof value === 'string' ? value : Buffer.from(value);
}
