// Tests two nodes behind nginx, with the configuration from the manual.
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { ada } from './http.int.ts';
import { hasNginx, startNginx } from './nginx.int.ts';
import type { Room } from './room.ts';
import { startGateway } from './gateway-server.int.ts';

/** Clients need a loopback address that differs from nginx's, and only Linux has several by default. */
const canRun = hasNginx && process.platform === 'linux';
const clientAddress = '127.0.0.2';

async function behindNginx() {
  const logins: { node: number; address: string | undefined }[] = [];
  const nodes = await Promise.all(
    [0, 1].map((node) =>
      startGateway({
        trustedProxies: ['127.0.0.1'],
        authenticate({ remoteAddress: address, token }) {
          if (token === 'malformed') throw new Error('The lookup failed.');
          logins.push({ node, address });
          return { subject: 'ada' };
        },
      }),
    ),
  );
  const { port, ca } = await startNginx(nodes.map(({ server }) => (server.address() as AddressInfo).port));
  const origin = `https://127.0.0.1:${port}`;
  const headers = { ...ada, origin, 'x-forwarded-for': '203.0.113.9' };
  // The test certificate names no host.
  const tls = { ca, checkServerIdentity: () => undefined as never, localAddress: clientAddress };
  class Socket extends WebSocket {
    constructor(url: string, protocol: string) {
      super(url, protocol, { ...tls, headers });
    }
  }
  const post = async (path: string, body = '', more: object = {}): Promise<IncomingMessage> => {
    const options = { ...tls, method: 'POST', agent: false, headers: { ...headers, ...more } };
    return (await once(request(`${origin}/actors${path}`, options).end(body), 'response'))[0];
  };
  const get = async (path: string, more: object = {}): Promise<number | undefined> => {
    const options = { ...tls, agent: false, headers: { ...headers, ...more } };
    return (await once(request(`${origin}${path}`, options).end(), 'response'))[0].resume().statusCode;
  };
  const errors: unknown[] = [];
  const lobby = () =>
    nodes
      .at(0)!
      .client({ url: `${origin}/actors`, WebSocket: Socket, onError: (error) => errors.push(error) })
      .ref<typeof Room>('room', 'lobby');
  return { nodes, logins, origin, post, get, lobby, Socket, errors };
}

test.runIf(canRun)('WebSockets, events, the origin and the client address pass through nginx', async () => {
  const { nodes, logins, origin, post, lobby } = await behindNginx();
  expect(await lobby().ask.say('over a socket')).toBe(1);
  expect(await text(await post('/call/room/me'))).toBe('{"name":"ada"}');

  const events = await post('/stream/room/lines?key=lobby', '{"after":1}');
  const { controls } = nodes.at(logins.at(-1)!.node)!;
  controls.lines.push(...[1, 2].map((id) => ({ id, by: 'ben', text: 'unbuffered' })));
  controls.changes.publish();
  expect(String((await once(events, 'data'))[0])).toContain('unbuffered');
  events.destroy();

  for (const foreign of ['https://evil.example', origin.replace('https', 'http')])
    expect((await post('/call/room/me', '', { origin: foreign })).resume().statusCode, foreign).toBe(403);
  expect(logins.map(({ address }) => address)).toEqual(Array(3).fill(clientAddress));
});

test.runIf(canRun)('nginx connects clients to the next node when one has stopped', async () => {
  const { nodes, logins, origin, lobby, Socket, errors } = await behindNginx();
  const room = lobby();
  await room.ask.me();
  const { node: first } = logins.at(0)!;
  const { cluster } = nodes.at(first)!;

  // The stopped node's HTTP server still responds, with 503. nginx tries it first for one of any two
  // consecutive connections.
  await cluster.stop();
  for (let count = 0; count < 2; count += 1) {
    const socket = new Socket(`${origin}/actors`, 'actor.v1');
    await once(socket, 'open');
    socket.terminate();
  }
  expect(await room.ask.say('moved')).toBe(1);
  expect(nodes.at(1 - first)!.controls.lines).toMatchObject([{ text: 'moved' }]);
  expect(errors).toEqual([]);
});

test.runIf(canRun)('nginx sends a call to the next node when one is down', async () => {
  const { nodes, logins, post } = await behindNginx();
  await once(nodes.at(0)!.server.close(), 'close');
  for (let count = 0; count < 2; count += 1)
    expect((await post('/call/room/me')).resume().statusCode).toBe(200);
  expect(logins.map(({ node }) => node)).toEqual([1, 1]);
});

test.runIf(canRun)("one user's failing requests don't take the nodes out of service", async () => {
  const { get, post } = await behindNginx();
  for (let count = 0; count < 10; count += 1)
    expect(await get('/actors/view/room/lines', { authorization: 'Bearer malformed' })).toBe(503);
  expect(await get('/')).toBe(200);
  expect((await post('/call/room/me')).resume().statusCode).toBe(200);
});
