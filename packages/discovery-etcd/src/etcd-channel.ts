// The single gRPC connection to an etcd host. The `etcd3` package has several gRPC service clients
// (key-value, lease, watch), and closes and recreates them after each failure. They all share this
// connection, so that recreating them leaks no connections. gRPC reconnects automatically.

import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { readCertificates } from '@actor/core/plugin';
import grpc from '@grpc/grpc-js';
import type { EtcdSettings } from './options.ts';

/** The maximum response size, enough for 10,000 nodes plus many unrelated values. */
const responseMaxBytes = 64 * 1024 ** 2;
/**
 * The HTTP/2 flow control window. A smaller one would make long listings slow on high-latency connections.
 */
const flowControlWindowBytes = 4 * 1024 ** 2;
/**
 * The interval between gRPC keepalive pings, which stop firewalls from silently dropping an idle connection.
 * etcd rejects intervals below 5,000 ms.
 */
const keepAliveIntervalMs = 6_000;

/** Returns the URL's host and port. `URL` omits a scheme's default port, and gRPC would then dial 443. */
function grpcTarget(url: string): string {
  const { hostname, port, protocol } = new URL(url);
  return `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
}

export class EtcdChannel extends grpc.Channel {
  #hasEnded = false;

  constructor(url: string, settings: EtcdSettings) {
    const { hostname, protocol } = new URL(url);
    const address = hostname.replace(/^\[|\]$/g, '');
    const isSecure = protocol === 'https:';
    const isNamed = isIP(address) === 0;
    super(
      grpcTarget(url),
      isSecure ? createTlsCredentials(settings, isNamed ? undefined : address) : createInsecureCredentials(),
      {
        'grpc.keepalive_time_ms': keepAliveIntervalMs,
        'grpc.keepalive_timeout_ms': settings.requestTimeoutMs,
        'grpc.max_receive_message_length': responseMaxBytes,
        'grpc-node.flow_control_window': flowControlWindowBytes,
        'grpc.initial_reconnect_backoff_ms': 100,
        'grpc.max_reconnect_backoff_ms': 1_000,
        'grpc.enable_http_proxy': 0,
        // Give this channel its own connection. By default, all nodes in one process would share a connection,
        // and no node could close it.
        'grpc.use_local_subchannel_pool': 1,
        // Use a placeholder as the TLS server name if the host is an IP address, because Node 26 rejects an IP
        // address as a server name.
        ...(isSecure && !isNamed ? { 'grpc.ssl_target_name_override': 'etcd' } : {}),
      },
    );
  }

  /** Does nothing, because etcd3 calls it whenever one of the services that share this channel closes. */
  override close(): void {}

  /**
   * Reports SHUTDOWN after `end`. etcd3 may keep polling the state for a while, which would make gRPC
   * reconnect.
   */
  override getConnectivityState(tryToConnect: boolean): grpc.connectivityState {
    return this.#hasEnded ? grpc.connectivityState.SHUTDOWN : super.getConnectivityState(tryToConnect);
  }

  end(): void {
    this.#hasEnded = true;
    super.close();
  }

  get isConnecting(): boolean {
    return this.getConnectivityState(false) === grpc.connectivityState.CONNECTING;
  }
}

const createInsecureCredentials = (): grpc.ChannelCredentials => grpc.credentials.createInsecure();

/**
 * Creates the TLS credentials for a channel.
 * @param address - the IP address to verify the certificate against, if the host has no DNS name
 */
function createTlsCredentials({ credentials = {} }: EtcdSettings, address?: string): grpc.ChannelCredentials {
  const bytesOf = (pem: string | Uint8Array | undefined): Buffer | null =>
    pem === undefined ? null : Buffer.from(pem as string);
  const { rootCertificate, privateKey, certChain } = credentials;
  return grpc.credentials.createSsl(
    bytesOf(rootCertificate === undefined ? undefined : readCertificates(rootCertificate).join('')),
    bytesOf(privateKey),
    bytesOf(certChain),
    address === undefined
      ? {}
      : { checkServerIdentity: (_, certificate) => checkServerIdentity(address, certificate) },
  );
}
