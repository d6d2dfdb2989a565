// Reads the settings with which the nodes of a cluster reach and authenticate each other.

import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { messageOf, type TransportFactory } from '@actor/core/plugin';
import { tcp } from '@actor/transport-tcp';
import { exitWithError } from './exit.ts';
import { isDevelopment, isSet, readHost, readNodePort, readSecret, readSetting } from './settings.ts';

/** Returns the address on which other nodes reach this one. */
export function readNodeAddress(): { readonly host: string; readonly port: number } {
  const fallback = isDevelopment()
    ? '127.0.0.1'
    : Object.values(networkInterfaces())
        .flat()
        .find((entry) => entry?.family === 'IPv4' && !entry.internal)?.address;
  return { host: readHost('NODE_HOST', 'the address of this machine', fallback), port: readNodePort() };
}

export const usesCertificates = (): boolean =>
  ['CLUSTER_CERT_FILE', 'CLUSTER_KEY_FILE', 'CLUSTER_CA_FILE'].some(isSet);

/** Returns a TCP transport that authenticates with the certificate files, or else with the secret. */
export function readTransport(): TransportFactory {
  if (!usesCertificates()) {
    const runtime = ['Bun', 'Deno'].find((name) => name in globalThis);
    if (runtime === undefined) return tcp({ secret: readSecret('CLUSTER_SECRET') });
    exitWithError(
      `${runtime} can't use CLUSTER_SECRET. Set CLUSTER_CERT_FILE, CLUSTER_KEY_FILE and CLUSTER_CA_FILE instead, or use Node.js.`,
    );
  }
  if (isSet('CLUSTER_SECRET'))
    exitWithError('Both CLUSTER_SECRET and certificate files are set. Remove one of them, also from .env.');
  const tls = {
    cert: readPemFile('CLUSTER_CERT_FILE', "this node's certificate"),
    key: readPemFile('CLUSTER_KEY_FILE', "this node's private key"),
    ca: readPemFile('CLUSTER_CA_FILE', "the certificate of the cluster's CA"),
  };
  return tcp({ tls });
}

function readPemFile(name: string, contents: string): string {
  const expected = `the path of a PEM file with ${contents}`;
  // The error of the file system would quote a key that was pasted in place of its path.
  const path = readSetting(name, (text) => !text.includes('-----BEGIN'), expected);
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    exitWithError(`Can't read ${name}: ${messageOf(error)}`);
  }
  return text.includes('-----BEGIN ') ? text : exitWithError(`${name} is invalid. Set it to ${expected}.`);
}
