import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ActorError } from '@actor/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Listener, withErrorResponse } from '../src/listener.ts';

async function request(listener: Listener): Promise<Response> {
  const server = createServer(withErrorResponse(listener)).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
}

test('an error response drops the headers of the body that it replaces, and keeps the others', async () => {
  const reply = await request((_, response) => {
    response.setHeader('content-encoding', 'gzip').setHeader('cache-control', 'max-age=600');
    response.setHeader('access-control-allow-origin', '*');
    throw new ActorError('ACTOR_NO_ROUTE', 'x');
  });
  expect(await reply.json()).toMatchObject({ code: 'ACTOR_NO_ROUTE' });
  expect(reply.headers.get('cache-control')).toBeNull();
  expect(reply.headers.get('access-control-allow-origin')).toBe('*');
});

test('a fetch handler in place of a listener fails its request, and the log says what to do', async () => {
  using printError = vi.spyOn(console, 'error').mockImplementation(() => {});
  expect((await request(() => new Response('hello'))).status).toBe(500);
  expect(printError.mock.calls.join()).toContain('getRequestListener');
});
