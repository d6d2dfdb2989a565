import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { connect } from '@actor/client';
import { ClusterManager } from '@actor/cluster';
import { memoryStateStore, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import type { Case, Outcome } from './parity/case.ts';
import { expectSame, host, realSleep, tabsOf, Trial, withPlainSdk } from './parity/sides.ts';
import { allRows } from './parity/table.ts';
import { type MockProvider, type Model, modelOf, type ProviderName } from './providers/mock-provider.ts';

/** Returns a model that calls the mock over loopback until the test ends. */
async function listen(mock: MockProvider, name: ProviderName): Promise<Model> {
  const server = createServer((request, response) => {
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    text(request)
      .then((body) => mock.respond(request.url ?? '', body, realSleep, closed.signal))
      .then((reply) =>
        pipeline(reply.body ?? [], response.writeHead(reply.status, Object.fromEntries(reply.headers))),
      )
      .catch(() => response.destroy());
  });
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return modelOf(name, `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`);
}

/** Runs a case on a real node, with the page and the provider on loopback. */
async function withChatOnLoopback(one: Case, provider: ProviderName): Promise<Outcome> {
  const trial = new Trial(one, 5);
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'one',
    transport,
    logger: silentLogger,
  });
  const web = host(trial, cluster, memoryStateStore(), await listen(trial.provider, provider), realSleep);
  const server = createServer();
  await cluster.open(web.attach(server));
  await cluster.start();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`;
  const client = connect({ url, token: 'ada', WebSocket });
  onTestFinished(async () => (await client.close(), server.close().closeAllConnections(), cluster.stop()));
  return trial.use(
    tabsOf(() => client),
    realSleep,
    true,
  );
}

test.each(allRows)('as with the plain SDK over loopback, %s (%s)', async (_, provider, one) => {
  expectSame(one, await withPlainSdk(one, provider, listen), await withChatOnLoopback(one, provider));
});
