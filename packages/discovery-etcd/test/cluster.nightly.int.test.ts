import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { actor, ask, protocol, silentLogger, type Logger } from '@actor/core';
import { ClusterManager } from '@actor/cluster';
import { tcp } from '@actor/transport-tcp';
import { etcd } from '../src/index.ts';
import { EtcdServer, hasEtcd } from './etcd-server.int.ts';
import { time } from './nodes.int.ts';

const Greeter = protocol('greeter', { greet: ask<string, string>() });
const greeter = actor(Greeter, { state: () => ({}), on: { greet: (_ctx, name) => `Hello, ${name}` } });

describe.skipIf(!hasEtcd)('a cluster that uses etcd discovery', () => {
  let server: EtcdServer;
  const started: ClusterManager[] = [];
  let lapsed = 0;
  const logger: Logger = {
    ...silentLogger,
    warn: (_: object | string, message?: string) => {
      if (message?.includes('the etcd lease was lost')) lapsed += 1;
    },
    child: () => logger,
  };

  async function start(nodeName: string, joinAddresses: readonly string[] = []): Promise<ClusterManager> {
    const node = new ClusterManager({
      clusterName: 'shop',
      nodeName,
      transport: tcp({ secret: 'a secret of these tests' }),
      discovery: etcd({ hosts: server.url, requestTimeoutMs: 30_000, leaseTtlMs: 3_000 }),
      discoveryIntervalMs: 500,
      askTimeoutMs: 120_000,
      stallTimeoutMs: 120_000,
      joinAddresses,
      logger,
    });
    started.push(node);
    await node.start();
    return node;
  }

  const membersOf = (node: ClusterManager): string =>
    node
      .members()
      .map(({ nodeId }) => nodeId)
      .toSorted()
      .join();
  const keys = (): Promise<readonly string[]> => server.keys('/actor/shop/');

  beforeEach(async () => {
    lapsed = 0;
    server = await EtcdServer.start();
  });
  afterEach(async () => {
    await Promise.all(started.splice(0).map((node) => node.stop({ deadlineMs: 2_000 })));
    await server.close();
  });

  test('the cluster keeps running during an etcd outage, and its nodes register again afterwards', async () => {
    const a = await start('a');
    const b = await start('b');
    await time.eventually(() => [a, b].every((node) => membersOf(node) === 'a,b'), 'a and b find each other');
    a.registerActor(greeter, { name: 'greeter' });
    const remote = b.ref(Greeter, `${a.address}/greeter`);
    expect(await remote.ask.greet('b')).toBe('Hello, b');

    await server.kill();
    server.wipe();
    await time.eventually(() => lapsed >= 2, 'the leases of both nodes have expired');
    expect(await remote.ask.greet('b again')).toBe('Hello, b again');
    expect(membersOf(a)).toBe('a,b');

    const c = await start('c', [a.address]);
    expect(c.status()).toBe('running');
    await time.eventually(() => membersOf(b) === 'a,b,c', 'c is a member');

    await server.run();
    await expect.poll(keys, { timeout: 120_000 }).toHaveLength(3);
    const d = await start('d');
    await time.eventually(() => membersOf(d) === 'a,b,c,d', 'd finds the other nodes through etcd');
  });

  test('stopping a node removes its entry from etcd', async () => {
    const a = await start('a');
    const b = await start('b');
    await time.eventually(() => [a, b].every((node) => membersOf(node) === 'a,b'), 'a and b find each other');
    await b.stop();
    expect(await keys()).toEqual(['/actor/shop/nodes/a']);
  });

  test("stale and invalid entries don't prevent nodes from finding each other", async () => {
    const stale = { version: 1, nodeId: 'ghost', address: '127.0.0.1:1', incarnation: 1 };
    server.ctl('put', '/actor/shop/nodes/ghost', JSON.stringify(stale));
    server.ctl('put', '/actor/shop/nodes/note', 'do not delete');
    const a = await start('a');
    const b = await start('b');
    await time.eventually(() => membersOf(a) === 'a,b' && membersOf(b) === 'a,b', 'a and b find each other');
  });
});
