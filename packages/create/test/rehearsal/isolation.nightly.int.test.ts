// Tests that a rehearsal touches no server and no store but its own. Each server here is the test's own, on loopback.

import { createSocket } from 'node:dgram';
import { EventEmitter, once } from 'node:events';
import { createServer, get } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, connect } from 'node:net';
import { defineApp } from '@actor/cluster';
import {
  ask,
  type ContextOf,
  durable,
  memoryStateStore,
  message,
  protocol,
  type StateStore,
  tell,
} from '@actor/core';
import { rehearse } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, onTestFinished, test, vi } from 'vitest';
import { findOpenConnections } from '../../../testkit/src/rehearsal/open-connections.ts';
import { createdAt, createPath, exportAfter, failureOf, writeExport } from './exports.int.ts';

const dayMs = 86_400_000;

async function startServer(replyAfterMs = 0) {
  const seen = { connections: 0, requests: 0 };
  const server = createServer((_, response) => {
    seen.requests += 1;
    setTimeout(() => response.setHeader('connection', 'close').end('sent'), replyAfterMs);
  });
  server.on('connection', () => (seen.connections += 1));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { seen, port, address: `127.0.0.1:${port}`, url: `http://127.0.0.1:${port}/` };
}

async function rehearseStep(send: () => unknown, options: object = {}) {
  const mail = workflow(protocol('mail', { run: ask() }), async (run) => {
    await run.sleep('later', 3_600_000);
    await run.step('send', send);
  });
  const host = defineApp((cluster) => workflows(cluster, mail));
  const file = await exportAfter(host, ({ app }) =>
    Promise.all(['ada', 'bob'].map((id) => app.get(id).start())),
  );
  return rehearse({ host, file, skipMs: dayMs, ...options });
}

type Server = Awaited<ReturnType<typeof startServer>>;

test.each([
  ['fetch', ({ url }: Server) => fetch(url)],
  ['node:http', ({ url }: Server) => once(get(url), 'response')],
  ['node:net', ({ port }: Server) => once(connect(port, '127.0.0.1'), 'connect')],
  [
    'a client that hides the error',
    ({ url }: Server) => fetch(url).catch(() => Promise.reject(new Error('down'))),
  ],
])('a step that uses %s is refused, named and not retried', async (_, send) => {
  const server = await startServer();
  let attempts = 0;
  const { causes } = await failureOf(rehearseStep(() => ((attempts += 1), send(server))));
  expect(causes).toMatchObject([
    { kind: 'network', type: 'mail', steps: ['send'], message: expect.stringContaining(server.address) },
  ]);
  expect([causes[0]?.ids.toSorted(), attempts, server.seen.connections]).toEqual([['ada', 'bob'], 2, 0]);
});

test('a connection that stays open keeps a rehearsal from starting, whatever its protocol, unless it is allowed', async () => {
  let requests = 0;
  const server = createHttp2Server((_, response) => ((requests += 1), response.end()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  onTestFinished(async () => {
    session.destroy();
    await new Promise((resolve) => server.close(resolve));
  });
  await once(session, 'connect');
  // An idle connection of a pool doesn't keep the process alive.
  session.unref();
  const send = () => once(session.request().end().resume(), 'end').then(() => {});
  await expect(rehearseStep(send)).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    message: expect.stringContaining('was open before it started'),
  });
  expect(requests).toBe(0);
  // The rest of this rehearsal would run at real speed.
  const onProgress = (text: string) => text.startsWith('Importing') && expect.unreachable('it has started');
  const options = { allowedHosts: [`localhost:${port}`], onProgress };
  await expect(rehearseStep(send, options)).rejects.toThrow('it has started');
});

test('so does a Unix socket, but a rehearsal waits for a connection that closes soon', async () => {
  const path = createPath();
  const server = createServer();
  await once(server.listen(path), 'listening');
  onTestFinished(() => void server.close());
  const socket = connect(path);
  await once(server, 'connection');
  // The server's end could carry data too, if the client were another process.
  expect(findOpenConnections()).toEqual([[{ host: path }], [{ host: path }]]);
  const options = { host: plans(() => {}), file: exportPlan(), skipMs: 0 };
  await expect(rehearse(options)).rejects.toThrow(`refuses the connection to ${path}`);
  setTimeout(() => socket.destroy(), 500);
  expect((await rehearse(options)).tried.messages).toBe(1);
});

test('a connection that is still being made counts as open, and a server without clients does not', async () => {
  const { port } = await startServer();
  await expect.poll(findOpenConnections).toEqual([]);
  const socket = connect(port, 'localhost').on('error', () => {});
  expect(findOpenConnections()).toHaveLength(1);
  socket.destroy();
});

test('a datagram is not sent, which fails the rehearsal even if the code carries on', async () => {
  const [server, client] = [createSocket('udp4'), createSocket('udp4')];
  onTestFinished(() => [server, client].forEach((socket) => socket.close()));
  await once(server.bind(0, '127.0.0.1'), 'listening');
  const first = once(server, 'message');
  const send = (text: string) => client.send(text, server.address().port, '127.0.0.1');
  expect((await failureOf(rehearseStep(() => send('inside')))).causes).toMatchObject([
    { kind: 'network', steps: ['send'] },
  ]);
  send('outside');
  expect(String((await first)[0])).toBe('outside');
});

test('an allowed host gets each request once, although it is slow, and another port is still refused', async () => {
  const [allowed, other] = [await startServer(200), await startServer()];
  const options = { allowedHosts: [allowed.address] };
  const { runs } = await rehearseStep(() => fetch(allowed.url).then((reply) => reply.text()), options);
  expect([runs, allowed.seen.requests]).toMatchObject([[{ outcome: 'done', count: 2 }], 2]);
  await failureOf(rehearseStep(() => fetch(other.url), options));
  expect(other.seen.connections).toBe(0);
});

test('a fake in place of fetch works', async () => {
  const { url } = await startServer();
  using _ = vi.spyOn(globalThis, 'fetch').mockResolvedValue(new Response());
  const { runs } = await rehearseStep(() => fetch(url).then(({ ok }) => ok));
  expect(runs).toMatchObject([{ outcome: 'done', count: 2 }]);
});

test('other code of the process can open no connection that a step could use, until the rehearsal has ended', async () => {
  const { url, seen } = await startServer();
  const progress = new EventEmitter();
  const onProgress = (text: string) => text.startsWith('Importing') && progress.emit('importing');
  const rehearsal = failureOf(rehearseStep(() => {}, { onProgress }));
  await once(progress, 'importing');
  await expect(fetch(url)).rejects.toMatchObject({ cause: { message: expect.stringContaining('refuses') } });
  expect([(await rehearsal).causes, seen.connections]).toMatchObject([[{ kind: 'network', type: '' }], 0]);
  expect(await (await fetch(url)).text()).toBe('sent');
});

const Plan = protocol('plan', { renew: tell() });
const plans = (renew: (ctx: ContextOf<typeof Plan>) => unknown, options = {}) =>
  defineApp((cluster) =>
    cluster.entities(durable(Plan, { on: { renew: async (ctx) => void (await renew(ctx)) } }), options),
  );
const exportPlan = () =>
  writeExport([
    { record: 'entity', type: 'plan', id: 'ada', state: { value: {} } },
    {
      ...{ record: 'message', type: 'plan', id: 'ada', sender: 'plan/ada', receiver: 'plan/ada' },
      ...{ messageId: 'm1', sentMs: Date.parse(createdAt), value: { name: 'renew' } },
    },
  ]);

test('a refusal in a handler names its message', async () => {
  const { url, seen } = await startServer();
  const { causes } = await failureOf(
    rehearse({ host: plans(() => fetch(url)), file: exportPlan(), skipMs: 0 }),
  );
  expect([causes, seen.connections]).toMatchObject([
    [{ kind: 'network', type: 'plan', at: 'renew', ids: ['ada'] }],
    0,
  ]);
});

test('work that outlives its rehearsal is still refused', async () => {
  const { url, seen } = await startServer();
  let endBackoff!: () => void;
  const backoff = new Promise<void>((resolve) => (endBackoff = resolve));
  let request: Promise<unknown> | undefined;
  const host = plans(() => void (request = backoff.then(() => fetch(url))));
  await rehearse({ host, file: exportPlan(), skipMs: 0 });
  endBackoff();
  await expect(request).rejects.toMatchObject({ cause: { message: expect.stringContaining('refuses') } });
  expect(seen.connections).toBe(0);
  expect(await (await fetch(url)).text()).toBe('sent');
});

test('Date.now() follows the clock of the rehearsal, and only there', async () => {
  const offsets: number[] = [];
  const host = plans((ctx) => {
    if (offsets.push(Date.now() - ctx.now()) < 100)
      ctx.remind('next', { at: Date.now() + dayMs }, message('renew'));
  });
  await rehearse({ host, file: exportPlan() });
  expect([new Set(offsets), offsets.length]).toEqual([new Set([0]), 31]);
  expect(Math.abs(Date.now() - new Date().getTime())).toBeLessThan(1_000);
});

test('new Date() agrees with Date.now() in concurrent rehearsals, and a failed one restores it', async () => {
  const [RealDate, realNow] = [Date, Date.now];
  const seen: unknown[] = [];
  const host = plans((ctx) => {
    class Day extends Date {}
    const offsets = [new Date(), new Day()].map((date) => date.getTime() - ctx.now());
    seen.push([offsets, new Date(5).getTime(), new Day() instanceof Day, new Date().constructor === Date]);
  });
  const options = { host, file: exportPlan(), skipMs: 0 };
  const failing = rehearse(options, () => Promise.reject(new Error('planted')));
  await Promise.all([rehearse(options), expect(failing).rejects.toThrow('planted')]);
  expect(seen).toEqual(Array(2).fill([[0, 0], 5, true, true]));
  expect([Date, Date.now, new Date().constructor]).toEqual([RealDate, realNow, RealDate]);
});

test('a foreign store is refused before it starts, even without a queue, but a wrapper of the given one works', async () => {
  const memory = memoryStateStore()();
  const start = vi.spyOn(memory, 'start');
  const wrap = (store: StateStore, hidden: readonly unknown[]): StateStore =>
    new Proxy(store, {
      get(target, name) {
        const member: unknown = hidden.includes(name) ? undefined : Reflect.get(target, name);
        return typeof member === 'function' ? member.bind(target) : member;
      },
    });
  const foreign = plans(() => {}, { store: () => wrap(memory, ['queue', 'items']), stateLoss: 'accepted' });
  await expect(rehearse({ host: foreign, file: exportPlan() })).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    message: expect.stringContaining('Use the store that'),
  });
  expect(start).not.toHaveBeenCalled();
  const { tried } = await rehearse({
    host: (cluster, store) => plans(() => {})(cluster, (context) => wrap(store(context), [])),
    file: exportPlan(),
    skipMs: 0,
  });
  expect(tried.messages).toBe(1);
});
