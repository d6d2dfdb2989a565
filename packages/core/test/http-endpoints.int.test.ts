import { once } from 'node:events';
import { createServer, get, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { attachEndpoint, refuseUpgrade } from '@actor/core/plugin';
import { expect, onTestFinished, test } from 'vitest';

const webSocket = { connection: 'upgrade', upgrade: 'websocket' };

/** Starts a server with two endpoints, each of which refuses a socket with its own path. */
async function startServer() {
  const server = createServer((_, response) => response.end('route')).listen(0, '127.0.0.1');
  for (const path of ['/rooms', '/games'])
    attachEndpoint(server, {
      owns: ({ url }) => url === path,
      upgrade: (_, socket) => refuseUpgrade(socket, '403 Forbidden', path),
    });
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const request = async (path: string, headers: OutgoingHttpHeaders): Promise<string> => {
    const sent = get({ host: '127.0.0.1', port, path, headers, agent: false });
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return `${response.statusCode} ${String(await response.toArray()).trim()}`;
  };
  return { server, port, request };
}

test('each endpoint gets the WebSockets of its path, and any other path gets 404', async () => {
  const { request } = await startServer();
  expect(await request('/rooms', webSocket)).toBe('403 /rooms');
  expect(await request('/games', webSocket)).toBe('403 /games');
  expect(await request('/other', webSocket)).toMatch(/^404 /);
});

test.each(['/rooms', '/other'])('a request for %s that offers HTTP/2 reaches the routes', async (path) => {
  const { request } = await startServer();
  expect(await request(path, { connection: 'upgrade', upgrade: 'h2c' })).toBe('200 route');
});

test("the server's own listener gets only the other paths, and a reset there is no uncaught error", async () => {
  const { server, port, request } = await startServer();
  const upgraded = once(server, 'upgrade');
  expect(await request('/rooms', webSocket)).toBe('403 /rooms');
  const client = connect(port, '127.0.0.1');
  client.write('GET /other HTTP/1.1\r\nhost: here\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n');
  const [{ url }, socket] = (await upgraded) as [IncomingMessage, Socket];
  expect(url).toBe('/other');
  client.resetAndDestroy();
  const hadError = await new Promise((resolve) => socket.resume().once('close', resolve));
  expect(hadError).toBe(true);
});
