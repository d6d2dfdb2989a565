// Whom a node trusts by its settings, and whether other settings take that trust from anybody.

/* oxlint-disable no-restricted-globals -- dates are values here, and no clock is read */

import { X509Certificate } from 'node:crypto';
import { lineEndVariants, type TransportContext } from '@actor/core/plugin';
import { invalid, type TcpSettings } from './options.ts';
import {
  certificateSecurity,
  certificateUri,
  nodesOf,
  plainSecurity,
  secretSecurity,
  type Security,
  type TlsIdentity,
} from './security.ts';

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID for a certificate that can't be used, or is another node's. */
export function makeSecurity(
  { secrets, tls }: TcpSettings,
  { clusterName, nodeId }: TransportContext,
): Security {
  if (secrets.length > 0)
    return secretSecurity({ secrets: [...secrets, ...secrets.flatMap(spellingsOf)] }, clusterName);
  if (tls === undefined) return plainSecurity();
  let security: Security;
  let names: readonly string[];
  try {
    security = certificateSecurity(tls, clusterName);
    names = nodesOf(tls.cert);
  } catch (cause) {
    throw invalid('transport.tls', 'must have cert, key and ca as PEM texts that belong together', cause);
  }
  // Else the node would start, and each peer would refuse it.
  const own = certificateUri(clusterName, nodeId);
  if (names.includes(own)) return security;
  throw invalid(
    'transport.tls.cert',
    `is not this node's: it needs the SAN URI ${own}, and has ${names.join(', ') || 'none'}`,
  );
}

/**
 * A running node must not give up a certificate that works for one that every peer refuses, or all authorities: that would show only when a link is lost.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID
 */
export function demandUsable(tls: TlsIdentity, before: TlsIdentity | undefined, wallMs: number): void {
  if (authoritiesOf(tls).length === 0)
    throw invalid('transport.tls.ca', 'must have at least one certificate, as PEM text');
  // Nodes that list only the certificates of the others have never accepted their own.
  if (before !== undefined && acceptsOwn(before) && !acceptsOwn(tls))
    throw invalid(
      'transport.tls.cert',
      'is signed by none of the authorities in ca: add an authority before its certificates, and take it away after them',
    );
  const { validFrom, validTo } = new X509Certificate(tls.cert);
  if (wallMs >= Date.parse(validFrom) && wallMs <= Date.parse(validTo)) return;
  throw invalid('transport.tls.cert', `is not valid now: its time is from ${validFrom} to ${validTo}`);
}

/**
 * Rejects a new secret that differs from the old one only in a final line break: peers of earlier releases accept only their own spelling.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID
 */
export function refuseLookalike(before: TcpSettings, after: TcpSettings): void {
  const [had, has] = [before.secrets.map(textOf), after.secrets.map(textOf)];
  const bare = (secret: string): string => secret.replace(/\r?\n$/, '');
  const withdrawn = had.filter((secret) => !has.includes(secret)).map(bare);
  if (!has.some((secret) => !had.includes(secret) && withdrawn.includes(bare(secret)))) return;
  const why =
    'would replace a secret by one that differs only in a line end, which the other nodes don’t accept';
  throw invalid('transport.secret', why);
}

/** Whether a secret or an authority was accepted before, and is not any more. */
export function isRevoking(before: TcpSettings, after: TcpSettings): boolean {
  const kept = new Set(acceptedBy(after));
  return acceptedBy(before).some((one) => !kept.has(one));
}

function acceptedBy({ secrets, tls }: TcpSettings): readonly string[] {
  return tls === undefined ? secrets.map(textOf) : authoritiesOf(tls);
}

function acceptsOwn({ cert, ca }: TlsIdentity): boolean {
  const authorities = certificatesOf(ca);
  return certificatesOf(cert).some((own) => authorities.some(({ publicKey }) => own.verify(publicKey)));
}

/** As TLS does, it skips what is no certificate. */
function certificatesOf(texts: TlsIdentity['ca']): readonly X509Certificate[] {
  return blocksOf(texts).flatMap((pem) => {
    try {
      return [new X509Certificate(pem)];
    } catch {
      return [];
    }
  });
}

const authoritiesOf = ({ ca }: TlsIdentity): readonly string[] =>
  blocksOf(ca).map((pem) => pem.replace(/\s/g, ''));

/** One text may hold several. */
const blocksOf = (texts: TlsIdentity['ca']): readonly string[] =>
  [texts].flat().flatMap((one) => textOf(one).match(/-----BEGIN[^]*?-----END[^-]*-----/g) ?? []);

const spellingsOf = (secret: string | Uint8Array): readonly Uint8Array[] =>
  lineEndVariants(textOf(secret)).map((text) => Buffer.from(text, 'latin1'));

const textOf = (one: string | Uint8Array): string => Buffer.from(one).toString('latin1');
