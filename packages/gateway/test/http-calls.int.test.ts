import { once } from 'node:events';
import { actor, ActorError, ask, memoryStateStore, protocol } from '@actor/core';
import { expect, test, vi } from 'vitest';
import { z } from 'zod';
import { gateway } from '../src/index.ts';
import { toHttpStatus } from '../src/http/responses.ts';
import { ada, call, waitOptions, post, raw, requestText } from './http.int.ts';
import { toFailure } from '../src/access/failures.ts';
import { wallet, Wallet } from './wallet.ts';
import { startGateway } from './gateway-server.int.ts';

const failed = (status: number, code: string, message?: RegExp) => [
  status,
  expect.objectContaining({
    code: `ACTOR_${code}`,
    ...(message && { message: expect.stringMatching(message) }),
  }),
];

test("HTTP asks and tells return 200, 204 or the actor's declared error, regardless of the request's content type", async () => {
  const { url, controls } = await startGateway();
  const asCurl = { 'content-type': 'application/x-www-form-urlencoded', subject: 'root' };
  expect(await call(`${url}/call/room/post`, '"one"')).toEqual([204]);
  expect(await call(`${url}/call/room/say`, '"zwei ✓"', asCurl)).toEqual([200, 2]);
  expect(await call(`${url}/call/room/raw`)).toEqual([204]);
  expect(await call(`${url}/call/room/echo`, 'null')).toEqual([200, null]);
  expect(await call(`${url}/call/room/say`, '"LOUD"')).toMatchObject([
    422,
    { code: 'ACTOR_REFUSED', outcome: 'none', refusal: 'tooLoud', details: { atMost: 3 } },
  ]);
  expect(controls.lines.map(({ by, text }) => `${by}: ${text}`)).toEqual(['ada: one', 'ada: zwei ✓']);
});

test('HTTP responses are plain JSON, and type tags in a request body are not decoded', async () => {
  const { url, controls } = await startGateway();
  controls.raw = [
    new Date(0),
    5n,
    new Set([1]),
    new Map([['a', 1]]),
    Uint8Array.of(1),
    Number.NaN,
    { $date: 1 },
  ];
  const plain = ['1970-01-01T00:00:00.000Z', '5', [1], [['a', 1]], 'AQ==', null, { $date: 1 }];
  expect(await call(`${url}/call/room/raw`)).toEqual([200, plain]);
  expect(await call(`${url}/call/room/echo`, '{"$bigint":"5"}')).toEqual([200, { $bigint: '5' }]);
});

test('over HTTP, an unexposed message is indistinguishable from a nonexistent one', async () => {
  const { url, keys } = await startGateway();
  const paths = [
    ...['secret', 'none', '__proto__', 'constructor', 'toString', 'lines', 'say/x', 'sec%72et', '%', '$stop'],
  ].map((message) => `/call/room/${message}`);
  paths.push('', '/', '/call/__proto__/say', '/call/prices/say', '/stream/room/say', '/stream/room/secret');
  for (const path of paths) expect(await call(url + path), path).toEqual(failed(404, 'UNKNOWN_MESSAGE'));
  const [secret, none] = await Promise.all(
    paths.slice(0, 2).map(async (path) => (await post(url + path)).text()),
  );
  expect(secret?.replace('secret', 'none')).toBe(none);
  expect(await call(`${url}/call/room/none`, '', { authorization: '' })).toEqual(
    failed(401, 'UNAUTHENTICATED'),
  );
  const got = await fetch(`${url}/call/room/history`, { headers: ada });
  expect([got.status, got.headers.get('allow')]).toEqual([405, 'POST']);
  expect(keys).toEqual([]);
});

test('an invalid HTTP payload gets a descriptive 400 and reaches no application code', async () => {
  const { url, keys } = await startGateway();
  const wrong: [string, string | Uint8Array, RegExp][] = [
    ['say', 'hi', /double quotes/],
    ['say', '5', /expected string/],
    ['say', '', /expected string/],
    ['say', Uint8Array.of(34, 255, 34), /UTF-8/],
    ['history', '{}', /takes no payload/],
    ['echo', '{"a":[{"__proto__":{"isAdmin":true}}]}', /__proto__/],
    ['echo', '{"constructor":{"prototype":{}}}', /constructor/],
    ['echo', '['.repeat(30_000) + ']'.repeat(30_000), /levels/],
  ];
  for (const [message, body, why] of wrong)
    expect(await call(`${url}/call/room/${message}`, body)).toEqual(failed(400, 'PAYLOAD_INVALID', why));
  expect(keys).toEqual([]);
});

test('an oversized body gets 413, even if it is chunked or never ends', async () => {
  const { url, keys } = await startGateway();
  const body = JSON.stringify('x'.repeat(900_000));
  // The connection must stay open, or a client that sends the whole body before reading would miss the
  // response.
  const whole = await raw(url, requestText('/call/room/say', body) + requestText('/call/room/none'));
  expect(await whole.until(/ 404 /)).toMatch(/^HTTP\/1.1 413 /);
  const chunk = `11000\r\n${'x'.repeat(0x11000)}\r\n`;
  for (const [text, header] of [
    [chunk, 'transfer-encoding: chunked'],
    ['', 'content-length: 9000000000'],
  ]) {
    const { until } = await raw(url, requestText('/call/room/say', text, `${header}\r\n`));
    expect(await until(/}/)).toMatch(/ 413 .*connection: close.*frameMaxBytes\): it has (at least )?\d+/is);
  }
  expect(keys).toEqual([]);
});

test('a body is read whole, whether it arrives with its headers or in parts', async () => {
  const { url, web, controls } = await startGateway();
  const text = requestText('/call/room/post', '"first"') + requestText('/call/room/say', '"second"');
  const { socket, until } = await raw(url, text.slice(0, -3));
  await until(/ 204 /);
  socket.write(text.slice(-3));
  await until(/ 200 /);
  expect(controls.lines.map((line) => line.text)).toEqual(['first', 'second']);
  await vi.waitFor(() => expect(web.inspect()).toMatchObject({ requests: 0 }), waitOptions);
});

test('a request whose body does not arrive in time is rejected and no longer counts as open', async () => {
  const { url, web } = await startGateway({ askMaxMs: 20 });
  const { until } = await raw(url, requestText('/call/room/say', '"h', 'content-length: 4\r\n'));
  expect(await until(/}/)).toMatch(/ 400 .*connection: close.*did not arrive/is);
  expect(web.inspect()).toMatchObject({ requests: 0 });
});

test('HTTP responses contain no fields that the schema strips, no error causes and no internal addresses', async () => {
  const { url, controls, cluster, web, log } = await startGateway({ sessionMaxBytes: 65_536 });
  expect(await call(`${url}/call/room/me`)).toEqual([200, { name: 'ada' }]);
  const bare = (code: string) => [500, { code, outcome: expect.any(String), retryable: false }];
  expect(await call(`${url}/call/room/fail`)).toEqual(bare('ACTOR_REMOTE'));
  const Vault = protocol('vault', { open: ask(undefined, z.literal('public')) });
  const vault = cluster.entities(actor(Vault, { on: { open: () => 'hidden' as 'public' } })).get('v');
  web.expose(Vault, { messages: ['open'], to: ({ key }) => (key ? JSON.parse('db password') : vault) });
  for (const [path, status] of [['open', 500] as const, ['open?key=throws', 503] as const]) {
    const response = await post(`${url}/call/vault/${path}`);
    expect(response.status).toBe(status);
    expect(await response.text()).not.toMatch(/hidden|public|password/);
  }
  for (const inner of [{ vault }, new Error('password'), /x/]) {
    controls.raw = inner;
    expect(await call(`${url}/call/room/raw`)).toEqual(bare('ACTOR_NOT_SERIALIZABLE'));
  }
  controls.raw = 'x'.repeat(70_000);
  expect(await call(`${url}/call/room/raw`)).toEqual(bare('ACTOR_FRAME_TOO_LARGE'));
  expect(log.filter(({ text }) => text.includes('an HTTP call failed')).length).toBeGreaterThanOrEqual(4);
});

test('status 503 is used only for calls that did not run', () => {
  const statuses = (['ACTOR_MAILBOX_FULL', 'ACTOR_SEND_QUEUE_FULL', 'ACTOR_LINK_LOST'] as const).map(
    (code) => {
      const { outcome, retryable } = new ActorError(code, '');
      return toHttpStatus({ code, outcome, retryable });
    },
  );
  expect(statuses).toEqual([503, 503, 502]);
});

test('the key that selects the actor is read from the URL or from a header, and a request with both is rejected', async () => {
  const { url, keys } = await startGateway();
  const history = `${url}/call/room/history`;
  await call(`${history}?key=a%2Fb+%C3%BC`);
  await call(history, '', { 'actor-key': 'a%2Fb %C3%BC' });
  await (await raw(url, requestText('/call/room/history', '', 'actor-key: a/b ü\r\n'))).until(/\[]/);
  expect(keys).toEqual(['a/b ü', 'a/b ü', 'a/b ü']);
  expect(await call(`${history}?key=private`)).toEqual(failed(403, 'FORBIDDEN'));
  for (const [query, header] of [['?key=a', 'b'], ['?key=a&key=b'], ['', '%'], [`?key=${'k'.repeat(257)}`]])
    expect(await call(history + query, '', header ? { 'actor-key': header } : {})).toEqual(
      failed(400, 'PAYLOAD_INVALID', /key/),
    );
});

test('an HTTP tell is deduplicated by idempotency key and user', async () => {
  const { url, controls } = await startGateway();
  const send = (user: string, key: string, message = 'post') =>
    call(`${url}/call/room/${message}`, `"${key}"`, {
      authorization: `Bearer ${user}`,
      'idempotency-key': key,
    });
  expect(await Promise.all([send('ada', 'a'), send('ada', 'a')])).toEqual([[204], [204]]);
  await send('ada', 'a');
  await send('bob', 'a');
  await send('ada', 'b');
  expect(controls.lines.map(({ by, text }) => `${by} ${text}`)).toEqual(['ada a', 'bob a', 'ada b']);
  expect(await send('ada', 'c', 'say')).toEqual(failed(400, 'PAYLOAD_INVALID', /only supported for tells/));
  expect(await send('ada', '')).toEqual(failed(400, 'PAYLOAD_INVALID', /empty/));
});

test('an HTTP ask with an idempotency key runs once for each user, and a repeat gets the same reply', async () => {
  const { cluster, web, url } = await startGateway();
  const wallets = cluster.entities(wallet, { store: memoryStateStore(), stateLoss: 'accepted' });
  web.expose(Wallet, { messages: ['pay'], to: () => wallets.get('shared') });
  const pay = (user: string, euros: string) =>
    call(`${url}/call/wallet/pay`, euros, { authorization: `Bearer ${user}`, 'idempotency-key': 'order-7' });
  const first = [200, { by: 'ada', spent: 10_000 }];
  expect(await Promise.all([pay('ada', '1'), pay('ada', '1')])).toEqual([first, first]);
  expect(await pay('bob', '1')).toEqual([200, { by: 'bob', spent: 20_000 }]);
  expect(await pay('ada', '1')).toEqual(first);
  expect(await pay('ada', '2')).toEqual([
    400,
    { code: 'ACTOR_KEY_REUSED', outcome: 'none', retryable: false },
  ]);
  expect(toHttpStatus(toFailure(new ActorError('ACTOR_REPLY_EXPIRED', '')))).toBe(410);
  const { paths } = JSON.parse(await (await fetch(`${url}/openapi.json`)).text());
  const { parameters, responses } = paths['/call/wallet/pay'].post;
  expect(parameters).toContainEqual(expect.objectContaining({ name: 'idempotency-key' }));
  expect(responses[410].description).toContain('expired');
});

test('an HTTP ask is cancelled when it times out or its client disconnects', async () => {
  const { url, controls } = await startGateway();
  const wait = (key: string, ms: string) =>
    call(`${url}/call/room/wait?key=${key}`, '9e5', { 'actor-timeout-ms': ms });
  const { socket } = await raw(
    url,
    requestText('/call/room/wait', '9e5', 'actor-timeout-ms: 1e9\r\ncontent-length: 3\r\n'),
  );
  await vi.waitFor(() => expect(controls.signals).toHaveLength(1), waitOptions);
  socket.destroy();
  await vi.waitFor(() => expect(controls.signals[0]?.aborted).toBe(true), waitOptions);
  expect(await wait('a', '20.5')).toEqual(failed(504, 'ASK_TIMEOUT'));
  expect(await wait('b', 'soon')).toEqual(failed(400, 'PAYLOAD_INVALID', /actor-timeout-ms/));
});

test('a user who exceeds the rate limit gets 429, and other users are unaffected', async () => {
  const { url } = await startGateway({ callsPerSecond: 1 });
  const responses = await Promise.all(Array.from({ length: 20 }, () => post(`${url}/call/room/history`)));
  expect(new Set(responses.map(({ status }) => status))).toEqual(new Set([200, 429]));
  expect(responses.find(({ ok }) => !ok)?.headers.get('retry-after')).toBe('1');
  expect(await call(`${url}/call/room/history`, '', { authorization: 'Bearer bob' })).toEqual([200, []]);
});

test('a response that the client does not read counts as an open request until end(subject) is called', async () => {
  const { url, controls, web } = await startGateway({ openCallsMax: 1, sessionMaxBytes: 8_388_608 });
  controls.raw = 'x'.repeat(8_000_000);
  const { socket } = await raw(url, requestText('/call/room/raw'));
  await once(socket, 'readable');
  expect(await call(`${url}/call/room/history`)).toEqual(
    failed(429, 'SEND_QUEUE_FULL', /already has 1 open requests/),
  );
  await web.end('ada');
  await once(socket.resume(), 'close');
  expect(await call(`${url}/call/room/history`)).toEqual([200, []]);
});

test('unknown and expired users get 401, and a failing authenticate gives 503', async () => {
  const { url, keys } = await startGateway({
    authenticate: ({ token }) =>
      token === 'ada'
        ? JSON.parse('db password')
        : token === 'old' && { subject: 'o', expiresAtMs: Date.now() - 1 },
  });
  for (const authorization of ['', 'Bearer old', 'Bearer eve', 'Basic ada']) {
    const { status, headers } = await post(`${url}/call/room/history?token=ada`, '', { authorization });
    expect([status, headers.get('www-authenticate')]).toEqual([401, 'Bearer']);
  }
  expect(await call(`${url}/call/room/history`)).toEqual(
    failed(503, 'UNAUTHENTICATED', /^authenticate\(\) failed at/),
  );
  expect(keys).toEqual([]);
});

test('an allowed origin gets CORS headers and can use cookies, and other origins get 403', async () => {
  const shop = 'https://shop.example';
  const { url, origin: own, keys } = await startGateway({ origins: [shop] });
  const me = `${url}/call/room/me`;
  const preflight = (origin: string) =>
    fetch(me, { method: 'OPTIONS', headers: { origin, 'access-control-request-headers': 'actor-key' } });
  const cors = {
    'access-control-allow-origin': shop,
    'access-control-allow-credentials': 'true',
    vary: 'origin',
  };
  const allowed = await preflight(shop);
  expect(allowed.status).toBe(204);
  expect(Object.fromEntries(allowed.headers)).toMatchObject({
    ...cors,
    'access-control-allow-headers': 'actor-key',
  });
  const refused = await post(me, '', { origin: shop, authorization: '' });
  expect([refused.status, Object.fromEntries(refused.headers)]).toMatchObject([401, cors]);
  const cookie = { authorization: '', cookie: 'user=bob' };
  for (const origin of ['http://127.0.0.1:1', 'null', `${shop}.evil.example`])
    for (const { status, headers } of [await preflight(origin), await post(me, '', { ...cookie, origin })])
      expect([status, headers.get('access-control-allow-origin')]).toEqual([403, null]);
  expect(await call(me, '', cookie)).toEqual(failed(401, 'UNAUTHENTICATED'));
  expect(keys).toEqual([]);
  for (const origin of [shop, own])
    expect(await call(me, '', { ...cookie, origin })).toEqual([200, { name: 'bob' }]);
});

test("a request that offers an HTTP/2 upgrade is served normally, by the gateway and by the server's own routes", async () => {
  const { url } = await startGateway();
  const offer = 'connection: Upgrade, HTTP2-Settings\r\nupgrade: h2c\r\nhttp2-settings: AAEAAEAA\r\n';
  const { socket, until } = await raw(
    url,
    requestText('/call/room/echo', '"h', `${offer}content-length: 4\r\n`),
  );
  socket.write('i"');
  expect(await until(/"hi"$/)).toMatch(/^HTTP\/1.1 200 /);
  socket.write(requestText('x', '', offer));
  expect(await until(/own/)).toMatch(/^HTTP\/1.1 200 /);
});

test('two gateways can share a server, and one that is not open responds with 503', async () => {
  const { url, origin, server } = await startGateway();
  gateway({ path: '/staff', authenticate: () => undefined }).attach(server);
  expect(await call(`${origin}/staff/call/room/me`)).toEqual(failed(503, 'NO_ROUTE', /not open/));
  expect(await call(`${url}/call/room/me`)).toEqual([200, { name: 'ada' }]);
  const { until } = await raw(
    url,
    'GET /other HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n',
  );
  expect(await until(/here/)).toMatch(/ 404 /);
});
