import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { ActorError } from '@actor/core';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { call } from './http.int.ts';
import type { Room } from './room.ts';
import { startGateway } from './gateway-server.int.ts';

describe('an http:// page', () => {
  test('an HTTPS server rejects an http:// origin of the same host', async () => {
    const { web } = await startGateway();
    // Use a pre-shared key, so that the test needs no certificate.
    const [psk, ciphers] = [Buffer.alloc(16, 1), 'PSK-AES128-GCM-SHA256'];
    const server = createServer({ ciphers, pskCallback: () => psk });
    web.attach(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server.close().closeAllConnections());
    const target = `127.0.0.1:${(server.address() as AddressInfo).port}/actors`;
    const from = (origin: string): object => ({
      ciphers,
      maxVersion: 'TLSv1.2',
      pskCallback: () => ({ psk, identity: 'test' }),
      checkServerIdentity: () => undefined,
      headers: { host: 'shop.example', origin, cookie: 'user=ada' },
    });
    const statusFor = async (origin: string): Promise<unknown> => {
      const sent = request(`https://${target}/call/room/me?key=lobby`, { ...from(origin), method: 'POST' });
      const [response] = (await once(sent.end(), 'response')) as [IncomingMessage];
      return response.resume().statusCode;
    };
    expect([await statusFor('https://shop.example'), await statusFor('http://shop.example')]).toEqual([
      200, 403,
    ]);
    const socket = new WebSocket(`wss://${target}`, 'actor.v1', from('http://shop.example'));
    await expect(once(socket, 'open')).rejects.toThrow('403');
  });

  test('behind a proxy, an http:// origin is rejected if X-Forwarded-Proto or the `origins` option shows that the site uses HTTPS', async () => {
    const statusAt = async (url: string, headers: object): Promise<number> =>
      (await call(`${url}/call/room/me?key=lobby`, undefined, headers))[0];
    const { url, origin } = await startGateway();
    expect(await statusAt(url, { origin })).toBe(200);
    expect(await statusAt(url, { origin, 'x-forwarded-proto': 'https' })).toBe(403);
    const listed = await startGateway({ origins: ['https://shop.example'] });
    const headers = { host: 'shop.example', origin: 'http://shop.example' };
    await expect(once(new WebSocket(listed.url, 'actor.v1', { headers }), 'open')).rejects.toThrow('403');
  });
});

test.each([
  [new ActorError('ACTOR_UNAUTHENTICATED', 'The token has expired.'), 401, 0],
  [new ActorError('ACTOR_UNAUTHENTICATED', 'The keys are not loaded.', { retryable: true }), 503, 1],
  [new Error('The database is down.'), 503, 1],
])('when `authenticate` throws "%s", the response has status %i', async (error, status, logLines) => {
  const { url, log } = await startGateway({ authenticate: () => Promise.reject(error) });
  const [got, body] = await call(`${url}/call/room/me`);
  expect([got, log.length]).toEqual([status, logLines]);
  expect(JSON.stringify(body)).not.toContain(error.message);
});

test('onError reports the HTTP status of a wrong path if the WebSocket class exposes it', async () => {
  const { url, client } = await startGateway();
  const error = await new Promise((onError) =>
    client({ url: `${url}x`, onError }).subscribe('prices', () => {}),
  );
  expect(error).toMatchObject({ code: 'ACTOR_NO_ROUTE', message: expect.stringContaining('404') });
});

test.each([
  [2_000, 1_024],
  [100_000, 65_536],
])(
  'a call fails with ACTOR_FRAME_TOO_LARGE if the auth token has %i bytes and frameMaxBytes is %i',
  async (bytes, frameMaxBytes) => {
    const { client } = await startGateway({ frameMaxBytes });
    const token = vi.fn(() => 'x'.repeat(bytes));
    const ada = client({ token });
    const tooLarge = {
      code: 'ACTOR_FRAME_TOO_LARGE',
      message: expect.stringMatching(`token .* it has ${bytes} `),
    };
    await expect(ada.ref<typeof Room>('room').ask.me()).rejects.toMatchObject(tooLarge);
    expect([ada.status, ada.lastError, token.mock.calls.length]).toMatchObject(['refused', tooLarge, 1]);
  },
);
