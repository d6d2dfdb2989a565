// Tests views and streams over HTTP GET, as an EventSource opens them.
import { live } from '@actor/client/live';
import { protocol } from '@actor/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { GatewayOptions } from '../src/index.ts';
import { startListGateway } from './gateway-server.int.ts';
import { ada, post, raw, readEvents, waitOptions } from './http.int.ts';
import type { List } from './list.ts';
import { createRoom, Room } from './room.ts';

const eventSource = { accept: 'text/event-stream' };

async function start(options: Partial<GatewayOptions> = {}) {
  const node = await startListGateway(options);
  const get = (path: string, headers: object = ada): Promise<Response> => {
    const controller = new AbortController();
    onTestFinished(() => controller.abort());
    return fetch(`${node.url}/stream/${path}`, {
      headers: { ...eventSource, ...headers },
      signal: controller.signal,
    });
  };
  return { ...node, get };
}

const next = async (events: AsyncGenerator): Promise<unknown> => (await events.next()).value;

test('GET and POST send whole values as plain JSON, and share one stream with WebSocket clients', async () => {
  const { get, url, client, lists, web } = await start();
  const ref = client().ref<typeof List>('list', 'a');
  const unsubscribe = live(ref)
    .items()
    .subscribe(() => {});
  const responses = [await get('list/items?key=a'), await post(`${url}/stream/list/items?key=a`)];
  const streams = responses.map(readEvents);
  for (const events of streams) expect(await next(events)).toEqual(['message', []]);
  await ref.ask.add('pen');
  const pen = { text: 'pen', by: 'ada', at: '1970-01-01T00:00:00.000Z' };
  for (const events of streams) expect(await next(events)).toEqual(['message', [pen]]);
  expect(web.inspect()).toMatchObject({ views: 1, watches: 3 });

  await lists.get('a').ask.add('ink');
  expect(await next(readEvents(await get('list/items?key=a')))).toMatchObject(['message', { length: 2 }]);
  unsubscribe();
  for (const events of streams) await events.return(undefined);
  await vi.waitFor(() => expect(web.inspect()).toMatchObject({ views: 1, watches: 1 }), waitOptions);
});

test('a response to GET must not be cached, and names the headers that it depends on', async () => {
  const { get } = await start();
  for (const { headers } of [await get('list/texts?key=a'), await get('list/texts?key=a', {})]) {
    expect(headers.get('cache-control')).toContain('no-store');
    expect(headers.get('vary')).toBe('origin, sec-fetch-site, sec-fetch-mode');
  }
});

test('parameters are JSON in the query, and a permanent failure is an error status', async () => {
  const { get, lists } = await start();
  await lists.get('a').ask.add('pen');
  expect(await next(readEvents(await get('list/search?key=a&params="p"')))).toEqual(['message', ['pen']]);
  const statuses = {
    'list/search?key=a&params=p': 400,
    'list/search?key=a&params=7': 400,
    'list/search?key=a&params="a"&params="b"': 400,
    'list/texts?key=private': 403,
    'list/hidden?key=a': 404,
    'list/add?key=a&params="x"': 404,
    'list/broken?key=a': 500,
  };
  for (const [path, status] of Object.entries(statuses))
    expect([path, (await get(path)).status]).toEqual([path, status]);
});

test('GET opens a stream only if allowGet lists it', async () => {
  const { get, web, cluster, controls } = await start();
  const query = 'lines?key=a&params={"after":0}';
  const rejected = await get(`room/${query}`);
  expect([rejected.status, await rejected.text()]).toEqual([405, expect.stringContaining('allowGet')]);
  expect(controls.signals).toEqual([]);
  const room = cluster.system.spawn(createRoom(controls));
  const Feed = protocol('feed', Room.messages);
  web.expose(Feed, { messages: ['lines'], allowGet: ['lines'], to: () => room });
  await room.ask.say('hi');
  expect(await next(readEvents(await get(`feed/${query}`)))).toMatchObject(['message', { text: 'hi' }]);
});

test('a retryable failure tells an EventSource to reconnect, and gives other clients an error status', async () => {
  const { get } = await start({ viewsMax: 1 });
  const open = await get('list/texts?key=a');
  expect((await get('list/texts?key=b', { ...ada, accept: '*/*' })).status).toBe(429);
  const response = await get('list/texts?key=b');
  expect(response.status).toBe(200);
  expect(await response.text()).toMatch(/^retry: \d+\n\nevent: error\ndata: .*"retryable":true/);
  // This check comes last, because `fetch` closes an unread response once it is garbage.
  expect(open.status).toBe(200);
});

test('recheck() ends an HTTP watch that is denied', async () => {
  const { get, web, deniedKeys } = await start();
  const events = readEvents(await get('list/texts?key=a'));
  await next(events);
  deniedKeys.add('a');
  await web.recheck('ada');
  expect(await next(events)).toMatchObject(['error', { code: 'ACTOR_FORBIDDEN' }]);
  expect(web.inspect()).toMatchObject({ views: 0, watches: 0 });
});

test('an HTTP watch fails if a value is larger than sessionMaxBytes', async () => {
  const { get, lists } = await start({ sessionMaxBytes: 65_536 });
  const events = readEvents(await get('list/texts?key=a'));
  await next(events);
  await lists.get('a').ask.add('x'.repeat(70_000));
  expect(await next(events)).toMatchObject(['error', { code: 'ACTOR_FRAME_TOO_LARGE' }]);
});

test('without an Origin header, cookies count only for scripts of the same origin', async () => {
  const { url } = await start();
  const statusOf = async (site: string, mode: string): Promise<string | undefined> => {
    const metadata = site === '' ? '' : `sec-fetch-site: ${site}\r\nsec-fetch-mode: ${mode}\r\n`;
    const head = `GET /actors/stream/list/mine?key=a HTTP/1.1\r\nhost: here\r\ncookie: user=ada\r\n${metadata}\r\n`;
    return (await (await raw(url, head)).until(/\r\n/)).split(' ')[1];
  };
  const cases = [
    ['same-origin', 'cors', '200'],
    ['same-origin', 'navigate', '401'],
    ['same-origin', 'no-cors', '401'],
    ['none', 'navigate', '401'],
    ['', '', '401'],
    ['unknown-value', 'cors', '401'],
    ['same-site', 'no-cors', '403'],
    ['cross-site', 'navigate', '403'],
  ] as const;
  for (const [site, mode, status] of cases)
    expect([site, mode, await statusOf(site, mode)]).toEqual([site, mode, status]);
});

test('the OpenAPI document describes GET for a view, with its parameters in the query', async () => {
  const { url } = await start();
  const { paths } = (await (await fetch(`${url}/openapi.json`)).json()) as { paths: Record<string, object> };
  const params = expect.objectContaining({ name: 'params', in: 'query', required: true });
  expect(paths['/stream/list/search']).toMatchObject({
    get: { parameters: expect.arrayContaining([params]) },
  });
  expect(Object.keys(paths['/stream/room/lines'] ?? {})).toEqual(['post']);
});
