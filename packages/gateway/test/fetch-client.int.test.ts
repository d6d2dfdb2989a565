import { fetchClient, type FetchClientOptions, reliable } from '@actor/client/fetch';
import { type ActorError, ask, durable, memoryStateStore, protocol, refusals, refuse } from '@actor/core';
import { withDelivery } from '@actor/core/internal';
import { Simulation } from '@actor/core/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { GeneratedKeys } from '../src/http/generated-keys.ts';
import { startGateway, startListGateway } from './gateway-server.int.ts';
import { ada, call } from './http.int.ts';
import type { List } from './list.ts';
import { ink, order, OrderRun } from './orders.ts';
import { wallet, Wallet } from './wallet.ts';

const stored = () => ({ store: memoryStateStore(), stateLoss: 'accepted', shards: 1 }) as const;
const clientOf = (url: string, more: Partial<FetchClientOptions> = {}) =>
  fetchClient({ url, token: 'ada', askTimeoutMs: 30_000, ...more });

/** Returns a `fetch` that loses the first response. */
function losingOne(): FetchClientOptions['fetch'] {
  let count = 0;
  return async (...request) => {
    const response = await fetch(...request);
    return count++ === 0 ? new Response('Bad Gateway', { status: 502 }) : response;
  };
}

test('payloads, replies and refusals keep their dates, maps and bigints', async () => {
  const { cluster, web, url } = await startGateway();
  const schema = z.object({ at: z.date(), sums: z.map(z.string(), z.bigint()) });
  const Echo = protocol('echo', {
    say: ask(schema, schema),
    deny: ask(schema, undefined, refusals({ no: schema })),
  });
  const echo = durable(Echo, {
    on: {
      say: (_, value) => value,
      deny(_, value) {
        throw refuse(Echo, 'no', value);
      },
    },
  });
  const echoes = cluster.entities(echo, stored());
  web.expose(Echo, { messages: ['say', 'deny'], to: ({ key }) => key === '東京/1%' && echoes.get(key) });
  const ref = clientOf(`${url}/`).ref<typeof Echo>('echo', '東京/1%');
  const value = { at: new Date(5), sums: new Map([['a', 1n]]) };
  expect(await ref.ask.say(value)).toEqual(value);
  const error = await reliable(ref)
    .ask.deny(value)
    .catch((thrown: unknown) => thrown);
  expect(ref.isRefusal(error, 'no') && error.details).toEqual(value);
});

test('one read of a view has the authorization of a watch, and OpenAPI describes it', async () => {
  const { url } = await startListGateway();
  const listOf = (token: string, key = 'a') => clientOf(url, { token }).ref<typeof List>('list', key);
  const list = listOf('ada');
  await reliable(list).tell.post('milk');
  expect(await list.read.items()).toEqual([{ text: 'milk', by: 'ada', at: new Date(0) }]);
  expect([await list.read.mine(), await listOf('bob').read.mine(), await list.read.search('x')]).toEqual([
    ['milk'],
    [],
    [],
  ]);
  await list.ask.ban('ada');
  await list.ask.add('This saves the ban.');
  await expect(list.read.mine()).rejects.toMatchObject({ refusal: { name: 'banned' } });
  await expect(list.read.hidden()).rejects.toMatchObject({ code: 'ACTOR_UNKNOWN_MESSAGE' });
  await expect(list.read.broken()).rejects.toMatchObject({ message: 'ACTOR_REMOTE' });
  await expect(listOf('nobody').read.items()).rejects.toMatchObject({ code: 'ACTOR_UNAUTHENTICATED' });
  await expect(listOf('ada', 'private').read.items()).rejects.toMatchObject({ code: 'ACTOR_FORBIDDEN' });

  const get = (path: string, more = {}) => fetch(url + path, { headers: { ...ada, ...more } });
  expect(await (await get('/view/list/search?key=a&params="m"')).json()).toEqual(['milk']);
  expect((await get('/view/list/add?key=a&params="m"')).status).toBe(404);
  expect((await get('/view/list/items?key=a', { 'sec-fetch-site': 'cross-site' })).status).toBe(403);
  expect(await call(`${url}/view/list/items?key=a`)).toMatchObject([
    200,
    Array(2).fill({ at: new Date(0).toJSON() }),
  ]);
  const operation = { responses: { 200: { content: { 'application/json': {} } } } };
  expect(await (await get('/openapi.json')).json()).toMatchObject({
    paths: { '/view/list/items': { get: operation, post: operation } },
  });
});

test('a read fails if a redirect has dropped its body', async () => {
  const { url } = await startListGateway({}, (request, response) =>
    response.writeHead(301, { location: request.url?.replace('/old', '/actors') }).end(),
  );
  const list = clientOf(url.replace('/actors', '/old')).ref<typeof List>('list', 'a');
  await expect(list.read.items()).rejects.toThrow('must use the POST method');
});

test('a reliable ask takes effect once after a lost response, and shares its keys with the WebSocket client', async () => {
  const { cluster, web, url, client } = await startGateway();
  const wallets = cluster.entities(wallet, stored());
  web.expose(Wallet, { messages: ['pay'], to: () => wallets.get('ada') });
  const ref = clientOf(url, { fetch: losingOne() }).ref<typeof Wallet>('wallet');
  expect(await reliable(ref).ask.pay(1)).toEqual({ by: 'ada', spent: 10_000 });
  for (const one of [ref, client().ref<typeof Wallet>('wallet')])
    expect(await one.reliable.ask.pay(1, { key: '東京 5%' })).toEqual({ by: 'ada', spent: 20_000 });
});

test('a plain ask whose request arrives twice runs once, and its id is separate for each user', async () => {
  const { cluster, web, url } = await startGateway();
  const wallets = cluster.entities(wallet, stored());
  web.expose(Wallet, { messages: ['pay'], to: () => wallets.get('shared') });
  let sent: [string, RequestInit] = ['', {}];
  const { ask: asks } = clientOf(url, {
    fetch: (...request) => fetch(...(sent = request)).then(() => fetch(...request)),
  }).ref<typeof Wallet>('wallet');
  await expect(asks.pay(1)).rejects.toMatchObject({ code: 'ACTOR_REPLY_EXPIRED', outcome: 'unknown' });
  const headers = new Headers(sent[1].headers);
  headers.set('authorization', 'Bearer bob');
  expect(await (await fetch(sent[0], { ...sent[1], headers })).json()).toEqual({
    actorReply: { by: 'bob', spent: 20_000 },
  });
});

test('a plain ask whose request arrives twice starts a run once', async () => {
  const { cluster, web, url } = await startGateway();
  const Count = protocol('count', { run: ask(undefined, z.number()) });
  let starts = 0;
  const count = workflow(Count, (run) => run.step('count', () => (starts += 1)));
  const counts = workflows(cluster, count, { ...stored(), keepMs: 0 });
  web.expose(Count, { messages: ['run'], to: () => counts.get('a') });
  const { ask: asks } = clientOf(url, {
    fetch: (...request) => fetch(...request).then(() => fetch(...request)),
  }).ref<typeof Count>('count');
  await asks.run().catch(({ outcome }: ActorError) => expect(outcome).toBe('unknown'));
  expect(starts).toBe(1);
});

test('after a lost response, only a stored answer has the outcome none', async () => {
  const { cluster, web, url } = await startGateway();
  const wallets = cluster.entities(wallet, stored());
  let checks = 0;
  web.expose(Wallet, {
    messages: ['pay'],
    to({ key }) {
      if (key === 'closing' && (checks += 1) > 1) throw refuse(Wallet, 'tooMuch', { spent: 0 });
      return wallets.get(key);
    },
  });
  const askOf = (id: string) =>
    clientOf(url, { fetch: losingOne() }).ref<typeof Wallet>('wallet', id).reliable.ask;
  await expect(askOf('a').pay(11, { key: 'k' })).rejects.toMatchObject({
    code: 'ACTOR_REFUSED',
    outcome: 'none',
  });
  await expect(askOf('a').pay(1, { key: 'k' })).rejects.toMatchObject({
    code: 'ACTOR_KEY_REUSED',
    outcome: 'none',
  });
  await expect(askOf('closing').pay(1)).rejects.toMatchObject({ code: 'ACTOR_REFUSED', outcome: 'unknown' });
});

test('plain asks beyond the limit of open calls wait, and each runs once', async () => {
  const { cluster, web, url } = await startGateway({ openCallsMax: 2 });
  const wallets = cluster.entities(wallet, stored());
  const statuses = new Set<number>();
  let open = (): void => {};
  const limitReached = new Promise<void>((resolve) => (open = resolve));
  web.expose(Wallet, { messages: ['pay'], to: () => limitReached.then(() => wallets.get('ada')) });
  const { ask: asks } = clientOf(url, {
    async fetch(...request) {
      const response = await fetch(...request);
      statuses.add(response.status);
      open();
      return response;
    },
  }).ref<typeof Wallet>('wallet');
  const receipts = await Promise.all([1, 2, 3, 4].map(() => asks.pay(1)));
  expect(new Set(receipts.map(({ spent }) => spent))).toEqual(new Set([10_000, 20_000, 30_000, 40_000]));
  expect([...statuses]).toEqual([429, 200]);
});

test('the receiver learns that a key is generated, and when it was first sent', async () => {
  const { cluster, web, url } = await startGateway();
  const seen: unknown[] = [];
  const spy = withDelivery(cluster.entities(wallet, stored()).get('ada'), Wallet, ({ reply }) => {
    if (reply?.kind === 'ask') reply.resolve(seen.push(reply.generatedKey));
    return 'accepted';
  });
  web.expose(Wallet, { messages: ['note'], to: () => spy.as(Wallet) });
  const { note } = clientOf(url, { fetch: losingOne() }).ref<typeof Wallet>('wallet').reliable.ask;
  await note({ text: '' }, { timeoutMs: 900_000 });
  await note({ text: '' }, { key: 'given' });
  expect(seen).toEqual([
    { timeoutMs: 900_000 },
    { timeoutMs: 900_000, firstSentMs: expect.any(Number) },
    undefined,
  ]);
});

test('a gateway that has stood still rejects generated keys until it has read its sockets', async () => {
  const simulation = new Simulation();
  const keys = new GeneratedKeys(simulation.runtime('a'));
  const read = () => keys.read({ headers: { 'actor-total-ms': '60000' } });
  const before = read();
  simulation.pause('a', 600_000);
  await simulation.advance(600_100);
  for (const take of [before, read()]) expect(take).toThrow('too long');
  await simulation.advance(10_000);
  expect(read()).not.toThrow();
});

test("a client waits for a run's result, and reads its status", async () => {
  const { cluster, web, url } = await startGateway();
  const orders = workflows(cluster, order, stored());
  web.expose(OrderRun, {
    messages: ['start', 'run', 'status', 'approved'],
    to: ({ key }) => orders.get(key),
  });
  const run = clientOf(url).ref<typeof OrderRun>('order', '7');
  await run.ask.start(ink);
  const [result] = await Promise.all([reliable(run).ask.run(ink), reliable(run).tell.approved()]);
  expect(result).toEqual({ receipt: expect.any(String), points: 100 });
  expect(await run.read.status()).toMatchObject({ state: 'done', result });
});

test('a fetch client that is too old gets a final error that says to reload, and its call does not run', async () => {
  const { url } = await startListGateway();
  let requests = 0;
  const asOld: FetchClientOptions['fetch'] = (to, init) => {
    requests += 1;
    return fetch(to, { ...init, headers: { ...(init.headers as object), 'actor-version': '7' } });
  };
  const old = clientOf(url, { fetch: asOld }).ref<typeof List>('list', 'a');
  await expect(reliable(old).tell.post('milk')).rejects.toMatchObject({
    code: 'ACTOR_PROTOCOL_MISMATCH',
    outcome: 'none',
    retryable: false,
    message: expect.stringContaining('Reload the page'),
    details: { reason: 'client-too-old' },
  });
  expect([requests, await clientOf(url).ref<typeof List>('list', 'a').read.items()]).toEqual([1, []]);
});

test.each([
  ['.enveloped', undefined, 200, { actorReply: [] }],
  ['.enveloped', '10', 200, { actorReply: [] }],
  ['.enveloped', '7', 400, { code: 'ACTOR_PROTOCOL_MISMATCH' }],
  ['.enveloped', 'new', 400, { code: 'ACTOR_PAYLOAD_INVALID' }],
  ['.tagged', undefined, 200, []],
  ['.tagged', '9', 404, { code: 'ACTOR_UNKNOWN_MESSAGE' }],
  ['', '7', 200, []],
])(
  'a route with the suffix "%s" answers version %s with status %i',
  async (suffix, version, status, body) => {
    const { url } = await startListGateway();
    const headers = version === undefined ? {} : { 'actor-version': version };
    expect(await call(`${url}/view/list/items${suffix}?key=a`, undefined, headers)).toMatchObject([
      status,
      body,
    ]);
  },
);
