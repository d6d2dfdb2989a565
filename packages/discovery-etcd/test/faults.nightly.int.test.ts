import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HostEndpoint } from '../src/host-endpoint.ts';
import { resolveSettings } from '../src/options.ts';
import { EtcdServer, hasEtcd } from './etcd-server.int.ts';
import { clock, failureOf, nodeOf, Nodes, time, Watcher } from './nodes.int.ts';
import { OutageProxy } from './outage-proxy.int.ts';

const nodes = new Nodes();
const unavailable = { code: 'ACTOR_DISCOVERY_UNAVAILABLE', retryable: true };

describe.skipIf(!hasEtcd)('a single etcd member', () => {
  let server: EtcdServer;
  beforeEach(async () => void (server = await EtcdServer.start()));
  afterEach(async () => {
    await nodes.stop();
    await server.close();
  });

  test('discover rejects while etcd is down, and watches resume after it restarts', async () => {
    const a = await nodes.registered('a', { hosts: server.url });
    const watcher = new Watcher(nodes.make('b', { hosts: server.url }));
    await watcher.waitFor('a');
    await server.kill();
    expect(await failureOf(a.discover())).toMatchObject(unavailable);
    await server.run();
    await nodes.registered('c', { hosts: server.url });
    await watcher.waitFor('a,c');
  });

  test('after etcd loses its data, running nodes register again and watchers see them', async () => {
    await nodes.registered('a', { hosts: server.url });
    const watcher = new Watcher(nodes.make('b', { hosts: server.url }));
    await watcher.waitFor('a');
    await server.kill();
    server.wipe();
    await server.run();
    await nodes.registered('c', { hosts: server.url });
    await watcher.waitFor('a,c');
    expect(server.ctl('get', '--prefix', '--keys-only', '/actor/').split('\n').filter(Boolean)).toEqual([
      '/actor/shop/nodes/a',
      '/actor/shop/nodes/c',
    ]);
  });

  test('a watcher whose revision was compacted lists the nodes again and drops the removed ones', async () => {
    const proxy = await OutageProxy.open(server.url);
    const a = await nodes.registered('a', { hosts: server.url });
    const watcher = new Watcher(nodes.make('b', { hosts: proxy.url }));
    await watcher.waitFor('a');
    proxy.cut();
    const c = await nodes.registered('c', { hosts: server.url });
    await c.register(nodeOf('c', 8_082));
    await a.deregister('a');
    await nodes.registered('d', { hosts: server.url });
    const { header } = JSON.parse(server.ctl('get', 'x', '-w', 'json')) as { header: { revision: number } };
    server.ctl('compact', String(header.revision));
    proxy.heal();
    await watcher.waitFor('c,d');
    expect(watcher.reports).toEqual(['a', 'c,d']);
    await proxy.close();
  });

  test('countAt returns undefined for a compacted or future revision', async () => {
    const endpoint = new HostEndpoint(
      server.url,
      resolveSettings({ hosts: server.url, requestTimeoutMs: 30_000 }),
      clock,
    );
    await nodes.registered('a', { hosts: server.url });
    const prefix = '/actor/shop/nodes/';
    const { revision } = await endpoint.list(prefix, 10);
    expect(await endpoint.countAt(prefix, revision)).toBe(1);
    expect(await endpoint.countAt(prefix, revision + 1_000)).toBeUndefined();
    server.ctl('put', 'x', 'y');
    server.ctl('compact', String(revision + 1));
    expect(await endpoint.countAt(prefix, revision)).toBeUndefined();
    const ended = new Promise((resolve) => {
      void endpoint.watch(prefix, revision, { changed: () => {}, ended: resolve }).catch(() => {});
    });
    expect(String(await ended)).toContain('compacted');
    endpoint.reset();
  });

  test('countAt returns undefined after etcd is wiped, even if new writes reach the same revision', async () => {
    const endpoint = new HostEndpoint(
      server.url,
      resolveSettings({ hosts: server.url, requestTimeoutMs: 30_000 }),
      clock,
    );
    const prefix = '/actor/shop/nodes/';
    const fill = async (key: string): Promise<number> => {
      const { lease } = await endpoint.grant(60_000);
      return (await endpoint.put({ key: prefix + key, value: 'x' }, lease)) ?? 0;
    };
    const revision = await fill('a');
    await endpoint.list(prefix, 10);
    expect(await endpoint.countAt(prefix, revision)).toBe(1);
    await server.kill();
    server.wipe();
    await server.run();
    while ((await fill('b').catch(() => 0)) === 0) await time.pass(50);
    expect(await endpoint.countAt(prefix, revision)).toBeUndefined();
    endpoint.reset();
  });

  test('discover times out while etcd is paused, and nodes are listed again after it resumes', async () => {
    const quick = { hosts: server.url, requestTimeoutMs: 400 };
    await nodes.registered('a', { hosts: server.url });
    const b = nodes.make('b', quick);
    const watcher = new Watcher(b);
    await watcher.waitFor('a');
    server.pause();
    // A thread of the etcd process may keep running briefly after the signal.
    let failure: unknown;
    while (failure === undefined) failure = await failureOf(b.discover());
    expect(failure).toMatchObject(unavailable);
    server.resume();
    await nodes.registered('c', { hosts: server.url });
    await watcher.waitFor('a,c');
  });

  test('a client with credentials starts and registers while etcd has authentication disabled', async () => {
    const auth = { username: 'shop', password: 'x' };
    const a = await nodes.registered('a', { hosts: server.url, auth });
    expect(await a.discover()).toMatchObject([{ nodeId: 'a' }]);
  });

  test('a node whose lease is revoked externally registers again', async () => {
    await nodes.registered('a', { hosts: server.url });
    const watcher = new Watcher(nodes.make('b', { hosts: server.url }));
    await watcher.waitFor('a');
    const lease = server.ctl('lease', 'list').split('\n')[1] ?? '';
    server.ctl('lease', 'revoke', lease);
    await time.eventually(() => watcher.reports.length === 3, 'a is removed and listed again');
    expect(watcher.reports).toEqual(['a', '', 'a']);
  });
});

describe.skipIf(!hasEtcd)('an etcd cluster of three members', () => {
  test('requests and watches fail over when one etcd member is killed', async () => {
    const members = await EtcdServer.startMembers(3);
    try {
      const hosts = members.map(({ url }) => url);
      // Every client starts with the first host, which the test then kills.
      const runtime = { ...clock, random: () => 0 };
      const a = await nodes.registered('a', { hosts }, runtime);
      const watcher = new Watcher(nodes.make('b', { hosts }, runtime));
      await watcher.waitFor('a');
      await members[0]?.kill();
      await nodes.registered('c', { hosts }, runtime);
      await watcher.waitFor('a,c');
      expect((await a.discover()).map(({ nodeId }) => nodeId)).toEqual(['a', 'c']);
    } finally {
      await nodes.stop();
      await Promise.all(members.map((member) => member.close()));
    }
  });
});
