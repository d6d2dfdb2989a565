// Plants marked secrets in an application, makes all of its code fail, and compares the places where the marks appear
// with the table in SECURITY.md.
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { connect } from '@actor/client';
import { live } from '@actor/client/live';
import type { AskSpec, Protocol, ViewSpec } from '@actor/core';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { Program } from '../../program.ts';
import { freePorts } from '../../testing/free-port.mjs';

/** The columns of the table. */
const marks = {
  payloads: 'MARK_PAYLOAD',
  states: 'MARK_STATE',
  headers: 'MARK_HEADER',
  tokens: 'MARK_TOKEN',
  'step results': 'MARK_RESULT',
  ids: 'MARK_ID',
  'error messages': 'MARK_MESSAGE',
  'other error fields': 'MARK_FIELD',
};

/** The code that fails. The log must report each of these failures. */
const sites =
  `handler async-handler thrown-object tell reminder outbox-message after-commit own-log-line stream view
  user-view on-start apply index plain-actor timer on-stop interceptor step timer-of-a-step unhandled-rejection cause-of-final-error undo
  workflow-function on-stuck tool model authenticate to allow route thread log-line-of-a-thread timer-of-a-thread`.split(
    /\s+/,
  );

/** Returns, for each place, the columns whose cell has this text. */
function documentedMarks(cellText: 'yes' | 'rarely'): Record<string, string[]> {
  const text = readFileSync(new URL('../../../SECURITY.md', import.meta.url), 'utf8');
  const table = /^\| place .*?\n\n/ms.exec(text)?.[0].trim().split('\n') ?? [];
  const [head = [], , ...rows] = table.map((row) => row.split('|').map((cell) => cell.trim()));
  expect(head.slice(2, -1)).toEqual(Object.keys(marks));
  return Object.fromEntries(rows.map((row) => [row[1], head.filter((_, index) => row[index] === cellText)]));
}

const patience = { timeout: 60_000, interval: 200 };
const adminToken = 'a'.repeat(32);
const payload = 'MARK_PAYLOAD';

/** Returns the environment variables that choose the store. */
async function createStore(store: string): Promise<NodeJS.ProcessEnv> {
  if (store === 'LMDB') {
    const dir = mkdtempSync(join(tmpdir(), 'actor-secrets-'));
    onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
    return { STANDALONE: 'true', DATA_DIR: dir };
  }
  const server = new PostgresServer();
  onTestFinished(() => server.remove());
  await server.start();
  await server.execute('create table public.name (name text primary key)');
  return { DATABASE_URL: server.connectionString, NODE_HOST: '127.0.0.1' };
}

async function startApp(logger: string, store: string) {
  const [port, adminPort] = await freePorts(2);
  const env = { LOGGER: logger, HOST: '127.0.0.1', PORT: `${port}`, ADMIN_PORT: `${adminPort}` };
  const app = new Program({
    file: fileURLToPath(new URL('secrets/app.mjs', import.meta.url)),
    cwd: import.meta.dirname,
    env: { ...env, ...(await createStore(store)), ADMIN_HOST: '127.0.0.1', ADMIN_TOKEN: adminToken },
  });
  onTestFinished(async () => void (await app.end('SIGKILL')));
  await app.says('secrets is listening');
  const post = async (path: string, token: string, body?: unknown, more?: object): Promise<string> => {
    const headers = { authorization: `Bearer ${token}:MARK_TOKEN`, 'actor-timeout-ms': '30000', ...more };
    const init = { method: 'POST', headers, body: JSON.stringify(body) };
    const response = await fetch(`http://127.0.0.1:${port}${path}`, init);
    return `${response.status} ${JSON.stringify([...response.headers])} ${await response.text()}`;
  };
  const admin = async (path: string): Promise<string> => {
    const headers = { authorization: `Bearer ${adminToken}` };
    const response = await fetch(`http://127.0.0.1:${adminPort}${path}`, { headers });
    expect(response.status, path).toBe(200);
    return response.text();
  };
  return { app, url: `http://127.0.0.1:${port}`, post, admin };
}

type Account = Protocol<{ sync: AskSpec<string, void>; opened: ViewSpec<void, boolean, object, false> }>;

/** Connects a client, and records every frame that it receives. */
function openPage(url: string, user: string) {
  const frames: string[] = [];
  class RecordingSocket extends WebSocket {
    constructor(...parts: ConstructorParameters<typeof WebSocket>) {
      super(...parts);
      this.on('message', (data: Buffer) => frames.push(data.toString()));
    }
  }
  const token = `${user}:MARK_TOKEN`;
  const client = connect({ url: `${url}/actors`, token, WebSocket: RecordingSocket, onError() {} });
  onTestFinished(() => client.close());
  return { client, frames, account: (key: string) => client.ref<Account>('account', key) };
}

test.each([
  ['default', 'LMDB'],
  ['own', hasPostgres ? 'PostgreSQL' : 'LMDB'],
])(
  'with the %s logger and %s, secrets appear only where SECURITY.md says',
  { timeout: 240_000 },
  async (logger, store) => {
    const { app, url, post, admin } = await startApp(logger, store);
    const [ada, bob] = [openPage(url, 'ada'), openPage(url, 'bob')];
    live(bob.account('bob'))
      .opened()
      .subscribe(() => {});
    const send = (route: string, key: string, body?: unknown, user = 'ada', headers?: object) =>
      post(`/actors/${route}?key=${key}`, user, body, headers);

    const key = 'ada/MARK_ID';
    await send('call/account/open', key, payload);
    const replies: string[] = [];
    for (const name of [
      'sync',
      'async',
      'object',
      'refuses',
      'nested',
      'unstorable',
      'told',
      'later',
      'duplicate',
    ])
      replies.push(await send(`call/account/${name}`, key, payload, 'ada', { 'idempotency-key': name }));
    for (const route of ['stream/account/lines', 'call/start/ping', 'call/ledger/add', 'call/listed/set'])
      replies.push(await send(route, key, payload));
    const toolCall = { name: 'account_sync', arguments: { key, payload } };
    const mcpHeaders = { accept: 'application/json, text/event-stream', 'content-type': 'application/json' };
    replies.push(
      await send('view/account/broken', key),
      await send('view/account/mine', key),
      await send('call/account/sync', key, { invalid: payload }),
      await send('call/account/sync', 'broken', payload),
      await send('call/account/sync', key, payload, 'broken'),
      await send('call/order/run', 'ada/stuck', payload),
      await send('call/order/run', 'ada/cancels', payload),
      await post(
        '/mcp',
        'ada',
        { jsonrpc: '2.0', id: 1, method: 'tools/call', params: toolCall },
        mcpHeaders,
      ),
    );
    expect(replies.at(-1)).toContain('ACTOR_REMOTE');
    for (const path of ['/throws', '/calls', '/stuck', '/actors-without-a-store'])
      replies.push(await post(path, 'ada', payload));
    await expect(ada.account(key).ask.sync(payload)).rejects.toThrow('ACTOR_REMOTE');
    ada.client.subscribe('news', () => {});

    const pages = [await send('view/order/status', 'ada/stuck')];
    expect(pages[0]).toContain('"load","account.open","account.opened"');
    for (const chat of ['result', 'own-stream']) {
      const message = { id: 'question', role: 'user', parts: [{ type: 'text', text: payload }] };
      await send('call/support/send', chat, { message });
      pages.push(await send('stream/support/follow', chat, { revision: 1 }));
      await expect
        .poll(() => send('view/support/transcript', chat), patience)
        .toContain('"isAnswering":false');
      pages.push(await send('view/support/transcript', chat));
      expect(pages.at(-1)?.match(/The tool failed/g)).toHaveLength(2);
    }

    const bobsReplies = [
      await send('call/account/sync', key, 'his own', 'bob', { 'idempotency-key': 'sync' }),
      await send('view/order/status', 'ada/stuck', undefined, 'bob'),
      await send('view/support/transcript', 'result', undefined, 'bob'),
    ];
    await expect(bob.account(key).ask.sync('his own')).rejects.toThrow('not allowed');
    await expect(bob.account('bob').ask.sync('his own')).rejects.toThrow('ACTOR_REMOTE');

    const unreported = () =>
      sites.filter((site) => !new RegExp(`failed-in-${site}(?![\\w-])`).test(app.output));
    await expect.poll(unreported, patience).toEqual([]);
    if (store === 'PostgreSQL') expect(app.output).toContain('violates unique constraint');
    const inProcess = (await (await fetch(`${url}/places`)).json()) as Record<string, string>;
    const places = {
      Metrics: await admin('/metrics'),
      'Health, `cluster.json`': (await admin('/health/ready')) + (await admin('/cluster.json')),
      Spans: inProcess['spans'],
      '`events()`, `failures()`': inProcess['events'],
      'The error for a caller on another node': inProcess['remote'],
      'Error replies to a client': [...replies, ...ada.frames].join('\n'),
      "A user's own run status and chat": pages.join('\n'),
      "Another user's traffic": [...bobsReplies, ...bob.frames].join('\n'),
      "A run's history": inProcess['history'],
      'An export': inProcess['exported'],
    };
    await Promise.all([once(app.process, 'close'), post('/crash', 'ada').catch(() => {})]);
    expect([app.process.exitCode, app.output.includes('failed-in-uncaught-error')]).toEqual([1, true]);

    const [documented, rare] = [documentedMarks('yes'), documentedMarks('rarely')];
    const all = Object.entries({ ...places, 'Logs, standard output and standard error': app.output });
    expect(Object.keys(documented).sort()).toEqual(all.map(([place]) => place).sort());
    for (const [place, text = ''] of all) {
      const found = Object.entries(marks).filter(
        ([column, mark]) => text.includes(mark) && !rare[place]?.includes(column),
      );
      const leaks = found.filter(([column]) => !documented[place]?.includes(column));
      const excerpts = leaks.map(([, mark]) =>
        text.slice(Math.max(0, text.indexOf(mark) - 500)).slice(0, 600),
      );
      // A documented mark must appear too, which shows that the search works.
      const columns = found.map(([column]) => column);
      expect.soft(columns, [place, ...excerpts].join('\n…')).toEqual(documented[place]);
    }
  },
);
