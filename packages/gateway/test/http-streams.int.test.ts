import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { actor, protocol, stream } from '@actor/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { call, readEvents, readLastEvent, waitOptions, post, raw, requestText } from './http.int.ts';
import { startGateway } from './gateway-server.int.ts';

const Count = protocol('count', { to: stream(z.number(), z.object({ n: z.number(), pad: z.string() })) });
const lines = '/stream/room/lines';
const all = '{"after":0}';
const error = (code: string, more?: object) => ['error', expect.objectContaining({ code, ...more })];

/**
 * Starts a gateway with an actor that streams numbers, and fails at the end if the limit is not an integer.
 */
async function counting(options?: Parameters<typeof startGateway>[0], pad = '') {
  const node = await startGateway(options);
  const state = { given: 0, isAllowed: true, id: 'c' };
  const counter = actor(Count, {
    on: {
      async *to(_, last) {
        for (let n = 1; n <= last; n += 1) yield { n: (state.given = n), pad, passwordHash: 'secret' };
        if (last % 1 > 0) throw new Error('postgres://user:password@db is away');
      },
    },
  });
  const counters = node.cluster.entities(counter);
  node.web.expose(Count, { messages: ['to'], to: () => state.isAllowed && counters.get(state.id) });
  return { ...node, state, count: `${node.url}/stream/count/to` };
}

/** Returns a list to which the response of each later request is added, with a spy on its `write`. */
function recordResponses(server: Server): ServerResponse[] {
  const responses: ServerResponse[] = [];
  const emit = server.emit.bind(server);
  server.emit = ((event: string, ...args: never[]) => {
    if (event === 'request') {
      const response: ServerResponse = args[1]!;
      vi.spyOn(response, 'write');
      responses.push(response);
    }
    return emit(event, ...args);
  }) as never;
  return responses;
}

test('stream values are sent as events after their schema is applied, and the last event reports the result', async () => {
  const { count } = await counting({}, 'a\n\nevent: end');
  const response = await post(count, '2');
  expect(response.headers.get('content-type')).toBe('text/event-stream');
  const events = [];
  for await (const event of readEvents(response)) events.push(event);
  const value = (n: number) => ['message', { n, pad: 'a\n\nevent: end' }];
  expect(events).toEqual([value(1), value(2), ['end', null]]);
  const failure = { code: 'ACTOR_REMOTE', outcome: 'unknown', retryable: false };
  expect(await readLastEvent(await post(count, '1.5'))).toEqual(['error', failure]);
});

test('an error before the stream opens is reported as an HTTP status', async () => {
  const { url } = await startGateway({ openCallsMax: 1 });
  expect(await call(`${url}${lines}?key=private`, all)).toMatchObject([403, {}]);
  expect(await call(url + lines, '{}')).toMatchObject([400, { message: expect.stringContaining('after') }]);
  const open = await post(url + lines, all);
  expect(await call(url + lines, all)).toMatchObject([429, {}]);
  await open.body?.cancel();
});

test('an idle event stream gets heartbeat comments, and ends when its client disconnects', async () => {
  const { url, controls, web } = await startGateway({ beatMs: 10 });
  const events = readEvents(await post(url + lines, all));
  expect((await events.next()).value).toEqual([':', undefined]);
  await call(`${url}/call/room/say`, '"hi"');
  for await (const [name] of events) if (name === 'message') break;
  await vi.waitFor(
    () => expect([controls.signals[0]?.aborted, web.inspect()['requests']]).toEqual([true, 0]),
    waitOptions,
  );
});

test('pipelined event streams all end when their connection closes', async () => {
  const { url, controls, web } = await startGateway({ beatMs: 60_000 });
  const { socket } = await raw(url, requestText(lines, all).repeat(3));
  await vi.waitFor(() => expect(controls.signals).toHaveLength(3), waitOptions);
  socket.destroy();
  await vi.waitFor(() => expect(web.inspect()).toMatchObject({ requests: 0 }), waitOptions);
});

test('pipelined calls release their replies and their quota when their connection closes', async () => {
  const { url, controls, web, server } = await startGateway({ openCallsMax: 20 });
  const responses = recordResponses(server);
  // The stream never ends, so the replies behind it are never sent.
  const { socket } = await raw(url, requestText(lines, all) + requestText('/call/room/me').repeat(20));
  await vi.waitFor(() => {
    expect(controls.signals).toHaveLength(1);
    expect(responses.filter(({ writableEnded }) => writableEnded)).toHaveLength(20);
  }, waitOptions);
  expect((await call(`${url}/call/room/me`))[0]).toBe(429);
  socket.destroy();
  await vi.waitFor(() => expect(web.inspect()).toMatchObject({ requests: 0 }), waitOptions);
  expect(await call(`${url}/call/room/me`)).toEqual([200, { name: 'ada' }]);
});

test('no stream opens if the client disconnected while a middleware was running', async () => {
  const { web, keys } = await startGateway();
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const arriving = once(server, 'request');
  const { socket } = await raw(`http://a:${(server.address() as AddressInfo).port}`, requestText(lines, all));
  const [request, response] = await arriving;
  socket.destroy();
  await once(response, 'close');
  expect(await web.handle(request, response)).toBe(true);
  expect(keys).toEqual([]);
});

test('a stalled HTTP client pauses the stream handler, and later receives every value', async () => {
  const { count, state, server } = await counting({}, 'x'.repeat(20_000));
  const connected = once(server, 'connection');
  const response = await post(count, '1000');
  const [socket] = await connected;
  await vi.waitFor(() => expect(socket.writableLength).toBeGreaterThan(0), waitOptions);
  for (let turns = 0; turns < 20; turns += 1) await call(count, '"another turn of the server"');
  expect(socket.writableLength).toBeLessThan(102_400);
  expect(state.given).toBeLessThan(1_000);
  const got = [];
  for await (const [, value] of readEvents(response)) got.push((value as { n: number } | null)?.n);
  expect(got).toEqual([...Array.from({ length: 1_000 }, (_, at) => at + 1), undefined]);
});

test('a stalled HTTP client is disconnected when its permission is revoked', async () => {
  const { url, state, server, web } = await counting({ recheckMs: 10 }, 'x'.repeat(20_000));
  const connected = once(server, 'connection');
  await raw(url, requestText('/stream/count/to', '1e9'));
  const [socket] = await connected;
  await vi.waitFor(() => expect(socket.writableLength).toBeGreaterThan(0), waitOptions);
  state.isAllowed = false;
  await once(socket, 'close');
  expect(web.inspect()).toMatchObject({ requests: 0 });
});

test.each([
  ['the permission of its user is revoked', { isAllowed: false }, 'ACTOR_FORBIDDEN'],
  ['its key refers to a different actor', { id: 'd' }, 'ACTOR_NO_ROUTE'],
])('an event stream ends when %s', async (_, change, code) => {
  const { count, state } = await counting({ recheckMs: 10 });
  const response = await post(count, '1e9');
  Object.assign(state, change);
  expect(await readLastEvent(response)).toEqual(error(code, { outcome: 'unknown' }));
});

// Each of these values fills the response's buffer for a moment, however fast the client reads.
const largePad = 'x'.repeat(100_000);
type Counting = Awaited<ReturnType<typeof counting>>;

test.each<[string, (node: Counting) => unknown, string]>([
  ['a revoked permission', ({ state }) => (state.isAllowed = false), 'ACTOR_FORBIDDEN'],
  ['end()', ({ web }) => web.end('ada'), 'ACTOR_UNAUTHENTICATED'],
  ['a drain', ({ web }) => web.drain({ drainMs: 0 }), 'ACTOR_NO_ROUTE'],
  ['a shutdown', ({ cluster }) => cluster.stop(), 'ACTOR_NO_ROUTE'],
])('a client that reads large values gets the error event of %s', async (_, endStream, code) => {
  const node = await counting({ recheckMs: 10 }, largePad);
  const last = readLastEvent(await post(node.count, '1e9'));
  await endStream(node);
  expect(await last).toEqual(error(code));
});

test.each([
  ['an unfinished', largePad, '"n":1', /"n":1.*event: error\ndata: .*ACTOR_FORBIDDEN/s],
  ['a finished', '', 'event: end', /"n":1.*"n":2.*event: end/s],
])('%s stream that is revoked counts as open until it is read', async (_, pad, buffered, events) => {
  const { url, count, state, controls, server, web } = await counting({ openCallsMax: 1 }, pad);
  const responses = recordResponses(server);
  const gate = new AbortController();
  controls.pause = async () => void (await once(gate.signal, 'abort'));
  // The events stay in the response's buffer until the ask before them has its reply.
  const ask = requestText('/call/room/wait', '7', 'content-length: 1\r\nactor-timeout-ms: 60000\r\n');
  const { socket } = await raw(url, ask + requestText('/stream/count/to', '2'));
  await vi.waitFor(() => {
    expect(controls.signals).toHaveLength(1);
    expect(vi.mocked(responses[1]!).write.mock.lastCall?.[0]).toContain(buffered);
  }, waitOptions);
  state.isAllowed = false;
  await web.recheck('ada');
  state.isAllowed = true;
  const refused = await post(count, '1');
  gate.abort();
  expect(await text(socket)).toMatch(events);
  expect(refused.status).toBe(429);
  expect(await readLastEvent(await post(count, '1'))).toEqual(['end', null]);
});

test('a lagging client gets its error event although the server closes its idle connections', async () => {
  const { url, server } = await counting({}, largePad);
  const connected = once(server, 'connection');
  const { socket } = await raw(url, requestText('/stream/count/to', '1e9'));
  const [lagging] = await connected;
  await vi.waitFor(() => expect(lagging.writableLength).toBeGreaterThan(0), waitOptions);
  // During a close, the end of each response makes the server close its idle connections.
  const other = await post(url + lines, all);
  server.close();
  await readLastEvent(other);
  expect((await text(socket)).slice(-300)).toMatch(/event: error\ndata: .*ACTOR_NO_ROUTE/);
});

test('an event stream ends when the token of its user expires', async () => {
  const { url } = await startGateway({
    authenticate: () => ({ subject: 'ada', expiresAtMs: Date.now() + 300 }),
  });
  // On a busy machine the token may expire before the stream opens.
  const last = await vi.waitUntil(async () => readLastEvent(await post(url + lines, all)), waitOptions);
  expect(last).toEqual(error('ACTOR_UNAUTHENTICATED', { message: 'The token has expired.' }));
});

test('end() ends the streams and asks of one user', async () => {
  const { url, web, controls } = await startGateway();
  const [ofAda, ofBob] = [
    await post(url + lines, all),
    await post(url + lines, all, { authorization: 'Bearer bob' }),
  ];
  const asking = call(`${url}/call/room/wait?key=other`, '9e5', { 'actor-timeout-ms': '60000' });
  await vi.waitFor(() => expect(controls.signals).toHaveLength(3), waitOptions);
  await web.end('ada');
  expect(await readLastEvent(ofAda)).toEqual(error('ACTOR_UNAUTHENTICATED'));
  expect(await asking).toMatchObject([401, { outcome: 'unknown' }]);
  await call(`${url}/call/room/say`, '"still here"');
  expect((await readEvents(ofBob).next()).value).toMatchObject(['message', { text: 'still here' }]);
});

test('a drain ends event streams, completes other calls, and closes their connections', async () => {
  const { url, web, controls, cluster } = await startGateway();
  const gate = new AbortController();
  controls.pause = async () => void (await once(gate.signal, 'abort'));
  const reading = await post(url + lines, all);
  const asking = post(`${url}/call/room/wait?key=other`, '7', { 'actor-timeout-ms': '60000' });
  await vi.waitFor(() => expect(controls.signals).toHaveLength(2), waitOptions);
  web.drain({ drainMs: 20 });
  expect(await readLastEvent(reading)).toEqual(error('ACTOR_NO_ROUTE', { retryable: true }));
  expect(await call(url + lines, all)).toMatchObject([503, { outcome: 'none' }]);
  const late = await post(`${url}/call/room/say`, '"hi"');
  const stopping = cluster.stop({ deadlineMs: 100_000 });
  gate.abort();
  for (const { status, headers } of [late, await asking, reading])
    expect([status, headers.get('connection')]).toEqual([200, 'close']);
  await stopping;
  expect(await call(`${url}/call/room/me`)).toMatchObject([503, { outcome: 'none' }]);
});

test("a call may finish after the gateway's own deadline, until the node's deadline for requests", async () => {
  const { url, web, controls } = await startGateway();
  const gate = new AbortController();
  controls.pause = async () => void (await once(gate.signal, 'abort'));
  const asking = post(`${url}/call/room/wait`, '7', { 'actor-timeout-ms': '60000' });
  await vi.waitFor(() => expect(controls.signals).toHaveLength(1), waitOptions);
  const stopping = web.stop({ deadlineMs: 0, requestsDeadlineMs: 60_000 });
  gate.abort();
  expect((await asking).status).toBe(200);
  await stopping;
});
