// Connects to real servers with the URLs and variables of hosting providers. The certificate is valid for 127.0.0.1, but
// not for localhost.

import { once } from 'node:events';
import { chownSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';

import { systemRuntime } from '@actor/core';
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';

import { Authority } from '../../discovery-etcd/test/certificates.int.ts';
import { Database } from '../src/connection/database.ts';
import { createPool, type Pool } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const hba = `
hostssl all scram 127.0.0.1/32 scram-sha-256
hostssl all clear 127.0.0.1/32 password
hostssl all holder 127.0.0.1/32 cert
host all shop 127.0.0.1/32 trust
`;
const timeouts = { connectTimeoutMs: 20_000, statementTimeoutMs: 20_000 };

async function findFreePort(): Promise<number> {
  const probe = createServer();
  await once(probe.listen(0, '127.0.0.1'), 'listening');
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), 'close');
  return port;
}

/** Resolves with `TLS` or `plain`, or with the code and the message of the error. */
function outcomeOf(pool: Pool): Promise<string> {
  return new Database({ pool, runtime: systemRuntime(), timeoutMs: 20_000 })
    .query('connecting', { text: 'select ssl from pg_stat_ssl where pid = pg_backend_pid()' })
    .then(({ rows }) => (rows[0]?.['ssl'] === true ? 'TLS' : 'plain'))
    .catch(({ code, message }: Error & { code: string }) => `${code}: ${message}`);
}

describe.skipIf(!hasPostgres)('the URLs of hosting providers', () => {
  const [authority, other] = [new Authority(), new Authority()];
  const servers: PostgresServer[] = [];
  /** The replacements for the upper-case words in the cases. */
  const words: Record<string, string> = {};
  const expand = (text: string): string => text.replaceAll(/\b[A-Z]{2,}\b/g, (word) => words[word] ?? word);

  function write({ dir }: PostgresServer, name: string, text: string): string {
    const [path, { uid, gid }] = [join(dir, name), statSync(dir)];
    writeFileSync(path, text, { mode: 0o600 });
    chownSync(path, uid, gid);
    return path;
  }

  function open(url: string): Pool {
    const pool = createPool({ connectionString: `postgres://${expand(url)}`, max: 1, ...timeouts });
    onTestFinished(() => pool.end());
    return pool;
  }

  beforeAll(async () => {
    const server = new PostgresServer(undefined, { isBehindBouncer: false });
    servers.push(server);
    await server.start();
    const roles = ['scram', 'clear', 'holder'].map((role) => `create role ${role} login password 'secret'`);
    await server.execute("set password_encryption = 'scram-sha-256'", ...roles);
    await server.stop();
    const plain = new PostgresServer(server, { isBehindBouncer: false });
    servers.push(plain);
    const [own, client] = [authority.vouchFor('db.test'), authority.vouchFor('holder')];
    const [port, plainPort] = [await findFreePort(), await findFreePort()];
    Object.assign(words, {
      PORT: `${port}`,
      DB: `127.0.0.1:${port}/postgres`,
      MISNAMED: `localhost:${port}/postgres`,
      PLAIN: `127.0.0.1:${plainPort}/postgres`,
      DIR: server.dir,
      CA: write(server, 'ca.pem', authority.ca),
      OTHER: write(server, 'other.pem', other.ca),
      JOINED: write(server, 'joined.pem', `${rootCertificates[0]?.trimEnd()}${authority.ca}`),
      CERT: write(server, 'client.pem', client.cert),
      KEY: write(server, 'client.key', client.key),
    });
    await plain.start('listen_addresses=127.0.0.1', `port=${plainPort}`);
    await server.start(
      'listen_addresses=127.0.0.1',
      `port=${port}`,
      'ssl=on',
      `ssl_cert_file=${write(server, 'server.pem', own.cert)}`,
      `ssl_key_file=${write(server, 'server.key', own.key)}`,
      `ssl_ca_file=${words['CA']}`,
      `hba_file=${write(server, 'hba.conf', `${hba}local all all trust\n`)}`,
    );
  });
  afterEach(() => void vi.unstubAllEnvs());
  afterAll(() => Promise.all(servers.map((server) => server.remove())));

  const untrusted = /^ACTOR_UNAUTHENTICATED: .* Set sslrootcert.* or sslmode=no-verify/;
  const misnamed = /^ACTOR_UNAUTHENTICATED: .*Use the host name.*uselibpqcompat=true/;
  const unbound = /^ACTOR_UNAUTHENTICATED: .*did not use channel binding/;
  test.each<[string, RegExp]>([
    ['scram:secret@DB', /^TLS$/],
    ['shop@PLAIN', /^plain$/],
    ['shop@DB?sslmode=disable', /^plain$/],
    ['scram:secret@DB?sslmode=disable', /^ACTOR_UNAUTHENTICATED: .*Check the user and sslmode/],
    ...['allow', 'prefer', 'require', 'verify-ca', 'verify-full'].flatMap((mode): [string, RegExp][] => [
      [`shop@PLAIN?sslmode=${mode}`, /^ACTOR_CONFIG_INVALID: .*sslmode=disable/],
      [`scram:secret@DB?sslmode=${mode}`, untrusted],
      [`scram:secret@DB?sslmode=${mode}&sslrootcert=OTHER`, untrusted],
      [`scram:secret@MISNAMED?sslmode=${mode}&sslrootcert=CA`, misnamed],
      [`scram:secret@DB?sslmode=${mode}&sslrootcert=CA`, /^TLS$/],
    ]),
    ['scram:secret@DB?sslmode=no-verify&pgbouncer=true&supa=base-pooler.x', /^TLS$/],
    ['scram:secret@DB?sslmode=require&uselibpqcompat=true', /^TLS$/],
    ['shop@PLAIN?sslmode=prefer&uselibpqcompat=true', /^ACTOR_CONFIG_INVALID: /],
    ['scram:secret@DB?sslmode=require&uselibpqcompat=true&sslrootcert=OTHER', untrusted],
    ['scram:secret@MISNAMED?sslmode=verify-ca&uselibpqcompat=true&sslrootcert=CA', /^TLS$/],
    ['scram:secret@DB?sslmode=verify-ca&uselibpqcompat=true&sslrootcert=OTHER', untrusted],
    ['scram:secret@DB?sslmode=verify-full&sslrootcert=JOINED', /^TLS$/],
    ['scram:secret@DB?sslrootcert=system', untrusted],
    ['scram:secret@DB?ssl=true', untrusted],
    ['scram:secret@DB?sslmode=no-verify&sslrootcert=OTHER', /^TLS$/],
    ['holder@DB?sslmode=verify-ca&sslrootcert=CA&sslcert=CERT&sslkey=KEY', /^TLS$/],
    ['scram:secret@DB?sslmode=require&sslrootcert=CA&channel_binding=require', /^TLS$/],
    ['clear:secret@DB?sslmode=no-verify&channel_binding=prefer', /^TLS$/],
    ['clear:secret@DB?sslmode=no-verify&channel_binding=require', unbound],
    ['shop@DB?sslmode=no-verify&channel_binding=require', unbound],
    ['shop@/postgres?host=DIR&port=PORT&sslmode=require', /^plain$/],
  ])('%s gives %s', async (url, expected) => {
    expect(await outcomeOf(open(url))).toMatch(expected);
  });

  test('the variables complete a URL, whose own parameters come first', async () => {
    const variables = { PGHOST: '127.0.0.1', PGPORT: 'PORT', PGUSER: 'scram', PGPASSWORD: 'secret' };
    const tls = { PGDATABASE: 'postgres', PGSSLMODE: 'verify-full', PGSSLROOTCERT: 'CA' };
    for (const [name, value] of Object.entries({ ...variables, ...tls })) vi.stubEnv(name, expand(value));
    expect(await outcomeOf(open(''))).toBe('TLS');
    expect(await outcomeOf(open('?sslrootcert=OTHER'))).toMatch(untrusted);
  });

  test.each([
    ['require', ''],
    ['prefer', '?uselibpqcompat=true'],
    ['disable', '?sslrootcert=OTHER'],
    ['no-verify', '?ssl=true'],
  ])('PGSSLMODE=%s verifies the server with the parameters "%s"', async (mode, query) => {
    vi.stubEnv('PGSSLMODE', mode);
    expect(await outcomeOf(open(`shop@DB${query}`))).toMatch(untrusted);
  });

  test('PGSSLMODE=allow accepts a server without TLS', async () => {
    vi.stubEnv('PGSSLMODE', 'allow');
    expect(await outcomeOf(open('shop@PLAIN'))).toBe('plain');
  });

  test('each new connection reads the CA file, and fails while it is unreadable', async () => {
    const path = expand('DIR/renewed.pem');
    writeFileSync(path, other.ca);
    const pool = open('scram:secret@DB?sslmode=verify-full&sslrootcert=DIR/renewed.pem');
    expect(await outcomeOf(pool)).toMatch(untrusted);
    writeFileSync(path, '');
    expect(await outcomeOf(pool)).toMatch(/^ACTOR_STORAGE_UNAVAILABLE: .*renewed\.pem/);
    writeFileSync(path, authority.ca);
    expect(await outcomeOf(pool)).toBe('TLS');
  });
});
