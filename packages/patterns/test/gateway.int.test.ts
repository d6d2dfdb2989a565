import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from '@actor/client';
import { live } from '@actor/client/live';
import { ClusterManager } from '@actor/cluster';
import { ask, memoryStateStore, protocol, silentLogger, type StandardSchema } from '@actor/core';
import { type Gateway, gateway } from '@actor/gateway';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { z } from 'zod';
import { feed, type Feeds, type HostOptions, oneAtATime } from '../src/index.ts';

const Log = feed('log', { schema: z.string().transform((text) => ({ text })), itemsMax: 2 });
const Job = protocol('job', { run: ask<string>() });
const Queue = oneAtATime('queue', { workflow: Job, by: (key) => key });

async function start(host: (cluster: ClusterManager, storage: HostOptions, web: Gateway) => void = () => {}) {
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({ clusterName: 'test', nodeName: 'a', transport, logger: silentLogger });
  const storage = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
  const [logs, queue] = [Log.host(cluster, storage), Queue.host(cluster, storage)];
  workflows(
    cluster,
    workflow(Job, (run) => run.sleep('work', 3_600_000)),
    storage,
  );
  const web = gateway({ authenticate: () => ({ subject: 'ada' }) });
  web.expose(Log, { messages: ['read'], to: ({ key }) => logs.get(key) });
  web.expose(Queue, { messages: ['status'], to: ({ key }) => cluster.entities(Queue).get(key) });
  host(cluster, storage, web);
  const server = createServer();
  web.attach(server);
  await Promise.all([cluster.start(), cluster.open(web), once(server.listen(0, '127.0.0.1'), 'listening')]);
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`;
  const client = connect({ url, token: 'ada', WebSocket, askTimeoutMs: 30_000 });
  onTestFinished(async () => {
    await client.close();
    await cluster.stop({ deadlineMs: 2_000 });
    server.close().closeAllConnections();
  });
  return { logs, queue, client, url };
}

test('a client reads a feed from a position, and learns that one has expired', async () => {
  const { logs, client, url } = await start();
  const positions = await Promise.all([...'abcd'].map((text) => logs.get('7').ask.append(text)));
  await logs.get('7').ask.close();
  const log = client.ref<typeof Log>('log', '7');
  const read = async (after?: string) => {
    let text = '';
    for await (const { value } of log.stream.read(after, { resume: (last) => last?.position ?? after }))
      text += value.text;
    return text;
  };
  expect([await read(), await read(positions[2])]).toEqual(['cd', 'd']);
  await expect(read(positions[0])).rejects.toSatisfy((error) => log.isRefusal(error, 'expired'));
  await expect(read('3')).rejects.toMatchObject({ code: 'ACTOR_PAYLOAD_INVALID' });
  const events = await fetch(`${url}/stream/log/read?key=7`, { method: 'POST' });
  expect(await events.text()).toContain(positions[3]);
  expect(await (await fetch(`${url}/openapi.json`)).text()).toContain('/stream/log/read');
});

test("a client doesn't get an item that the feed's schema rejects since a change, but the server does", async () => {
  let current: z.ZodType<object> = z.object({ name: z.string(), hash: z.string() });
  const schema: StandardSchema<object> = {
    '~standard': { version: 1, vendor: 'test', validate: (value) => current['~standard'].validate(value) },
  };
  const Users = feed('users', { schema });
  let users!: Feeds<object>;
  const { client, url } = await start((cluster, storage, web) => {
    users = Users.host(cluster, storage);
    web.expose(Users, { messages: ['read'], to: ({ key }) => users.get(key) });
  });
  const old = { name: 'Ada', hash: 'SECRET' };
  const after = await users.get('7').ask.append(old);
  current = z.object({ nickname: z.string() });
  const position = await users.get('7').ask.append({ nickname: 'bob' });
  await users.get('7').ask.close();
  const collect = async (items: AsyncIterable<unknown>) => {
    const all: unknown[] = [];
    for await (const item of items) all.push(item);
    return all;
  };

  const { stream } = client.ref<typeof Users>('users', '7');
  await expect(collect(stream.read(undefined))).rejects.toMatchObject({ code: 'ACTOR_PAYLOAD_INVALID' });
  const events = await (await fetch(`${url}/stream/users/read?key=7`, { method: 'POST' })).text();
  expect(events).toContain('ACTOR_PAYLOAD_INVALID');
  expect(events).not.toContain('SECRET');
  const newer = { position, value: { nickname: 'bob' } };
  expect(await collect(stream.read(after))).toEqual([newer]);
  expect(await collect(users.read('7'))).toEqual([{ position: after, value: old }, newer]);
});

test("the exposed schema of a feed also removes the fields of a map's values and a set's members", () => {
  const User = z.object({ name: z.string() });
  const { read } = feed('teams', {
    schema: z.object({ byId: z.map(z.int(), User), all: z.set(User) }),
  }).messages;
  const itemOf = (user: object) => ({
    position: 'p',
    value: { byId: new Map([[1, user]]), all: new Set([user]) },
  });
  expect(read.reply?.['~standard'].validate(itemOf({ name: 'Ada', hash: 'SECRET' }))).toEqual({
    value: itemOf({ name: 'Ada' }),
  });
});

/** Stores one item under the first schema, and lets a client read it under the second. */
async function readAfterChange(before: z.ZodType | undefined, value: unknown, after: z.ZodType) {
  let old!: Feeds<unknown>;
  const { client } = await start((cluster, storage, web) => {
    // Without a schema, the feed stores and sends its items as the previous release does.
    old = feed<unknown>('users', { schema: before }).host(cluster, storage);
    web.expose(feed('users', { schema: after }), { messages: ['read'], to: ({ key }) => old.get(key) });
  });
  await old.get('7').ask.append(value);
  for await (const item of client.ref<typeof Log>('users', '7').stream.read(undefined)) return item.value;
  return undefined;
}

test.each<[string, z.ZodType, unknown]>([
  ['an object', z.object({ nickname: z.string() }), { hash: 'SECRET' }],
  ['an array', z.array(z.object({ nickname: z.string() }).nullable()), [null, { hash: 'SECRET' }]],
  ['a record', z.record(z.string(), z.object({ nickname: z.string() })), { ada: { hash: 'SECRET' } }],
])(
  "a client doesn't get an item of the previous release with an undeclared field in %s",
  (_, schema, value) =>
    expect(readAfterChange(undefined, value, schema)).rejects.toMatchObject({
      code: 'ACTOR_PAYLOAD_INVALID',
    }),
);

test('a client gets an item of the previous release that a schema has transformed', async () => {
  const schema = z.object({ tags: z.string().transform((text) => ({ text })) });
  expect(await readAfterChange(undefined, { tags: { text: 'a' } }, schema)).toEqual({ tags: { text: 'a' } });
});

test('a client gets an item that a schema rejects only because time has passed', async () => {
  const offerAt = (nowMs: number) => z.object({ until: z.date().refine((date) => date.getTime() > nowMs) });
  const offer = { until: new Date(5_000) };
  expect(await readAfterChange(offerAt(0), offer, offerAt(9_000))).toEqual(offer);
});

test('a client sees the length of a queue', async () => {
  const { queue, client } = await start();
  const [runId] = [await queue.add('a'), await queue.add('a')];
  expect(await live(client.ref<typeof Queue>('queue', 'a')).status().get()).toEqual({ waiting: 1, runId });
});

test('a feed without a schema is not exposed', () => {
  const web = gateway({ authenticate: () => undefined });
  expect(() => web.expose(feed<string>('lines'), { messages: ['read'], to: () => undefined })).toThrow(
    '"lines.read"',
  );
});

test('the exposed schemas remove the reasons in the status of a queue, and the fields that a feed has dropped', () => {
  const parse = ({ reply }: { reply: StandardSchema | undefined }, value: object) =>
    reply?.['~standard'].validate(value);
  const status = { waiting: 1, runId: 'a', startError: 'SECRET', unreachable: 'SECRET' };
  expect(parse(Queue.messages.status, status)).toEqual({ value: { waiting: 1, runId: 'a' } });
  const { read } = feed('names', { schema: z.object({ name: z.string() }) }).messages;
  expect(parse(read, { position: 'p', value: { name: 'Ada', hash: 'SECRET' } })).toEqual({
    value: { position: 'p', value: { name: 'Ada' } },
  });
});
