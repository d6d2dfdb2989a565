import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@actor/client';
import { ClusterManager } from '@actor/cluster';
import { memoryStateStore, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { test } from 'vitest';
import { WebSocket } from 'ws';
import { faultyProxy } from '../faulty-proxy.int.ts';
import { cases, createGateway, type Setup } from './cases.ts';
import { club } from './club.ts';

test.concurrent.for(Object.entries(cases))('%s', async ([, check], { onTestFinished }) => {
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({ clusterName: 'test', nodeName: 'a', transport, logger: silentLogger });
  const app = club(cluster, { store: memoryStateStore(), stateLoss: 'accepted' });
  const server = createServer();
  await cluster.open(createGateway(app).attach(server));
  await Promise.all([cluster.start(), once(server.listen(0, '127.0.0.1'), 'listening')]);
  onTestFinished(() => cluster.stop({ deadlineMs: 2_000 }).then(() => void server.close()));

  const connectThroughProxy: Setup['connect'] = async ({ headers, ...options }) => {
    const proxy = await faultyProxy(() => `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    class PageSocket extends WebSocket {
      constructor(url: string, protocol: string) {
        super(url, protocol, { headers: { origin: proxy.origin, ...headers } });
      }
    }
    const client = connect({ url: `${proxy.origin}/club`, WebSocket: PageSocket, onError() {}, ...options });
    onTestFinished(() => client.close().then(() => proxy.close()));
    let endFault = (): void => {};
    const network = {
      reset: () => void (endFault = proxy.down()),
      silence: () => void (endFault = proxy.hold()),
      restore: () => endFault(),
    };
    return Object.assign(client, { network });
  };
  await check({ app, connect: connectThroughProxy, now: () => performance.now(), sleep });
});
