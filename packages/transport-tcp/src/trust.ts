// Derives the security mode from the settings, and validates changes of secrets and certificates at runtime.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { X509Certificate } from 'node:crypto';
import { lineEndVariants, readCertificates, type TransportContext } from '@actor/core/plugin';
import { invalidOption, type TcpSettings } from './options.ts';
import {
  certificateSecurity,
  certificateUri,
  certificateNodeUris,
  plainSecurity,
  secretSecurity,
  type Security,
  type TlsIdentity,
} from './security.ts';

/**
 * Returns the security mode for the settings.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the certificate is unusable or belongs to another node.
 */
export function makeSecurity(
  { secrets, tls }: TcpSettings,
  { clusterName, nodeId }: TransportContext,
): Security {
  if (secrets.length > 0) {
    assertPreSharedKeySupport();
    return secretSecurity([...secrets, ...secrets.flatMap(secretLineEndingVariants)], clusterName);
  }
  if (tls === undefined) return plainSecurity();
  let security: Security;
  let names: readonly string[];
  try {
    security = certificateSecurity(tls, clusterName);
    names = certificateNodeUris(tls.cert);
  } catch (cause) {
    throw invalidOption('transport.tls', 'must have a matching cert, key and ca in PEM format', cause);
  }
  // Without this check, the node would start and every peer would refuse it.
  const own = certificateUri(clusterName, nodeId);
  if (names.includes(own)) return security;
  throw invalidOption(
    'transport.tls.cert',
    `was not issued for this node: it needs the SAN URI ${own}, and has ${names.join(', ') || 'none'}`,
  );
}

/**
 * Rejects a secret on the runtimes whose node:tls ignores `pskCallback`. There, every handshake would fail as
 * if the secrets differed.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID
 */
function assertPreSharedKeySupport(): void {
  const runtime = ['Bun', 'Deno'].find((name) => name in globalThis);
  if (runtime === undefined) return;
  throw invalidOption(
    'transport.secret',
    `is not supported on ${runtime}, which lacks TLS pre-shared keys. Use certificates with tcp({ tls }), or run this node on Node.js`,
  );
}

/**
 * Rejects new TLS settings with a certificate that every peer would refuse. On a running node,
 * the mistake would otherwise show only when a link is lost.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID
 */
export function assertUsableCertificate(
  tls: TlsIdentity,
  before: TlsIdentity | undefined,
  wallMs: number,
): void {
  // Reject the change if this node would stop trusting its own certificate, because its CA is missing from
  // `ca`. Peers with the same `ca` would refuse this node. Allow the change if the node didn't trust its own
  // certificate before either, because some nodes deliberately list only the CAs of their peers.
  if (before !== undefined && trustsOwnCertificate(before) && !trustsOwnCertificate(tls))
    throw invalidOption(
      'transport.tls.cert',
      'is signed by none of the authorities in ca: add an authority before using its certificates, and remove it only after replacing them',
    );
  const { validFrom, validTo } = new X509Certificate(tls.cert);
  if (wallMs >= Date.parse(validFrom) && wallMs <= Date.parse(validTo)) return;
  throw invalidOption(
    'transport.tls.cert',
    `is not valid now: its validity period is from ${validFrom} to ${validTo}`,
  );
}

/** Returns whether the change removes a secret or CA that was accepted before. */
export function revokesSecretOrCa(before: TcpSettings, after: TcpSettings): boolean {
  const kept = new Set(trustedCredentials(after));
  return trustedCredentials(before).some((one) => !kept.has(one));
}

function trustedCredentials({ secrets, tls }: TcpSettings): readonly string[] {
  return tls === undefined ? secrets.map(toLatin1) : parseCertificates(tls.ca).map(String);
}

function trustsOwnCertificate({ cert, ca }: TlsIdentity): boolean {
  const authorities = parseCertificates(ca);
  return parseCertificates(cert).some((own) => authorities.some(({ publicKey }) => own.verify(publicKey)));
}

export const parseCertificates = (texts: TlsIdentity['ca']): readonly X509Certificate[] =>
  [texts]
    .flat()
    .flatMap(readCertificates)
    .map((pem) => new X509Certificate(pem));

const secretLineEndingVariants = (secret: string | Uint8Array): readonly Uint8Array[] =>
  lineEndVariants(toLatin1(secret)).map((text) => Buffer.from(text, 'latin1'));

const toLatin1 = (one: string | Uint8Array): string => Buffer.from(one).toString('latin1');
