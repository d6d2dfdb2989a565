// These tests share one real agent, which has ACLs and mutual TLS enabled.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import { ClusterManager } from '@actor/cluster';
import { discoverySuite } from '@actor/core/testkit';
import { tcp } from '@actor/transport-tcp';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { Authority } from '../../discovery-etcd/test/certificates.int.ts';
import { OutageProxy } from '../../discovery-etcd/test/outage-proxy.int.ts';
import { consul } from '../src/index.ts';
import { ConsulAgent, hasConsul, hasIpv6 } from './consul-agent.int.ts';
import { Discoveries, time, until, type TestOptions } from './discoveries.int.ts';
import { idsOf, nodeOf, reconfigure, recordWatch, warningLogger } from './observers.ts';

const readme = readFileSync(new URL('../README.md', import.meta.url), 'utf8');
const readmeBlock = (language: string): string =>
  readme.split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? '';
const policy = readmeBlock('hcl');

describe.skipIf(!hasConsul)('with a real Consul agent', () => {
  const authority = new Authority();
  const { ca } = authority;
  const nodes = new Discoveries();
  let agent: ConsulAgent;
  /** Options with a token that has exactly the README's policy. */
  let minimal: TestOptions & { readonly token: string };
  let root: TestOptions;

  beforeAll(async () => {
    agent = await ConsulAgent.start({ acl: true, tls: { ca, ...authority.vouchFor('client.dc1.consul') } });
    minimal = { address: agent.url, token: (await agent.createToken(policy)).SecretID };
    root = { address: agent.url, token: agent.rootToken };
  });
  afterEach(() => nodes.stop());
  afterAll(() => agent.close());

  describe('discovery conformance, with the policy from the README', () => {
    const suite = discoverySuite(async () => {
      const proxy = await OutageProxy.open(agent.url);
      return {
        ...time,
        listed: [],
        make: (nodeId) => nodes.make(nodeId, { ...minimal, address: proxy.url }),
        setOutage: (isOut) => (isOut ? proxy.cut() : proxy.heal()),
        close: () => proxy.close(),
      };
    });
    for (const each of suite) test(each.name, () => each.run());
  });

  describe('the README', () => {
    test('the README example prints the documented output, exits, and leaves nothing registered', async () => {
      const example = readmeBlock('ts check');
      const code = example.replace("{ address: 'localhost:8500' }", JSON.stringify(minimal));
      if (code === example) throw new Error('The example would connect to the default address.');
      const { stdout, stderr, status } = spawnSync(process.execPath, ['--input-type=module'], {
        input: code,
        cwd: fileURLToPath(new URL('..', import.meta.url)),
        encoding: 'utf8',
        timeout: 40_000,
      });
      const withoutLogs = stdout.match(/^[^{].*$/gm);
      expect(withoutLogs, stderr).toEqual([/console\.log.*\/\/ (.*)/.exec(code)?.[1]]);
      expect(status).toBe(0);
      expect(await agent.instances('actor-shop')).toEqual([]);
    });

    test('the README shows the metadata that Consul stores', async () => {
      const node = { ...nodeOf('node-1', 1_767_225_600_000), metadata: { zone: 'a' } };
      await nodes.make('node-1', minimal).register(node);
      const [entry] = await agent.instances('actor-shop');
      expect(entry?.Service.Meta).toEqual(JSON.parse(readmeBlock('json')));
      expect(entry?.Service.ID).toMatch(/^actor-shop-node-1-[\da-f]{8}$/);
    });
  });

  describe('addresses', () => {
    test.for([
      'localhost:PORT',
      'HTTP://127.0.0.1:PORT/',
      'unix://SOCKET',
      ...(hasIpv6 ? ['[::1]:PORT'] : []),
    ])('the address %s connects to the agent', async (typed) => {
      const address = typed.replace('PORT', String(agent.port)).replace('SOCKET', agent.socketPath);
      const a = await nodes.registered('a', { ...minimal, address });
      expect(idsOf(await a.discover())).toBe('a');
    });

    test('an agent that is not running causes a warning at start and a descriptive error from discover', async () => {
      const a = nodes.make('a', { address: `unix://${agent.socketPath}.missing` });
      await a.start();
      expect(nodes.warnings).toEqual([expect.stringContaining('Consul is unavailable')]);
      await expect(a.discover()).rejects.toThrow(/ENOENT.*Check that the agent runs/);
    });
  });

  describe('ACLs', () => {
    test('a token from a file may end with a newline, as a string or as bytes', async () => {
      await nodes.registered('a', { ...minimal, token: `${minimal.token}\n` });
      const b = await nodes.registered('b', { ...minimal, token: Buffer.from(`${minimal.token}\r\n`) });
      expect(idsOf(await b.discover())).toBe('a,b');
    });

    test('an unknown token fails the start, and is not in the error', async () => {
      const start = nodes.make('a', { ...minimal, token: 'hush' }).start();
      const error: unknown = await start.catch((thrown: unknown) => thrown);
      expect(error).toMatchObject({
        code: 'ACTOR_UNAUTHENTICATED',
        message: expect.stringContaining('ACL not found'),
      });
      expect(inspect(error, { depth: null })).not.toContain('hush');
    });

    test('registering without a token fails with an error that names the required permission', async () => {
      await expect(nodes.registered('a', { ...minimal, token: '' })).rejects.toThrow(
        /Set discovery.token .* service:write on "actor-shop"/,
      );
    });

    test('registering a node fails if the ACL policy lacks the write permission', async () => {
      const { SecretID: token } = await agent.createToken(policy.replace('"write"', '"read"'));
      const registered = nodes.registered('a', { ...minimal, token });
      await expect(registered).rejects.toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
    });

    test('discovery fails with a warning while the ACL token lacks node:read, and recovers when the token is replaced', async () => {
      const { SecretID: token } = await agent.createToken(policy.slice(0, policy.indexOf('node_prefix')));
      const a = await nodes.registered('a', { ...minimal, token });
      await expect(a.discover()).rejects.toThrow(/node:read/);
      await expect(a.discover()).rejects.toMatchObject({ code: 'ACTOR_DISCOVERY_UNAVAILABLE' });
      expect(nodes.warnings).toEqual([expect.stringMatching(/cannot see itself.*node:read/)]);

      const reports = recordWatch(a);
      await time.eventually(() => nodes.warnings.length > 1, 'the watch fails');
      reconfigure(a, { token: minimal.token });
      await time.eventually(() => reports.length > 0, 'the watch reports');
      expect(reports).toEqual(['a']);
    });

    test('after reconfigure() has changed the token, the old one can be revoked', async () => {
      const old = await agent.createToken(policy);
      const warnings: string[] = [];
      const cluster = new ClusterManager({
        clusterName: 'shop',
        nodeName: 'a',
        transport: tcp({ secret: 'a secret of these tests' }),
        discovery: consul({ address: agent.url, token: old.SecretID, requestTimeoutMs: 20_000 }),
        logger: warningLogger(warnings),
      });
      try {
        await cluster.start();
        cluster.reconfigure({ discovery: { token: minimal.token } });
        await agent.call('DELETE', `/v1/acl/token/${old.AccessorID}`);
        expect(await agent.instances('actor-shop')).toHaveLength(1);
      } finally {
        await cluster.stop();
      }
      // The agent removes a service from the catalog with the token that registered it last.
      expect(await agent.instances('actor-shop')).toEqual([]);
      expect(warnings.filter((warning) => /consul|discovery/i.test(warning))).toEqual([]);
    });
  });

  describe('mutual TLS', () => {
    const client = authority.vouchFor('node');
    const secure = (tls: TestOptions['tls']): TestOptions => ({
      ...minimal,
      address: `https://127.0.0.1:${agent.httpsPort}`,
      tls,
    });

    test('nodes with a client certificate find each other', async () => {
      await nodes.registered('a', secure({ ca: Buffer.from(ca), ...client }));
      const tls = { ca, ...client, serverName: 'client.dc1.consul' };
      const b = await nodes.registered('b', { ...secure(tls), address: `localhost:${agent.httpsPort}` });
      expect(idsOf(await b.discover())).toBe('a,b');
    });

    test.each([
      ['no client certificate', { ca }, /discovery.tls.cert/],
      [
        'a client certificate of another CA',
        { ca, ...new Authority().vouchFor('node') },
        /discovery.tls.cert/,
      ],
      ['no CA', client, /discovery.tls.ca /],
      ['another server name', { ca, ...client, serverName: 'other.test' }, /discovery.tls.serverName/],
    ])('%s gives an error that names the option', async (_, tls, hint) => {
      await expect(nodes.make('a', secure(tls)).discover()).rejects.toThrow(hint);
    });

    test('using the wrong scheme for a port fails with an error that explains the mismatch', async () => {
      const plain = nodes.make('a', { address: `127.0.0.1:${agent.httpsPort}` });
      await expect(plain.start()).rejects.toThrow(/Use https:\/\//);
      const encrypted = nodes.make('a', { address: `https://127.0.0.1:${agent.port}` });
      await expect(encrypted.discover()).rejects.toThrow(/does not use TLS/);
    });

    test('a change of certificates applies to open connections', async () => {
      const a = nodes.make('a', secure({ ca, ...client }));
      await a.start();
      reconfigure(a, { tls: { ca } });
      await expect(a.discover()).rejects.toThrow(/discovery.tls.cert/);
      reconfigure(a, { tls: { ca, ...authority.vouchFor('renewed') } });
      expect(await a.discover()).toEqual([]);
    });
  });

  describe('the limits of Consul', () => {
    test.each([
      ['a value over 512 characters', { notes: 'x'.repeat(513) }],
      ['multi-byte characters', { notes: 'é😀'.repeat(600) }],
      ['keys that Consul forbids', { 'a.b/c d': 1, 'consul-x': true, '': '', ['k'.repeat(129)]: 1.5 }],
      ['more than 64 keys', Object.fromEntries(Array.from({ length: 200 }, (_, n) => [`k${n}`, n]))],
      ['the 4096 bytes that a cluster allows, all escaped', { notes: '\u0001'.repeat(4_096) }],
      ['the largest size that fits', { n: 'x'.repeat(30_712) }],
    ])('metadata with %s is read back unchanged', async (_, metadata) => {
      const a = nodes.make('a', minimal);
      await a.register({ ...nodeOf('a'), metadata });
      expect(await a.discover()).toEqual([{ ...nodeOf('a'), metadata }]);
    });

    test("metadata over Consul's limit is rejected with an error that states its size", async () => {
      const node = { ...nodeOf('a'), metadata: { n: 'x'.repeat(30_713) } };
      await expect(nodes.make('a', minimal).register(node)).rejects.toThrow(/^metadata takes 30721 bytes/);
    });

    test.each([
      ['"consul"', 'consul'],
      ['with dots and underscores', 'my_shop.v2'],
      ['with 255 characters', 'c'.repeat(255)],
    ])('a cluster can be named %s', async (_, clusterName) => {
      const nodeId = 'a/../b ?#%é';
      const a = await nodes.registered(nodeId, { ...root, clusterName });
      expect(idsOf(await a.discover())).toBe(nodeId);
      await a.stop();
      expect(await agent.instances(`actor-${clusterName}`)).toEqual([]);
    });

    test('clusters that share a service do not see each other', async () => {
      await nodes.registered('a', { ...root, clusterName: 'Shop' });
      await nodes.registered('b', { ...root, clusterName: 'other', serviceName: 'actor-shop' });
      const c = await nodes.registered('c', minimal);
      expect(await agent.instances('actor-shop')).toHaveLength(3);
      expect(idsOf(await c.discover())).toBe('c');
      expect(nodes.warnings).toEqual([]);
    });
  });

  describe('registrations', () => {
    test('a new process with the same node id is listed once, and stays listed after the old process stops', async () => {
      const old = await nodes.registered('a', minimal);
      const replacement = nodes.make('a', minimal);
      await replacement.register(nodeOf('a', 2));
      expect(await old.discover()).toEqual([nodeOf('a', 2)]);
      await old.stop();
      expect(await replacement.discover()).toEqual([nodeOf('a', 2)]);
    });

    test('a registration that an operator deletes is restored', async () => {
      const reports = recordWatch(await nodes.registered('a', minimal));
      await time.eventually(() => reports.length > 0, 'the watch reports');
      const [entry] = await agent.instances('actor-shop');
      await agent.call('PUT', `/v1/agent/service/deregister/${entry?.Service.ID}`);
      await until(
        async () => (await agent.instances('actor-shop')).length === 1,
        'the node is registered again',
      );
      expect(reports).toEqual(['a']);
    });

    test('deregistering succeeds if the agent has already forgotten the node', async () => {
      const a = await nodes.registered('a', { ...minimal, ttlMs: 600_000 });
      const [entry] = await agent.instances('actor-shop');
      await agent.call('PUT', `/v1/agent/service/deregister/${entry?.Service.ID}`);
      await expect(a.deregister('a')).resolves.toBeUndefined();
    });

    test('a node with a critical check is unlisted until it registers again', async () => {
      const a = await nodes.registered('a', { ...minimal, ttlMs: 600_000 });
      const observer = nodes.make('observer', minimal);
      expect(idsOf(await observer.discover())).toBe('a');
      const [entry] = await agent.instances('actor-shop');
      await agent.call('PUT', `/v1/agent/check/fail/service:${entry?.Service.ID}`);
      expect(await observer.discover()).toEqual([]);
      await a.register(nodeOf('a'));
      expect(idsOf(await observer.discover())).toBe('a');
    });

    test('a node in maintenance mode is not listed, and warns', async () => {
      const [a] = [await nodes.registered('a', minimal), await nodes.registered('b', minimal)];
      const entry = (await agent.instances('actor-shop')).find(({ Service }) => Service.ID.includes('-a-'));
      await agent.call('PUT', `/v1/agent/service/maintenance/${entry?.Service.ID}?enable=true`);
      expect(idsOf(await a.discover())).toBe('b');
      expect(nodes.warnings).toEqual([expect.stringContaining('is critical')]);
    });

    test('an instance that another application registered is ignored with one warning', async () => {
      const a = await nodes.registered('a', { ...root, serviceName: 'shared' });
      await agent.call('PUT', '/v1/agent/service/register', { Name: 'shared', Port: 1 });
      expect([idsOf(await a.discover()), idsOf(await a.discover())]).toEqual(['a', 'a']);
      expect(nodes.warnings).toEqual([expect.stringContaining('not a valid node')]);
    });
  });
});
