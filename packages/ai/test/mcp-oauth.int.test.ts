import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { ClusterManager } from '@actor/cluster';
import { silentLogger } from '@actor/core';
import { gateway } from '@actor/gateway';
import { memory, memoryFabric } from '@actor/transport-memory';
import {
  Client,
  ClientCredentialsProvider,
  StreamableHTTPClientTransport,
} from '@modelcontextprotocol/client';
import { expect, onTestFinished, test } from 'vitest';
import { routes } from './guides/mcp-server.ts';

async function listen(listenerFor: (origin: string) => RequestListener): Promise<string> {
  const server = createServer();
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  server.on('request', listenerFor(origin));
  return origin;
}

test("with the guide's routes, the official client finds the authorization server, and uses a token for this resource", async () => {
  const issuer = await listen((origin) => (request, response) => {
    const metadata = {
      issuer: origin,
      authorization_endpoint: `${origin}/authorize`,
      token_endpoint: `${origin}/token`,
      response_types_supported: ['code'],
    };
    void text(request).then((form) => {
      const token = { access_token: new URLSearchParams(form).get('resource'), token_type: 'Bearer' };
      response
        .setHeader('content-type', 'application/json')
        .end(JSON.stringify(request.url === '/token' ? token : metadata));
    });
  });
  const tokens = new Set<unknown>();
  const web = gateway({
    authenticate: ({ token }) => (tokens.add(token), token ? { subject: 'ada' } : undefined),
  });
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'one',
    transport,
    logger: silentLogger,
  });
  onTestFinished(() => cluster.stop());
  await cluster.open(web);
  await cluster.start();
  const resource = `${await listen((origin) => routes(web, `${origin}/mcp`, issuer))}/mcp`;

  const client = new Client({ name: 'test', version: '1' });
  onTestFinished(() => client.close());
  const authProvider = new ClientCredentialsProvider({
    clientId: 'agent',
    clientSecret: 'test',
    expectedIssuer: issuer,
  });
  await client.connect(new StreamableHTTPClientTransport(new URL(resource), { authProvider }));
  expect(await client.listTools()).toMatchObject({ tools: [] });
  expect([...tokens]).toEqual([undefined, resource]);
});
