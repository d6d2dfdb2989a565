import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { ClusterManager } from '@actor/cluster';
import {
  ask,
  durable,
  memoryStateStore,
  protocol,
  refusals,
  refuse,
  silentLogger,
  tell,
  view,
} from '@actor/core';
import { gateway } from '@actor/gateway';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Client, type ClientOptions, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { chat } from '../src/index.ts';
import { GatewayTools } from '../src/mcp/gateway-tools.ts';
import { mcpHandler, type McpOptions } from '../src/mcp/index.ts';

const Wallet = protocol('wallet', {
  pay: ask(z.object({ cents: z.int(), note: z.json().optional() }), z.int(), refusals<{ tooLow: void }>()),
  empty: tell(),
  balance: view(undefined, z.int()),
  mint: ask(),
});
const wallet = durable(Wallet, {
  state: () => ({ cents: 100 }),
  views: { balance: ({ state }) => state.cents },
  on: {
    pay(ctx, { cents }) {
      if (cents > ctx.state.cents) throw refuse(Wallet, 'tooLow');
      return (ctx.state.cents -= cents);
    },
    empty: (ctx) => void (ctx.state.cents = 0),
    mint: (ctx) => void ctx.state.cents++,
  },
});

const page = 'https://app.test';

async function start(options?: McpOptions, hasChats = false) {
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'one',
    transport,
    logger: silentLogger,
  });
  const wallets = cluster.entities(wallet, { store: memoryStateStore(), stateLoss: 'accepted' });
  const addresses = new Set<unknown>();
  const web = gateway({
    origins: [page],
    authenticate: ({ token, remoteAddress }) => (
      addresses.add(remoteAddress),
      token ? { subject: token } : undefined
    ),
  });
  web.expose(Wallet, {
    messages: ['pay', 'empty', 'balance'],
    to: ({ user, key }) => key === user.subject && wallets.get(key),
  });
  const Support = chat('support', () => ReadableStream.from([]));
  if (hasChats)
    web.expose(
      Support,
      Support.host(cluster, undefined, { store: memoryStateStore(), stateLoss: 'accepted' }).perUser,
    );
  const handling: Promise<void>[] = [];
  const mcp = mcpHandler(web, options);
  const server = createServer((request, response) => {
    const parsing =
      request.url === '/parsed' && request.method === 'POST' ? json(request) : Promise.resolve(undefined);
    const handled = parsing.then((body) => mcp(Object.assign(request, { body }), response));
    handling.push(handled);
    handled.catch((error: Error) => response.writeHead(500).end(error.message));
  });
  onTestFinished(() => (server.close().closeAllConnections(), cluster.stop()));
  await cluster.open(web);
  await cluster.start();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  async function connect(user: string, clientOptions?: ClientOptions, path = '/mcp') {
    const client = new Client({ name: 'test', version: '1' }, clientOptions);
    const requestInit = { headers: { authorization: `Bearer ${user}` } };
    await client.connect(new StreamableHTTPClientTransport(new URL(path, origin), { requestInit }));
    onTestFinished(() => client.close());
    async function call(name: string, input: Record<string, unknown>) {
      const { isError, content } = await client.callTool({ name: `wallet_${name}`, arguments: input });
      const value: unknown = JSON.parse((content[0] as { text: string }).text);
      return isError ? { error: value } : value;
    }
    return { client, call };
  }
  const post = (headers: object, body = '{}') =>
    fetch(origin, {
      method: 'POST',
      body,
      headers: {
        'content-type': 'application/json',
        accept: 'application/json, text/event-stream',
        ...headers,
      },
    });
  function expose(name: string, message: string): void {
    const Echo = protocol(name, { [message]: ask(z.int(), z.string()) });
    const echo = durable(Echo, { state: () => ({}), on: { [message]: () => `${name}.${message}` } });
    const entities = cluster.entities(echo, { store: memoryStateStore(), stateLoss: 'accepted' });
    web.expose(Echo, { messages: [message], to: ({ user }) => entities.get(user.subject) });
  }
  return { connect, post, addresses, origin, handling, expose };
}

test.each(['legacy', 'auto'] as const)(
  'the official client lists and calls the tools, with %s version negotiation',
  async (mode) => {
    const { client, call } = await (await start()).connect('ada', { versionNegotiation: { mode } });
    const { tools } = await client.listTools();
    expect(tools.map(({ name, annotations }) => [name, annotations?.readOnlyHint])).toEqual([
      ['wallet_pay', false],
      ['wallet_empty', false],
      ['wallet_balance', true],
    ]);
    const schema = z.fromJSONSchema(tools[0]?.inputSchema as never);
    const inputs = [{ payload: { cents: 1, note: [{ a: 1 }] } }, { payload: { cents: '1' } }, {}];
    expect(inputs.map((input) => schema.safeParse(input).success)).toEqual([true, false, false]);

    const payment = { key: 'ada', payload: { cents: 70 } };
    expect(await call('pay', { ...payment, idempotencyKey: 'a' })).toBe(30);
    expect(await call('pay', { ...payment, idempotencyKey: 'a' })).toBe(30);
    expect(await call('pay', payment)).toMatchObject({ error: { refusal: 'tooLow' } });
    expect(await call('pay', { key: 'ada', payload: 7 })).toMatchObject({
      error: { code: 'ACTOR_PAYLOAD_INVALID' },
    });
    expect(await call('pay', { key: 'ada', payload: 'x'.repeat(200_000) })).toMatchObject({
      error: { code: 'ACTOR_FRAME_TOO_LARGE' },
    });
    expect(await call('empty', { key: 'ada', idempotencyKey: 'b' })).toBeNull();
    expect(await call('balance', { key: 'ada' })).toBe(0);
  },
);

test("a client can't reach another user's entity, or a message that is not exposed", async () => {
  const { connect, addresses } = await start();
  const [ada, bob] = await Promise.all([connect('ada'), connect('bob', {}, '/parsed')]);
  const forbidden = { error: { code: 'ACTOR_FORBIDDEN' } };
  expect(await ada.call('pay', { key: 'bob', payload: { cents: 1 } })).toMatchObject(forbidden);
  expect(await ada.call('balance', { key: 'bob' })).toMatchObject(forbidden);
  await expect(bob.call('mint', { key: 'bob' })).rejects.toThrow('not found');
  expect(await bob.call('balance', { key: 'bob' })).toBe(100);
  expect([...addresses]).toEqual(['127.0.0.1']);
});

test('a request without a token, from another origin, or with a bad body gets its HTTP status', async () => {
  const { post } = await start();
  const authorization = 'Bearer ada';
  const replies = [
    await post({}),
    await post({ authorization, origin: 'https://other.test' }),
    await post({ authorization }, '{'),
    await post({ authorization }, ' '.repeat(1_100_000)),
  ];
  expect(replies.map(({ status }) => status)).toEqual([401, 403, 400, 413]);
  expect(replies[0]?.headers.get('www-authenticate')).toBe('Bearer');
});

test('a page on an allowed origin can read the preflight, the reply and each error, and any other page gets 403', async () => {
  const { post, origin: url } = await start();
  const list = JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'tools/list' });
  const preflight = {
    'access-control-request-method': 'POST',
    'access-control-request-headers': 'mcp-protocol-version',
  };
  const repliesFor = (origin: string) =>
    Promise.all([
      fetch(url, { method: 'OPTIONS', headers: { origin, ...preflight } }),
      post({ origin, authorization: 'Bearer ada' }, list),
      post({ origin }, list),
      post({ origin, authorization: 'Bearer ada' }, '{'),
      fetch(url, { headers: { origin } }),
    ]);
  const outline = ({ status, headers }: Response) => [
    status,
    headers.get('access-control-allow-origin'),
    headers.get('vary'),
  ];
  const allowed = await repliesFor(page);
  expect(allowed.map(outline)).toEqual([204, 200, 401, 400, 405].map((status) => [status, page, 'origin']));
  expect(allowed[0].headers.get('access-control-allow-headers')).toBe('mcp-protocol-version');
  expect(allowed[2].headers.get('access-control-expose-headers')).toContain('www-authenticate');
  expect((await repliesFor('https://other.test')).map(outline)).toEqual(
    allowed.map(() => [403, null, 'origin']),
  );
});

test('two messages with the same tool name get distinct names, and each reaches its own handler', async () => {
  const { connect, expose } = await start();
  expose('order', 'item_add');
  expose('order_item', 'add');
  const { client, call } = await connect('ada');
  const names = (await client.listTools()).tools
    .map(({ name }) => name)
    .filter((name) => name.startsWith('order'));
  expect(names).toEqual([
    expect.stringMatching(/^order_item_add_\w{8}$/),
    expect.stringMatching(/^order_item_add_\w{8}$/),
  ]);
  const results = await Promise.all(
    names.map((name) => client.callTool({ name, arguments: { payload: 1 } })),
  );
  expect(results).toMatchObject(
    ['"order.item_add"', '"order_item.add"'].map((text) => ({ content: [{ text }] })),
  );
  expect(await call('balance', { key: 'ada' })).toBe(100);
});

test('the tools are built once for all users, and again when the gateway exposes another message', async () => {
  const { connect, expose } = await start();
  const serverFor = vi.spyOn(GatewayTools.prototype, 'serverFor');
  onTestFinished(() => serverFor.mockRestore());
  for (const user of ['ada', 'bob']) await (await connect(user)).call('balance', { key: user });
  expect(new Set(serverFor.mock.contexts).size).toBe(1);
  expose('order', 'add');
  const { tools } = await (await connect('ada')).client.listTools();
  expect([tools.at(-1)?.name, new Set(serverFor.mock.contexts).size]).toEqual(['order_add', 2]);
});

test('invalid arguments are an error that the model can read', async () => {
  const { client } = await (await start()).connect('ada');
  for (const input of [{ cents: 1 }, { key: '\ud800' }])
    expect(await client.callTool({ name: 'wallet_pay', arguments: input })).toMatchObject({
      isError: true,
      content: [{ text: expect.stringContaining('Invalid arguments') }],
    });
});

test('a wrong gatewayPath is named', async () => {
  const { post } = await start({ gatewayPath: '/other' });
  expect(await (await post({})).text()).toContain('gatewayPath');
});

test('users with the same chat key and idempotency key each reach only their own chat', async () => {
  const { connect } = await start({}, true);
  for (const user of ['ada', 'bob']) {
    const { client } = await connect(user);
    const message = { id: 'q', role: 'user', parts: [{ type: 'text', text: user.repeat(20_000) }] };
    await client.callTool({
      name: 'support_send',
      arguments: { key: 'one', idempotencyKey: 'k', payload: { message } },
    });
    for (const key of ['one', 'ada/one', '../ada/one']) {
      const { content } = await client.callTool({ name: 'support_transcript', arguments: { key } });
      expect(JSON.parse((content[0] as { text: string }).text).messages).toEqual(
        key === 'one' ? [message] : [],
      );
    }
  }
});

test('a client that disconnects in mid-request does not make the listener reject', async () => {
  const { origin, handling, addresses } = await start();
  const headers = {
    authorization: 'Bearer ada',
    'content-type': 'application/json',
    accept: 'application/json, text/event-stream',
    'content-length': 99,
  };
  const sent = request(origin, { method: 'POST', headers }).on('error', () => {});
  sent.write('{');
  await expect.poll(() => addresses.size).toBe(1);
  sent.destroy();
  await expect(handling[0]).resolves.toBeUndefined();
});
