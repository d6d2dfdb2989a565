// Reads a connection string and the PG* variables. The `pg` driver parses some malformed strings as another address,
// ignores most variables, and plans to stop verifying the server for some values of `sslmode`. So this file decides
// about TLS itself, and rejects what the driver would get wrong.

import { readFileSync } from 'node:fs';
import { type ConnectionOptions, createSecureContext, type SecureVersion } from 'node:tls';

import type { ActorError } from '@actor/core';
import { messageOf, optionsError, readCertificates } from '@actor/core/plugin';
import pg from 'pg';

export interface ConnectionSettings {
  /** The driver's options. Their connection string has no parameter for TLS. */
  readonly config: pg.ClientConfig;
  /** The host and the port. */
  readonly address: string;
  /** Reads the certificate files. It is undefined if connections don't use TLS. */
  readonly readTls: (() => ConnectionOptions) | undefined;
  /** Whether to continue without TLS if the server has none. */
  readonly isTlsOptional: boolean;
  readonly requiresChannelBinding: boolean;
  readonly hasStatementTimeout: boolean;
}

/** Returns a parameter of the connection string, or else its environment variable. */
type Lookup = (name: string) => string | undefined;

/**
 * Matches a connection string with a `#`, or whose password contains an unescaped `/` or `?`. The driver would mistake
 * the user name in such a string for the host. A valid string whose database name contains `@` doesn't match.
 */
const unescapedPasswordPattern = /^[\w+.-]+:\/\/([^@/?]*:[^@/?]*[/?][^=]*@[^?]*\/|.*#)/;
const formHint = 'use the form postgres://user:password@host:5432/database';
const encodingHint = `${formHint}, and encode the user and the password with encodeURIComponent()`;

/** What a connection does about TLS. `optional` uses it without a check, if the server offers it. */
type TlsMode = 'disable' | 'optional' | 'no-verify' | 'verify-ca' | 'verify-full';

/** The values of `sslmode`, and of the driver's `ssl`, that don't verify the server. */
const unverifiedModes: Readonly<Record<string, TlsMode>> = {
  disable: 'disable',
  false: 'disable',
  0: 'disable',
  'no-verify': 'no-verify',
};

/** The values that each parameter may have. Ignoring another would reach another server, or skip a check. */
const allowedValues: Readonly<Record<string, readonly string[]>> = {
  sslmode: ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full', 'no-verify'],
  ssl: ['true', '1', 'false', '0', 'no-verify'],
  sslnegotiation: ['postgres', 'direct'],
  sslcertmode: ['allow'],
  channel_binding: ['disable', 'prefer', 'require'],
  gssencmode: ['disable', 'prefer'],
  dbname: [],
  hostaddr: [],
  service: [],
  require_auth: [],
  requirepeer: [],
  requiressl: ['0'],
  sslcrl: [],
  sslcrldir: [],
};

const variableOf = (name: string): string => `PG${name.replaceAll('_', '').toUpperCase()}`;
const parametersWithoutVariable = new Set(['ssl', 'sslpassword', 'dbname']);

/**
 * Returns the settings of a connection string, after it has read the files that they name.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, with a message that omits the password.
 */
export function readConnectionString(text = ''): ConnectionSettings {
  if (text !== '' && !/^([/?]|socket:|[\w+.-]+:\/)/.test(text)) throw unusable(formHint);
  if (unescapedPasswordPattern.test(text)) throw unusable(encodingHint);
  const query = /\?(.*)/s.exec(text)?.[1] ?? '';
  const parameters = new Map(new URLSearchParams(query));
  const lookup: Lookup = (name) =>
    parameters.get(name) ||
    (!parametersWithoutVariable.has(name) && process.env[variableOf(name)]) ||
    undefined;
  for (const [name, allowed] of Object.entries(allowedValues)) {
    const value = lookup(name);
    if (value === undefined || allowed.includes(value)) continue;
    const source = parameters.get(name) ? name : variableOf(name);
    throw unusable(
      allowed.length > 0
        ? `set ${source} to one of: ${allowed.join(', ')}`
        : `remove ${source}, which is not supported, and ${formHint}`,
    );
  }

  const others = query
    .split('&')
    .filter((pair) => ![...new URLSearchParams(pair).keys()][0]?.startsWith('ssl'));
  const connectionString = text.slice(0, text.length - query.length) + others.join('&');
  const { host, port } = readAddress(connectionString);
  const isDirect = lookup('sslnegotiation') === 'direct';
  // A server offers no TLS on a Unix socket.
  const mode = host.startsWith('/') ? 'disable' : readTlsMode(parameters, lookup);
  const readTls = mode === 'disable' ? undefined : () => readTlsOptions(mode, lookup);
  readTls?.();
  const binding = lookup('channel_binding') ?? 'disable';
  // The types of `pg` lack some of its options.
  const config = {
    connectionString,
    ssl: readTls !== undefined,
    sslnegotiation: isDirect && readTls !== undefined ? 'direct' : 'postgres',
    enableChannelBinding: binding !== 'disable',
  } as const;
  return {
    config,
    address: `${host}:${port}`,
    readTls,
    isTlsOptional: mode === 'optional',
    requiresChannelBinding: binding === 'require',
    hasStatementTimeout: parameters.has('statement_timeout'),
  };
}

function readAddress(connectionString: string): { readonly host: string; readonly port: number } {
  let client: pg.Client;
  try {
    client = new pg.Client({ connectionString, ssl: true });
  } catch (error) {
    throw unusable(encodingHint, error);
  }
  if (client.host.includes(',')) throw unusable('name a single host, which leads to the primary');
  if (!(client.port >= 0 && client.port <= 65_535))
    throw unusable('set the port to a number from 0 to 65535');
  return client;
}

/**
 * Whatever asks for TLS verifies the server, unless it explicitly opts out. No variable weakens what the URL asks for.
 * Both hold in `pg` 8 too, and deployments rely on them.
 */
function readTlsMode(parameters: ReadonlyMap<string, string>, lookup: Lookup): TlsMode {
  const inUrl: Lookup = (name) => parameters.get(name) || undefined;
  const sslmode = inUrl('sslmode');
  if (inUrl('uselibpqcompat') === 'true') {
    if (sslmode === 'prefer' || (sslmode === 'require' && lookup('sslrootcert') === undefined))
      return 'no-verify';
    if (sslmode === 'require' || sslmode === 'verify-ca') return 'verify-ca';
  }
  const impliedBy = (source: Lookup): string | undefined =>
    (source('sslrootcert') ?? source('sslcert')) !== undefined || source('sslnegotiation') === 'direct'
      ? 'verify-full'
      : undefined;
  // `pg` ignores PGSSLMODE=allow, so a deployment may use it with a server that has no TLS.
  const variable = lookup('sslmode') === 'allow' ? undefined : lookup('sslmode');
  const given = sslmode ?? impliedBy(inUrl) ?? inUrl('ssl') ?? variable ?? impliedBy(lookup);
  return given === undefined ? 'optional' : (unverifiedModes[given] ?? 'verify-full');
}

function readTlsOptions(mode: TlsMode, lookup: Lookup): ConnectionOptions {
  const root = lookup('sslrootcert');
  if (root === 'system' && mode !== 'verify-full')
    throw unusable(
      'set sslmode=verify-full, because sslrootcert=system trusts certificates that anyone can get',
    );
  if (root === undefined && mode === 'verify-ca')
    throw unusable("set sslrootcert to your provider's CA file, which sslmode=verify-ca needs");
  const read = <T>(name: string, parse: (bytes: Buffer) => T): T | undefined => {
    const path = lookup(name);
    if (path === undefined) return undefined;
    // The error of the file system would quote a key that was pasted in place of its path.
    if (path.includes('-----BEGIN')) throw unusable(`set ${name} to the path of a file, not to its contents`);
    try {
      return parse(readFileSync(path));
    } catch (error) {
      throw unusable(
        `check the file "${path}" of ${name} or ${variableOf(name)}: ${messageOf(error)}`,
        error,
      );
    }
  };
  const ca = root === 'system' ? undefined : read('sslrootcert', readCertificates);
  const [cert, key] = [read('sslcert', String), read('sslkey', String)];
  if ((cert === undefined) !== (key === undefined)) throw unusable('set both sslcert and sslkey');
  const minVersion = lookup('ssl_min_protocol_version') as SecureVersion | undefined;
  const maxVersion = lookup('ssl_max_protocol_version') as SecureVersion | undefined;
  try {
    return {
      secureContext: createSecureContext({
        ca,
        cert,
        key,
        passphrase: lookup('sslpassword'),
        minVersion,
        maxVersion,
      }),
      ...(mode === 'verify-ca' && { checkServerIdentity: () => undefined }),
      ...((mode === 'optional' || mode === 'no-verify') && { rejectUnauthorized: false }),
    };
  } catch (error) {
    throw unusable(`check sslcert, sslkey, sslpassword and the TLS versions: ${messageOf(error)}`, error);
  }
}

const unusable = (remedy: string, cause?: unknown): ActorError =>
  optionsError([{ path: 'connectionString', message: `can't be used: ${remedy}` }], { cause });
