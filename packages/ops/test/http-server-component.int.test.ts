import { on, once } from 'node:events';
import { createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { silentLogger, systemRuntime } from '@actor/core';
import { noMetrics } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { HttpServerComponent } from '../src/http-server-component.ts';

/** Starts a server with one upgraded connection. The test fires the timers manually. */
async function startWithUpgradedConnection() {
  const server = createServer().listen(0, '127.0.0.1');
  const component = new HttpServerComponent(server);
  expect(server.listenerCount('upgrade')).toBe(0);
  const timers = new Map<number, () => void>();
  const after = (ms: number, body: () => void) => {
    timers.set(ms, body);
    return { cancel: () => void timers.delete(ms) };
  };
  await component.start(
    {},
    { logger: silentLogger, metrics: noMetrics, runtime: { ...systemRuntime(), after } },
  );
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const headers = { connection: 'upgrade', upgrade: 'chat' };
  const clientRequest = get(url, { headers, agent: false });
  const [, serverSocket] = (await once(server, 'upgrade')) as [unknown, Socket];
  serverSocket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: chat\r\n\r\n');
  const [, client] = (await once(clientRequest, 'upgrade')) as [unknown, Socket];
  return { server, component, timers, url, serverSocket, client };
}

test('stop() resolves as soon as the application closes its upgraded connection', async () => {
  const { component, timers, serverSocket, client } = await startWithUpgradedConnection();
  const stopping = component.stop({ deadlineMs: 4_000 });
  serverSocket.resume().end('bye');
  expect(String(await client.toArray())).toBe('bye');
  await stopping;
  expect(timers.size).toBe(0);
});

test('an upgraded connection that stays open is destroyed after half of the deadline', async () => {
  const { component, timers, client } = await startWithUpgradedConnection();
  expect(component.inspect()).toEqual({ connections: 1, requests: 0 });
  const stopping = component.stop({ deadlineMs: 4_000 });
  timers.get(2_000)?.();
  await Promise.all([stopping, once(client.resume(), 'close')]);
});

test('a request in flight can still finish after half of the deadline', async () => {
  const { server, component, timers, url, client } = await startWithUpgradedConnection();
  const clientRequest = get(url, { agent: false });
  const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
  const ended = [component.stop({ deadlineMs: 4_000 }), once(client.resume(), 'close')];
  timers.get(2_000)?.();
  response.end('late');
  const [clientResponse] = (await once(clientRequest, 'response')) as [IncomingMessage];
  expect(String(await clientResponse.toArray())).toBe('late');
  await Promise.all(ended);
});

test('pipelined requests are forgotten when their connection closes', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  const component = new HttpServerComponent(server);
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1');
  client.write('GET / HTTP/1.1\r\nhost: here\r\n\r\n'.repeat(20));
  const sockets: Socket[] = [];
  for await (const [request] of on(server, 'request')) if (sockets.push(request.socket) === 20) break;
  expect(component.inspect()).toEqual({ connections: 1, requests: 20 });
  client.destroy();
  await new Promise((resolve) => sockets[0]?.once('close', resolve));
  expect(component.inspect()).toEqual({ connections: 0, requests: 0 });
  await component.stop();
});

test('at the deadline of requests, an unanswered one gets 504, an open one breaks, and their handlers can go on', async () => {
  const { server, component, timers, url } = await startWithUpgradedConnection();
  const nextResponse = async () => (await once(server, 'request'))[1] as ServerResponse;
  const [unanswered, silent] = [fetch(url), await nextResponse()];
  const [started, streaming] = [fetch(url), await nextResponse()];
  streaming.write('first');
  const stream = await started;
  const stopping = component.stop({ deadlineMs: 4_000, requestsDeadlineMs: 10_000 });
  timers.get(2_000)?.();
  timers.get(9_900)?.();
  await stopping;
  silent.setHeader('etag', '1').end('late');
  streaming.end('late');
  const reply = await unanswered;
  expect([reply.status, await reply.json()]).toEqual([
    504,
    { code: 'ACTOR_NODE_STOPPED', outcome: 'unknown' },
  ]);
  await expect(stream.text()).rejects.toThrow('terminated');
});

test('a finished response that its client has yet to read is sent in full', async () => {
  const { server, component, timers, url, client } = await startWithUpgradedConnection();
  client.destroy();
  const replied = fetch(url);
  const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
  response.end(Buffer.alloc(30_000_000));
  const reply = await replied;
  const stopping = component.stop({ deadlineMs: 4_000 });
  timers.get(2_000)?.();
  expect(component.inspect()).toMatchObject({ requests: 1 });
  expect((await reply.arrayBuffer()).byteLength).toBe(30_000_000);
  await stopping;
});
