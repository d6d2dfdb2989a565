// Tests complete nodes over TCP that find each other only through a DNS name.

import { ClusterManager } from '@actor/cluster';
import { parseAddress, silentLogger, systemRuntime } from '@actor/core';
import { realTime } from '@actor/core/testkit';
import { tcp } from '@actor/transport-tcp';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { dns, type DnsOptions } from '../src/index.ts';
import { freePort } from '../../../tools/testing/free-port.mjs';
import { NameServer } from './name-server.int.ts';

const time = realTime(systemRuntime());
const secret = 'correct horse battery staple';
const names = ['node-1', 'node-2', 'node-3'];

let server: NameServer;
beforeEach(async () => {
  const opened = await NameServer.open();
  server = opened;
  return () => opened.close();
});

function node(nodeName: string, listen: { host: string; port: number }, options: DnsOptions): ClusterManager {
  const manager = new ClusterManager({
    clusterName: 'shop',
    nodeName,
    ...listen,
    logger: silentLogger,
    discoveryIntervalMs: 1_000,
    transport: tcp({ secret }),
    discovery: dns({ servers: [server.address], ...options }),
  });
  onTestFinished(() => manager.stop());
  return manager;
}

const seesAllNodes = (one: ClusterManager): boolean =>
  one
    .members()
    .map(({ nodeId }) => nodeId)
    .toSorted()
    .join() === names.join();

test('three nodes find each other through SRV records that are published after they start', async () => {
  const name = '_actor._tcp.carts.shop.svc.cluster.local';
  const nodes = names.map((nodeName) =>
    node(nodeName, { host: '127.0.0.1', port: 0 }, { type: 'srv', name }),
  );
  await Promise.all(nodes.map((one) => one.start()));
  for (const one of nodes) expect(one.members()).toHaveLength(1);

  server.set(
    name,
    'SRV',
    nodes.map(({ address }) => {
      const { host: target, port } = parseAddress(String(address));
      return { target, port, priority: 0, weight: 100 };
    }),
  );
  await time.eventually(() => nodes.every(seesAllNodes), 'every node knows all three');
});

test('nodes find each other through SRV targets that only the configured name server can resolve', async () => {
  const name = '_actor._tcp.carts.service.consul';
  const nodes = names.map((nodeName) =>
    node(nodeName, { host: '127.0.0.1', port: 0 }, { type: 'srv', name }),
  );
  const targets = names.map((nodeName) => `${nodeName}.node.consul`);
  for (const target of targets) server.set(target, 'A', ['127.0.0.1']);
  await Promise.all(nodes.map((one) => one.start()));
  const ports = nodes.map(({ address }) => parseAddress(String(address)).port);
  server.set(
    name,
    'SRV',
    targets.map((target, index) => ({ target, port: ports[index] ?? 0, priority: 0, weight: 0 })),
  );
  await time.eventually(() => nodes.every(seesAllNodes), 'every node knows all three');
});

test('members stay connected during a DNS outage, and a new node joins when DNS recovers', async () => {
  const name = '_actor._tcp.carts';
  const options: DnsOptions = { type: 'srv', name };
  const make = (nodeName: string): ClusterManager => node(nodeName, { host: '127.0.0.1', port: 0 }, options);
  const [a, b, c] = [make('node-1'), make('node-2'), make('node-3')];
  await a.start();
  const { host: target, port } = parseAddress(String(a.address));
  server.set(name, 'SRV', [{ target, port, priority: 0, weight: 0 }]);
  await b.start();
  expect(b.members()).toHaveLength(2);

  server.mode = 'silent';
  await c.start();
  expect(c.members()).toHaveLength(1);
  expect(a.members()).toHaveLength(2);
  server.mode = 'healthy';
  await time.eventually(() => [a, b, c].every(seesAllNodes), 'every node knows all three');
});

// Only Linux routes all of 127.0.0.0/8 to the loopback interface.
test.runIf(process.platform === 'linux')(
  'three nodes on the same port of different addresses find each other through A records',
  async () => {
    const name = 'carts.shop.svc.cluster.local';
    const hosts = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
    server.set(name, 'A', hosts, 1);
    const port = await freePort();
    const nodes = await Promise.all(
      names.map(async (nodeName, index) => {
        const host = hosts[index] ?? '';
        const one = node(nodeName, { host, port }, { type: 'address', name, port, family: 4 });
        await one.start();
        return one;
      }),
    );
    await time.eventually(() => nodes.every(seesAllNodes), 'every node knows all three');
  },
);
