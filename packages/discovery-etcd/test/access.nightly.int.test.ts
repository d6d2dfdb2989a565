import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defaultTiming } from '@actor/core/plugin';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { Authority } from './certificates.int.ts';
import { EtcdServer, hasEtcd } from './etcd-server.int.ts';
import { clock, failureOf, nodeOf, Nodes, time, Watcher } from './nodes.int.ts';
import { OutageProxy } from './outage-proxy.int.ts';

const nodes = new Nodes();
const refused = { code: 'ACTOR_UNAUTHENTICATED', retryable: false };
afterEach(() => nodes.stop());

describe.skipIf(!hasEtcd)('etcd with authentication enabled', () => {
  const root = ['--user', 'root:the root password'];
  const auth = { username: 'shop', password: 'the password of the shop' };
  let server: EtcdServer;

  beforeAll(async () => {
    server = await EtcdServer.start({ args: ['--auth-token-ttl', '1'] });
    server.ctl('user', 'add', 'root:the root password');
    server.ctl('role', 'add', 'root');
    server.ctl('user', 'grant-role', 'root', 'root');
    server.ctl('user', 'add', `${auth.username}:${auth.password}`);
    server.ctl('role', 'add', 'shop');
    server.ctl('role', 'grant-permission', 'shop', '--prefix', 'readwrite', '/actor/');
    server.ctl('user', 'grant-role', 'shop', 'shop');
    server.ctl('auth', 'enable');
  });
  afterAll(() => server.close());

  test('a user with permission on the namespace can read, write and watch', async () => {
    const a = await nodes.registered('a', { hosts: server.url, auth });
    const watcher = new Watcher(nodes.make('b', { hosts: server.url, auth }));
    await watcher.waitFor('a');
    await a.stop();
    await watcher.waitFor('');
  });

  test('a password with a trailing newline is accepted', async () => {
    const a = await nodes.registered('a', {
      hosts: server.url,
      auth: { ...auth, password: `${auth.password}\n` },
    });
    await new Watcher(a).waitFor('a');
  });

  test('requests and authentication ignore the proxy environment variables', async () => {
    const proxy = await OutageProxy.open(server.url);
    for (const name of ['http_proxy', 'https_proxy', 'grpc_proxy']) vi.stubEnv(name, proxy.url);
    try {
      await nodes.registered('a', { hosts: server.url, auth });
      expect(proxy.accepted).toBe(0);
    } finally {
      vi.unstubAllEnvs();
      await proxy.close();
    }
  });

  test.each([
    ['a wrong password', { auth: { ...auth, password: 'guessed' } }],
    ['no user', {}],
    ['a user without permission on the namespace', { auth, namespace: '/elsewhere' }],
  ])('with %s, start and register reject with a non-retryable ACTOR_UNAUTHENTICATED', async (_, options) => {
    const a = nodes.make('a', { hosts: server.url, ...options });
    expect(await failureOf(a.start())).toMatchObject(refused);
    expect(await failureOf(a.register(nodeOf('a')))).toMatchObject(refused);
  });

  test('a password changed at runtime is used for later requests, and the node stays registered', async () => {
    const a = await nodes.registered('a', { hosts: server.url, auth });
    const change = (password: string): void =>
      a.prepareChange({ options: { auth: { ...auth, password } }, timing: defaultTiming, agreed: {} })();
    change('no longer the right one');
    expect(await failureOf(a.discover())).toMatchObject(refused);
    change(auth.password);
    expect((await a.discover()).map(({ nodeId }) => nodeId)).toEqual(['a']);
  });

  test('the client authenticates again after its token has expired', async () => {
    const a = await nodes.registered('a', { hosts: server.url, auth });
    await server.logged(`for user ${auth.username}`);
    expect((await a.discover()).map(({ nodeId }) => nodeId)).toEqual(['a']);
    const watcher = new Watcher(a);
    await watcher.waitFor('a');
  });

  test('the client keeps working after another etcd user is added', async () => {
    const a = await nodes.registered('a', { hosts: server.url, auth });
    server.ctl(...root, 'user', 'add', 'another:x');
    expect(await a.discover()).toHaveLength(1);
    await a.register(nodeOf('a', 8_082));
  });
});

describe.skipIf(!hasEtcd)('etcd with a learner, whose authentication is enabled later', () => {
  const auth = { username: 'root', password: 'the root password' };
  const firstHostFirst = Object.create(clock, { random: { value: () => 0 } }) as typeof clock;
  let voter: EtcdServer;
  let learner: EtcdServer;
  let hosts: readonly string[];
  const enable = (): string => voter.ctl('auth', 'enable');
  const disable = (): string => voter.ctl('--user', `${auth.username}:${auth.password}`, 'auth', 'disable');

  beforeAll(async () => {
    voter = await EtcdServer.start();
    learner = await voter.addLearner();
    hosts = [learner.url, voter.url];
    voter.ctl('user', 'add', `${auth.username}:${auth.password}`);
    voter.ctl('role', 'add', 'root');
    voter.ctl('user', 'grant-role', 'root', 'root');
  });
  afterAll(() => Promise.all([learner.close(), voter.close()]));

  test('a node that tries the learner first can register and watch', async () => {
    await new Watcher(await nodes.registered('a', { hosts }, firstHostFirst)).waitFor('a');
  });

  test('a node with credentials keeps working while authentication is enabled and disabled', async () => {
    const a = await nodes.registered('a', { hosts, auth }, firstHostFirst);
    const watcher = new Watcher(a);
    for (const [step, change] of [enable, disable, enable, disable].entries()) {
      change();
      await a.register(nodeOf('a', 9_000 + step));
      expect(await a.discover()).toMatchObject([{ address: { port: 9_000 + step } }]);
      const b = await nodes.registered('b', { hosts, auth }, firstHostFirst);
      await watcher.waitFor('a,b');
      await b.stop();
      await watcher.waitFor('a');
      await new Watcher(a).waitFor('a');
    }
  });

  test('a wrong password is rejected as soon as authentication is enabled', async () => {
    const options = { hosts, auth: { ...auth, password: 'wrong' } };
    const a = await nodes.registered('a', options, firstHostFirst);
    enable();
    expect(await failureOf(a.discover())).toMatchObject(refused);
    expect(await failureOf(nodes.make('b', options, firstHostFirst).start())).toMatchObject(refused);
    disable();
    expect(await a.discover()).toHaveLength(1);
  });
});

describe.skipIf(!hasEtcd)('etcd with TLS', () => {
  const authority = new Authority();
  let folder = '';
  let server: EtcdServer;

  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'actor-etcd-tls-'));
    const { cert, key } = authority.vouchFor('localhost');
    server = await EtcdServer.start({
      scheme: 'https',
      args: [
        ...['--cert-file', file('server.pem', cert), '--key-file', file('server.key', key)],
        ...['--trusted-ca-file', file('ca.pem', authority.ca), '--client-cert-auth'],
      ],
    });
  });
  afterAll(async () => {
    await server.close();
    rmSync(folder, { recursive: true });
  });

  const client = authority.vouchFor('localhost');
  const credentials = { rootCertificate: authority.ca, certChain: client.cert, privateKey: client.key };

  test('a client with a certificate from the trusted CA can register and watch', async () => {
    await nodes.registered('a', { hosts: server.url, credentials });
    const watcher = new Watcher(nodes.make('b', { hosts: server.url, credentials }));
    await watcher.waitFor('a');
  });

  test('a TLS host can be addressed by its IP address', async () => {
    await nodes.registered('a', { hosts: server.url.replace('localhost', '127.0.0.1'), credentials });
  });

  test('with TLS and authentication, a node uses a single connection, even after an outage', async () => {
    const auth = { username: 'root', password: 'the root password' };
    const access = ['--cacert', file('ca.pem', authority.ca), '--cert', file('client.pem', client.cert)];
    const ctl = (...args: readonly string[]): string =>
      server.ctl(...access, '--key', file('client.key', client.key), ...args);
    ctl('user', 'add', `${auth.username}:${auth.password}`);
    ctl('user', 'grant-role', 'root', 'root');
    ctl('auth', 'enable');
    const proxy = await OutageProxy.open(server.url);
    const hosts = `https://localhost:${new URL(proxy.url).port}/`;
    const a = await nodes.registered('a', { hosts, credentials, auth });
    const watcher = new Watcher(a);
    await watcher.waitFor('a');
    expect(proxy.open).toBe(1);
    proxy.cut();
    const before = proxy.accepted;
    await time.eventually(() => proxy.accepted > before + 3, 'the node has retried several times');
    proxy.heal();
    await nodes.registered('b', { hosts: server.url, credentials, auth });
    await watcher.waitFor('a,b');
    expect(proxy.open).toBe(1);
    await a.stop();
    await time.eventually(() => proxy.open === 0, 'the connection is closed');
    await proxy.close();
    ctl('--user', `${auth.username}:${auth.password}`, 'auth', 'disable');
  });

  test.each([
    ['that trusts a different CA', { ...credentials, rootCertificate: new Authority().ca }],
    ['without a client certificate', { rootCertificate: authority.ca }],
  ])('a client %s gets ACTOR_DISCOVERY_UNAVAILABLE', async (_, wrong) => {
    const options = { hosts: server.url, credentials: wrong, requestTimeoutMs: 500 };
    expect(await failureOf(nodes.make('a', options).discover())).toMatchObject({
      code: 'ACTOR_DISCOVERY_UNAVAILABLE',
      details: { hosts: [server.url] },
    });
  });
});
